/**
 * A workload: a lock whose lease carries a directory, another lock below it, and one request that
 * deletes both. What ends with the first lock ends once, on every node. Some directories
 * contain more locks than one entry may end, and later entries must delete the rest.
 */
import type { OperationName, WireParamsOf } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import { pick, resultOf, type Work, type Workload } from "./work.js";

const TTL_MS = 10_000;
/** More than one write ends below a directory if `maxKeysPerLease` is reduced. */
const MANY_LOCKS = 33;
/** Others have the lock, or have deleted it meanwhile. */
const EXPECTED = ["LOCK_HELD", "LEASE_ENDED", "NO_SUCH_LEASE"] as const;

export const directories: Workload = async (me, work) => {
  const ask = <Name extends OperationName>(op: Name, params: WireParamsOf<Name>) =>
    asked(me, work, op, params);
  while (!work.isOver()) {
    await me.sleep(me.random.below(500));
    const held = await ask("lock.acquire", { name: "tree/a", ttlMs: TTL_MS, waitMs: 0 });
    const lease = held?.["lease"];
    if (typeof lease !== "string") continue;
    const put = { key: "tree/d/", value: "", directory: true, lease };
    await ask("kv.txn", { success: [{ put }] });
    await ask("lock.acquire", { name: "tree/d/x", ttlMs: TTL_MS, waitMs: 0 });
    const deleted = await ask("kv.delete", { prefix: "tree/", locks: true });
    if (deleted !== null) work.count("deleted with a directory");
    if (me.random.below(4) === 0) await endManyLocks(me, work);
  }
};

/** Revokes the lease of a directory in which a plain key follows many locks. */
async function endManyLocks(me: SimClient, work: Work): Promise<void> {
  const lease = (await asked(me, work, "lease.grant", { ttlMs: TTL_MS }))?.["lease"];
  if (typeof lease !== "string") return;
  const [key, last] = [`grove/${lease}/`, `grove/${lease}/z`];
  const put = { key, value: "", directory: true, lease };
  await asked(me, work, "kv.txn", {
    success: [{ put }, { put: { key: last, value: me.sized("") } }],
  });
  const names = Array.from({ length: MANY_LOCKS }, (_, n) => `${key}${n}`);
  await asked(me, work, "lock.acquire", { names, ttlMs: TTL_MS, waitMs: 0 });
  await asked(me, work, "lease.revoke", { lease });
  await me.sleep(200);
  const { truth } = me.cluster;
  const { clearings, kv, leases } = truth.machine.state;
  if (leases.has(lease) || clearings.size > 0) return;
  if (kv.has(last)) truth.fail(`${lease} has ended, and ${last} is still there`);
  work.count("ended a directory of locks");
}

async function asked<Name extends OperationName>(
  me: SimClient,
  work: Work,
  op: Name,
  params: WireParamsOf<Name>,
): Promise<Record<string, unknown> | null> {
  const outcome = await me.plainCall(pick(me, me.cluster.names), { op, params } as never, 5_000);
  return resultOf(outcome, work, EXPECTED);
}
