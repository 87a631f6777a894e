/**
 * A replacement meets a key that two items share, because the first blocked its group and was
 * requeued. Random runs rarely get there. The queue's model checks the replacement's result.
 */
import { NAME as name } from "../queue-tenants/backlog.js";
import { clientOf, type Steps, within } from "./steps.js";

export const sharedKey: Steps = {
  nodes: 1,
  settings: {},
  async play(cluster) {
    const client = clientOf(cluster, "worker");
    const call = <T>(promise: Promise<T>) => within(cluster, 1_000, "a call succeeds", promise);
    const push = (dedupeMode: "untilFinished" | "replace") =>
      client.call("queue.push", { name, value: "1", group: "g", dedupeKey: "k", dedupeMode });
    const claim = async () =>
      (await call(client.call("queue.claim", { name, ttlMs: 15_000 }))).items;

    await call(push("untilFinished"));
    const first = await claim();
    for (const { token } of first)
      await call(client.call("queue.nack", { name, token, outcome: "dead" }));
    await call(push("untilFinished"));
    await call(client.call("queue.requeue", { name, ids: first.map(({ id }) => id) }));
    await call(push("replace").catch(() => null));
    for (const { token } of await claim()) await call(client.call("queue.ack", { name, token }));
    await call(push("replace"));
    await call(client.close());
  },
};
