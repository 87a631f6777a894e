/**
 * A workload that starts a watch and immediately writes the watched key. The watch must report that
 * write, or fail. A second write makes a miss visible without a time limit.
 */
import type { SimClient } from "./client.js";
import { tolerate, type Work, type Workload } from "./work.js";

export const ownWrites: Workload = async (me, work) => {
  while (!work.isOver()) {
    const controller = new AbortController();
    try {
      await watchAndWrite(me, work, controller.signal);
    } catch (error) {
      tolerate(error, work, null, me, ["HISTORY_GONE"]);
    } finally {
      controller.abort();
    }
    await me.sleep(me.random.below(60));
  }
};

async function watchAndWrite(me: SimClient, work: Work, signal: AbortSignal): Promise<void> {
  const { kv } = me.client;
  const key = `own/${me.name}`;
  const write = () => kv.put(key, me.sized(`once:${me.name}:${work.nextNumber()}`));
  const changes = kv.watch({ key, signal });
  const { revision } = await write();
  await write();
  for await (const change of changes) {
    if (change.revision > revision)
      me.cluster.truth.fail(`${me.name}'s watch missed its own later write of ${key}@${revision}`);
    if (change.revision === revision) break;
  }
  work.count("watched");
}
