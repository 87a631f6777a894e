/**
 * A workload: etcd's clients of locks and elections that time out and retry with the same lease,
 * on any node and sometimes with two calls at once. A client considers the lock held from the first
 * successful response until it unlocks, so no abandoned call may end that grant. The client also
 * keeps its lease after a release that failed or is still in transit.
 */
import type { SimClient } from "./client.js";
import type { EtcdCall, EtcdReply } from "./etcd-endpoint.js";
import { LOCKERS, lockerOf } from "./etcd-lockers.js";
import { pick, resultOf, type Work, type Workload } from "./work.js";

const NAME = "lock/retried";
/** No keep-alives are sent, so a client uses a lease for only a part of this time. */
const TTL_MS = 6_000;
/** A candidate sends its value with each of its many attempts. */
const MAX_VALUE_BYTES = 17_000;

export const etcdRetries: Workload = async (me, work) => {
  const plain = (op: "lease.grant" | "lease.revoke", params: Record<string, unknown>) =>
    me.plainCall(pick(me, me.cluster.names), { op, params }, 500);
  while (!work.isOver()) {
    const ageMs = stopwatch(me);
    const granted = resultOf(await plain("lease.grant", { ttlMs: TTL_MS }), work);
    if (granted !== null) {
      await useLease(me, work, String(granted.lease), () => ageMs() < TTL_MS * 0.9);
      await plain("lease.revoke", { lease: granted.lease });
    }
    await me.sleep(me.random.below(100));
  }
};

async function useLease(
  me: SimClient,
  work: Work,
  lease: string,
  isLive: () => boolean,
): Promise<void> {
  const send = (call: EtcdCall, withinMs: number): Promise<EtcdReply | null> =>
    me.etcdCall(pick(me, me.cluster.names), call, withinMs);
  const locker = lockerOf(pick(me, LOCKERS), NAME, lease, me.sized("", MAX_VALUE_BYTES));
  const attempt = () => send(locker.enter, 1 + me.random.below(pick(me, [20, 300])));
  while (isLive() && !work.isOver()) {
    const replies = await Promise.all(Array.from({ length: pick(me, [1, 1, 2]) }, attempt));
    const [leave] = replies.flatMap(reply => (reply && locker.leave(reply)) ?? []);
    if (leave === undefined) {
      if (me.random.below(2) === 0) await me.sleep(me.random.below(50));
      continue;
    }
    work.count("grant of etcd's services");
    const forget = me.believeIn(NAME, `${NAME}/${lease}`, isLive);
    await me.sleep(me.random.below(pick(me, [50, 50, 1_000])));
    forget();
    const deliverLate = () => me.lateEtcdCall(pick(me, me.cluster.names), leave, 100);
    if (me.random.below(5) === 0) me.process.after(me.random.below(300), deliverLate);
    else await send(leave, 1 + me.random.below(pick(me, [20, 500, 500])));
  }
}

/** Uses both clocks, because the monotonic clock stops while the machine is suspended. */
function stopwatch({ process }: SimClient): () => number {
  const [monotonicMs, wallMs] = [process.monotonicMs(), process.wallMs()];
  return () => Math.max(process.monotonicMs() - monotonicMs, process.wallMs() - wallMs);
}
