/**
 * A workload: a client deletes everything in a namespace, including the locks, while it acquires
 * the outside lock that has the namespace's name through another node. That lock must stay. So
 * must an outside lock that was requested together with a lock in the namespace.
 */
import type { SimClient } from "./client.js";
import type { PlainCall } from "./client-endpoints.js";
import { pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

export const namespaceBoundary: Workload = async (me, work) => {
  while (!work.isOver()) {
    await deleteBeside(me, work, `spaces/${me.name}/${work.nextNumber()}`);
    await me.sleep(me.random.below(200));
  }
};

async function deleteBeside(me: SimClient, work: Work, name: string): Promise<void> {
  const { truth, names } = me.cluster;
  const send = async (call: PlainCall) => {
    const outcome = await me.plainCall(pick(me, names), call, 5_000);
    return resultOf(outcome, work, [...TAKING, "INVALID_PARAMETER"]);
  };
  const namespace = `${name}/`;
  const deleteAll = () =>
    send({ op: "kv.delete", params: { prefix: namespace, locks: true }, namespace });
  const locks = me.random.below(2) === 0 ? { name } : { names: [`${name}-1`, `${namespace}x`] };
  const [grant] = await Promise.all([
    send({ op: "lock.acquire", params: { ...locks, ttlMs: 1_000 } }),
    deleteAll(),
  ]);
  if (grant === null) return;
  await deleteAll();
  work.count("emptied a namespace beside the lock with its name");
  if (truth.keys.last(String(grant.key))?.cause === "deleted")
    truth.fail(`a deletion in the namespace ${name} has ended the outside lock ${grant.key}`);
}
