/**
 * Dead items expire on time, on an idle node that has restarted from a snapshot. Random runs are
 * too short for that. The queue's model checks that no item expires early or while it blocks.
 */
import { NAME as name } from "../queue-tenants/backlog.js";
import { clientOf, type Steps, within } from "./steps.js";

const KEEP_DEAD_MS = 600_000;
const APART_MS = 5_000;
/** Cluster time stands still during the restart. */
const LATE_MS = 3_000;

export const expiry: Steps = {
  nodes: 1,
  settings: { snapshotAfterBytes: 3_000 },
  async play(cluster) {
    const { truth } = cluster;
    const client = clientOf(cluster, "worker");
    const call = <T>(promise: Promise<T>) => within(cluster, 1_000, "a call succeeds", promise);
    const addDeadItem = async (dedupeKey: string, more = {}): Promise<void> => {
      const item = { value: "1", dedupeKey, dedupeMode: "untilFinished", ...more } as const;
      await call(client.call("queue.push", { name, ...item }));
      await cluster.run(APART_MS);
      const { items } = await call(client.call("queue.claim", { name, ttlMs: 15_000 }));
      for (const { token } of items)
        await call(client.call("queue.nack", { name, token, outcome: "dead" }));
    };
    const expectAfter = async (ms: number, keys: string): Promise<void> => {
      await cluster.run(ms);
      const left = truth.tenants.backlog.all.map(({ key }) => key).join(" ");
      if (left !== keys) truth.fail(`the dead items are "${left}", not "${keys}"`, "bound");
    };

    await call(client.call("queue.configure", { name, blockOnDead: true }));
    await addDeadItem("blocking", { group: "ordered" });
    await addDeadItem("earlier");
    await call(client.call("queue.configure", { name, keepDeadMs: KEEP_DEAD_MS }));
    await addDeadItem("later");
    await call(client.kv.put("padding", "x".repeat(10_000)));
    await call(client.close());
    await cluster.run(500);

    cluster.node("n1").crash(false);
    cluster.node("n1").start();
    await expectAfter(KEEP_DEAD_MS - APART_MS + LATE_MS, "blocking later");
    await expectAfter(APART_MS, "blocking");
    cluster.node("n1").compare();
  },
};
