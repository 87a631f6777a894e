/** Seeing and clearing the work of a queue, with a whole cluster in memory. */
import { getItem } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

async function textsOf(items: AsyncIterable<{ text: string }>): Promise<string> {
  let texts = "";
  for await (const { text } of items) texts += text;
  return texts;
}

test("items are listed by state and order, read by id, and purged while others run", async () => {
  const queue = (await begin()).connect().queue<number>("q");
  const pushed = await queue.pushAll([1, 2, 3, 4].map(value => ({ value, group: `${value % 2}` })));
  await queue.push(5, { delayMs: 60_000 });
  const [running] = await queue.claim();
  const listings = [
    { state: "claimed" },
    { state: "ready" },
    { state: "blocked", newestFirst: true },
    { state: "waiting", group: "0" },
    { newestFirst: true },
  ] as const;
  expect(await Promise.all(listings.map(one => textsOf(queue.items(one))))).toEqual([
    "1",
    "2",
    "43",
    "24",
    "54321",
  ]);
  expect(await getItem(queue, pushed[2]!.id)).toMatchObject({ text: "3", state: "blocked" });

  await expect(queue.purge("all", { includeDelayed: true })).rejects.toThrow("includeDelayed");
  await expect(queue.purge("waiting", { group: undefined as never })).rejects.toThrow("group");
  expect(await queue.purge("waiting", { group: "0" })).toBe(2);
  expect(await queue.purge("waiting")).toBe(1);
  expect(await getItem(queue, pushed[2]!.id)).toBeUndefined();
  expect(await queue.purge("waiting", { includeDelayed: true })).toBe(1);
  await running!.ack();
});

test("a tenant or ids limit a purge of waiting items", async () => {
  const hf = (await begin()).connect();
  const queue = hf.queue<string>("q");
  await queue.configureTenants({ label: "tenant" });
  const pushed = await queue.pushAll(
    [..."abc"].map(value => ({ value, labels: { tenant: value } })),
  );
  await queue.purge("waiting", { tenant: "a" });
  await hf.call("queue.purge", { name: "q", state: "waiting", ids: [pushed[1]!.id] });
  expect(await textsOf(queue.items())).toBe('"c"');
});

test("the pages of dead items follow the order of their deaths", async () => {
  const cluster = await begin();
  const hf = cluster.connect();
  await hf.queue("q").pushAll([1, 2, 3].map(value => ({ value })));
  for (const item of (await hf.queue("q").claim({ limit: 3 })).toReversed()) {
    await cluster.advance(10);
    await item.nack({ outcome: "dead" });
  }
  const query = { name: "q", state: "dead", newestFirst: true, limit: 2 } as const;
  const { items, cursor = "" } = await hf.call("queue.items", query);
  const rest = await hf.call("queue.items", { ...query, cursor });
  expect([...items, ...rest.items].map(({ value }) => value).join("")).toBe("123");
});

test("a ready item is found and purged behind a long run of delayed items", async () => {
  const hf = (await begin({ nodes: 1 })).connect();
  const queue = hf.queue<number>("q");
  await queue.push(1);
  for (let push = 0; push < 41; push++)
    await queue.pushAll(Array(1_000).fill({ value: 0, delayMs: 3_600_000 }));
  const ready = { state: "ready", newestFirst: true } as const;
  expect(await hf.call("queue.items", { name: "q", ...ready })).toMatchObject({
    items: [],
    more: true,
  });
  expect(await textsOf(queue.items(ready))).toBe("1");
  // A call that clients of release 0.10.0 can make still searches the whole queue.
  expect(await hf.call("queue.items", { name: "q", group: "none" })).toEqual({
    items: [],
    more: false,
  });
  expect(await queue.purge("waiting")).toBe(1);
});

test.each([
  ["queue.purge", { group: "g" }, "group requires"],
  ["queue.purge", { state: "dead", tenant: "a" }, "tenant requires"],
  ["queue.purge", { includeDelayed: true }, "includeDelayed requires"],
  ["queue.purge", { beforeId: 5 }, "beforeId requires"],
  ["queue.purge", { state: "ready" }, "state"],
  ["queue.items", { afterId: 1, newestFirst: true }, "afterId"],
  ["queue.items", { cursor: "x" }, "cursor"],
  ["queue.find", {}, "either dedupeKey or id"],
  ["queue.find", { id: 1, dedupeKey: "k" }, "either dedupeKey or id"],
] as const)("%s rejects %j", async (operation, params, message) => {
  const hf = (await begin()).connect();
  await expect(hf.call(operation, { name: "q", ...params } as never)).rejects.toThrow(message);
});

test("an empty queue is listed on request, while it has a worker or for an hour", async () => {
  const cluster = await begin({ nodes: 1 });
  const hf = cluster.connect();
  const names = async (more = {}) =>
    (await cluster.until(hf.call("queue.list", more))).queues.map(({ name }) => name).join();
  await hf.queue("stored").push(1);
  await hf.queue("finished").push(1);
  await hf.queue("finished").work(() => {}, { untilEmpty: true });
  const stop = new AbortController();
  const working = hf.queue("idle").work(() => {}, { signal: stop.signal });
  await cluster.advance(2_000);
  expect(await names({ includeEmpty: true })).toBe("finished,idle,stored");
  expect(await names({ workers: true })).toBe("stored");
  expect((await hf.call("diagnosis.find", { text: "i" })).matches).toEqual([
    { kind: "queue", name: "idle" },
    { kind: "queue", name: "finished" },
  ]);
  await cluster.advance(3_660_000);
  expect(await names({ includeEmpty: true })).toBe("idle,stored");
  stop.abort();
  await working;
});

test.each([
  [true, "Error: sync failed; caused by Error: postgres://app:***@db is down"],
  [false, "sync failed"],
])("with errorDetails %s, only the item has the frames", async (errorDetails, summary) => {
  const cluster = await begin();
  const hf = cluster.connect();
  const queue = hf.queue("q");
  await queue.configure({ maxAttempts: 2, retryMs: 60_000 });
  const { id } = await queue.push(1, { group: "g" });
  const syncAccount = () => {
    throw new Error("sync failed", { cause: new Error("postgres://app:hunter2@db is down") });
  };
  for (const state of ["delayed", "dead"]) {
    await queue.work(syncAccount, { untilEmpty: true, errorDetails, onError() {} });
    const item = await getItem(queue, id);
    expect([item?.state, item?.error?.includes("at syncAccount")]).toEqual([state, errorDetails]);
    const explained = await cluster.until(hf.call("diagnosis.explain", { name: "q" }));
    const inspected = await cluster.until(hf.call("queue.inspect", { name: "q", workers: true }));
    expect(JSON.stringify(explained)).toContain(`: ${summary}.`);
    expect(inspected.recentWorkers?.[0]?.lastError).toBe(summary);
    expect(JSON.stringify([explained, await queue.groups()])).not.toContain("stack");
    await cluster.advance(61_000);
  }
});

test("an error of several lines that has no details is quoted as it is", async () => {
  const cluster = await begin();
  const hf = cluster.connect();
  await hf.queue("q").push(1);
  const error = "password=x\n    at handler (app.js:1:1)";
  await (await hf.queue("q").claim())[0]!.nack({ outcome: "dead", error });
  const { findings } = await cluster.until(hf.call("diagnosis.explain", { name: "q" }));
  expect(findings[0]?.cause).toContain(error);
});

test("an error whose fields throw still fails its attempt", async () => {
  const queue = (await begin()).connect().queue("q");
  const { id } = await queue.push(1);
  const get = () => {
    throw new Error("getter");
  };
  const error = Object.defineProperty(new Error("hostile"), "cause", { get });
  await queue.work(() => Promise.reject(error), {
    untilEmpty: true,
    errorDetails: true,
    onError() {},
  });
  expect(await getItem(queue, id)).toMatchObject({ error: "hostile" });
});
