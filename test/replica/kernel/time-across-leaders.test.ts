/**
 * Cluster time is in the log alone, and a new leader continues from what it finds there. So a
 * leader writes it while something waits for a deadline, even if nobody writes anything else.
 */
import { expect, test } from "vitest";
import { begin } from "../../testing/begin.js";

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
  await t.advance(1_000);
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
