/**
 * Cluster time is in the log alone, and a new leader continues from what it finds there. So a
 * leader writes it while something waits for a deadline, even if nobody writes anything else.
 */
import { expect, test } from "vitest";
import { begin } from "../../testing/begin.js";
import { Cluster } from "../cluster.js";

test("a delayed item comes in time although the leader changes and nobody writes", async () => {
  const t = await begin();
  const queue = t.connect().queue<string>("reminders");
  const dueMs = t.nowMs + 60_000;
  await queue.push("call back", { delayMs: 60_000 });
  await t.advance(50_000);
  await t.dropLeader();
  const [item] = await t.until(queue.claim({ waitMs: 120_000 }), 120_000);
  expect(item?.value).toBe("call back");
  expect(t.nowMs).toBeGreaterThanOrEqual(dueMs);
  expect(t.nowMs).toBeLessThan(dueMs + 10_000);
});

test("nothing is written while nothing waits for a deadline", async () => {
  const t = await begin();
  const client = t.connect();
  await client.kv.put("k", "v");
  await client.kv.put("expired", "v", { ttlMs: 1_000 });
  await client.kv.put("overwritten", "v", { ttlMs: 600_000 });
  await client.kv.put("overwritten", "v");
  await t.advance(3_000);
  const { commitIndex } = await client.cluster.status();
  await t.advance(60_000);
  expect((await client.cluster.status()).commitIndex).toBe(commitIndex);
});

test("a new leader of a quiet cluster keeps the age of a recently acquired lock", async () => {
  const t = await begin();
  const client = t.connect();
  await client.lock("nightly").acquire();
  await t.advance(12_000);
  await t.dropLeader();
  const { holders } = await t.until(client.call("lock.inspect", { name: "nightly" }), 10_000);
  expect(holders[0]?.sinceMs).toBeGreaterThanOrEqual(10_000);
});

/** Returns the cluster time that `change` loses, 14 minutes after a key with a TTL was written. */
async function timeLostIn(change: (t: Awaited<ReturnType<typeof begin>>) => Promise<unknown>) {
  const t = await begin();
  const client = t.connect();
  async function offsetMs(): Promise<number> {
    await client.kv.put("until", "v", { ttlMs: 900_000 });
    return t.nowMs - (await client.call("cluster.status", {})).clusterTimeMs;
  }
  const before = await offsetMs();
  await t.advance(844_000);
  await change(t);
  return (await t.until(offsetMs(), 10_000)) - before;
}

test("while a key has a TTL, a leader's crash costs only seconds of cluster time", async () => {
  expect(await timeLostIn(t => t.dropLeader())).toBeLessThan(8_000);
});

test("while a key has a TTL, a transfer of leadership costs no cluster time", async () => {
  expect(await timeLostIn(t => t.until(t.connect().cluster.transfer(), 5_000))).toBeLessThan(500);
});

test("while a key has a TTL, a leader writes the time before it stops", () => {
  const s = new Cluster(3);
  s.result(s.client(1).call("kv.put", { key: "until", value: "v", ttlMs: 900_000 }));
  s.loop.advance(3_000);
  const entries = s.logs.committed.length;
  s.replicas[0]!.stop(() => {});
  s.loop.advance(100);
  expect(s.logs.committed.length).toBe(entries + 1);
});
