/** Items that are pushed for a time, and rate limits, with a whole cluster in memory. */
import { expect, test } from "vitest";
import { FIRST_WALL_MS } from "../../src/testing/virtual-loop.js";
import { begin } from "../testing/begin.js";

test("an item is delivered at its time across a leader change, and little is written meanwhile", async () => {
  const t = await begin();
  const client = t.connect();
  const queue = client.queue<string>("reminders");
  const atMs = FIRST_WALL_MS + 225_000;
  await queue.push("call back", { at: new Date(atMs) });
  const [waiting] = (await client.call("queue.items", { name: "reminders" })).items;
  expect(waiting).toMatchObject({ state: "delayed", atMs });
  const dueMs = t.nowMs + (waiting?.dueInMs ?? 0);
  // The leader records the time for the item's age, but less and less often. A deadline in cluster
  // time would cause a write every 5 s.
  await t.advance(200_000);
  const { commitIndex } = await client.cluster.status();
  await t.advance(12_000);
  expect((await client.cluster.status()).commitIndex).toBeLessThanOrEqual(commitIndex + 1);
  await t.dropLeader();
  const [item] = await t.until(queue.claim(), 120_000);
  expect(item?.value).toBe("call back");
  expect(t.nowMs).toBeGreaterThanOrEqual(dueMs);
  expect(t.nowMs).toBeLessThan(dueMs + 200);
});

test.each([
  [new Date("never"), /at must be a valid Date/],
  ["2027-01-01" as never, /at must be a valid Date/],
  [1_800_000_000, /looks like seconds/],
  [9e12, /more than 366 days ahead/],
])("the time %s is rejected with its cause", async (at, message) => {
  const queue = (await begin()).connect().queue("q");
  await expect(queue.push("v", { at })).rejects.toThrow(message);
  expect(await queue.inspect()).toMatchObject({ ready: 0, delayed: 0 });
});

test("workers share a rate limit across a leader change, and the backlog is not a finding", async () => {
  const t = await begin();
  const client = t.connect();
  const queue = client.queue<number>("mails");
  await queue.configure({ rateLimit: 4, rateWindowMs: 15_000 });
  await queue.pushAll(Array.from({ length: 10 }, (_, value) => ({ value })));
  const stop = new AbortController();
  const claimedAt: number[] = [];
  const options = { concurrency: 3, signal: stop.signal };
  const workers = [t.connect(), t.connect()].map(one =>
    one.queue("mails").work(() => claimedAt.push(t.nowMs), options),
  );
  await t.advance(12_000);
  const { rate, ready } = await queue.inspect();
  expect({ used: rate?.used, ready }).toEqual({ used: 4, ready: 6 });
  expect(rate?.limitedForMs).toBeCloseTo(3_000, -3);
  expect(await client.call("diagnosis.explain", { name: "mails" })).toMatchObject({ findings: [] });
  await t.dropLeader();
  await t.advance(25_000);
  expect(claimedAt).toHaveLength(10);
  for (const [i, atMs] of claimedAt.slice(4).entries())
    expect(atMs - (claimedAt[i] ?? 0)).toBeGreaterThanOrEqual(15_000);
  stop.abort();
  await t.until(Promise.all(workers));
});

test("a worker that runs until the queue is empty waits for the rate limit", async () => {
  const t = await begin();
  const queue = t.connect().queue<number>("mails");
  await queue.configure({ rateLimit: 2, rateWindowMs: 8_000 });
  await queue.pushAll([1, 2, 3, 4].map(value => ({ value })));
  const seen: number[] = [];
  const startMs = t.nowMs;
  await t.until(
    queue.work(({ value }) => seen.push(value), { untilEmpty: true }),
    60_000,
  );
  expect(seen).toEqual([1, 2, 3, 4]);
  expect(t.nowMs - startMs).toBeLessThan(9_000);
});
