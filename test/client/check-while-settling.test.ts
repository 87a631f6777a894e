/** The check of an item after a reconnect fails while the item's `ack` awaits its response. */
import { expect, onTestFinished, test } from "vitest";
import type { Item } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";

test.each([
  ["succeeds, the item is not lost", (ack: FakeRequest) => ack.ok({}), false],
  ["is rejected, the item is lost", (ack: FakeRequest) => ack.fail("PERMISSION_DENIED"), true],
])("if the ack then %s", async (_, answer, isLost) => {
  const cluster = new Cluster();
  onTestFinished(() => cluster.close());
  const items = [{ id: 1, token: 1, attempt: 1, value: "1", ageMs: 0 }];
  cluster.scripts["queue.claim"] = request => request.ok({ items });
  for (const op of ["kv.txn", "queue.ack"] as const) cluster.scripts[op] = () => {};
  const item = (await cluster.outcome(cluster.connect().queue("jobs").claim()))[0] as Item<unknown>;
  cluster.node.connection.cut();
  await cluster.advance(500);
  watchFate(item.ack());
  await cluster.advance(10);
  (cluster.node.of("kv.txn")[0] as FakeRequest).fail("NOT_CLAIMED");
  answer(cluster.node.of("queue.ack")[0] as FakeRequest);
  await cluster.advance(10);
  expect([item.signal.aborted, item.remainingMs]).toEqual([isLost, 0]);
});
