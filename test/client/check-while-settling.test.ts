/** The client learns that a claim has ended after it has sent the item's `ack`. */
import { expect, onTestFinished, test } from "vitest";
import type { Item } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";

/** Returns an item whose check after a reconnect and whose `ack` both await their responses. */
async function settlingItem() {
  const cluster = new Cluster();
  onTestFinished(() => cluster.close());
  const items = [{ id: 1, token: 1, attempt: 1, value: "1", ageMs: 0 }];
  cluster.scripts["queue.claim"] = request => request.ok({ items });
  for (const op of ["kv.txn", "queue.ack"] as const) cluster.scripts[op] = () => {};
  const item = (await cluster.outcome(cluster.connect().queue("jobs").claim()))[0] as Item<unknown>;
  cluster.node.connection.cut();
  await cluster.advance(500);
  watchFate(item.ack({ timeoutMs: 100 }));
  await cluster.advance(10);
  const ack = cluster.node.of("queue.ack")[0] as FakeRequest;
  const lease = cluster.node.of("queue.claim")[0]?.params.lease;
  const event = { event: "itemLost", lease, name: "jobs", token: 1, reason: "deleted" };
  const steps = {
    failedCheck: () => (cluster.node.of("kv.txn")[0] as FakeRequest).fail("NOT_CLAIMED"),
    itemLost: () => cluster.node.connection.send(event),
    success: () => ack.ok({}),
    denied: () => ack.fail("PERMISSION_DENIED"),
    notClaimed: () => ack.fail("NOT_CLAIMED"),
    timeout: () => cluster.advance(200),
    retry: () => void watchFate(item.ack()),
  };
  return { cluster, item, steps };
}

test.each([
  [["failedCheck", "success"], false],
  [["success", "failedCheck"], false],
  [["timeout", "success", "failedCheck"], false],
  [["failedCheck", "denied"], true],
  [["failedCheck", "notClaimed"], true],
  [["notClaimed", "failedCheck"], true],
  [["failedCheck", "timeout"], true],
  [["timeout", "failedCheck"], true],
  [["itemLost", "notClaimed"], false],
  [["timeout", "itemLost", "retry", "denied"], true],
] as const)("after %j, signal.aborted is %s", async (order, isAborted) => {
  const { cluster, item, steps } = await settlingItem();
  for (const step of order) {
    await steps[step]();
    await cluster.advance(10);
  }
  expect([item.signal.aborted, item.remainingMs]).toEqual([isAborted, 0]);
});

test.each([
  [["retry", "denied"], true],
  [["success"], false],
  [["notClaimed"], false],
] as const)("after %j, a revocation's deadline fires the signal: %s", async (order, isAborted) => {
  const { cluster, item, steps } = await settlingItem();
  await steps.timeout();
  const renewals: FakeRequest[] = [];
  cluster.scripts["lease.keepalive"] = request => void renewals.push(request);
  while (renewals.length === 0) await cluster.advance(100);
  const renewal = renewals[0] as FakeRequest;
  const deadlines = [{ token: 1, reason: "denied", inMs: item.marginMs + 1_000 }];
  const leases = (renewal.params.leases as string[]).map(lease => ({
    lease,
    ttlMs: 15_000,
    remainingMs: 15_000,
    deadlines,
  }));
  renewal.ok({ leases });
  for (const step of order) {
    await cluster.advance(10);
    await steps[step]();
  }
  await cluster.advance(1_000);
  expect(item.signal.aborted).toBe(isAborted);
});
