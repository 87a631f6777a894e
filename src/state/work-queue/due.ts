/** What ends at a deadline, or with the last item of a claim. */
import { endLeaseWithin } from "../kv/remove.js";
import type { ReplicatedState } from "../replicated-state.js";
import { WORK } from "../work.js";
import { announce, endDelay, fail, LOST, tellEnded } from "./changes.js";
import { itemKey } from "./item.js";
import type { WorkQueue } from "./work-queue.js";

/**
 * The owner of a lease created for a claim. It is no key: the lease ends with the claim's last
 * item.
 */
export const CLAIM_LEASE = "queue.claim";

/** How many items a log entry or command may change in addition to those that it names. */
export const MAX_CHANGES = 1_000;

/** A lease created for a claim ends with the last of its items. */
export function endClaimLease(state: ReplicatedState, lease: string): void {
  if (state.leases.get(lease)?.belongsTo !== CLAIM_LEASE) return;
  const isUsed = state.workQueues.countClaims(lease) > 0 || state.leaseKeys.count(lease) > 0;
  if (!isUsed) endLeaseWithin(state, lease, { cause: "released" });
}

/**
 * Handles deadlines in cluster time, in order of (deadline, queue, id), as many as one entry may.
 */
export function fireDueItems(state: ReplicatedState): void {
  const { workQueues, clusterTimeMs: nowMs } = state;
  const { due } = workQueues;
  const touched = new Set<WorkQueue>();
  let changes = 0;
  for (; changes < MAX_CHANGES; changes++) {
    const key = due.popDue(nowMs);
    if (key === undefined) break;
    const item = workQueues.items.get(key);
    if (item === undefined) {
      dedupeTimeOver(state, key.slice(1));
      continue;
    }
    const queue = workQueues.ofItem(item);
    touched.add(queue);
    if (item.token > 0) {
      tellEnded(state, queue, item, "overdue");
      fail(state, queue, item, LOST);
      endClaimLease(state, item.lease);
    } else {
      endDelay(state, queue, item);
    }
  }
  state.applying.spend(changes * WORK.change);
  for (const queue of touched) announce(state, queue);
}

/** From now on the key is taken only until its item is first claimed. */
function dedupeTimeOver({ workQueues }: ReplicatedState, name: string): void {
  const taken = workQueues.takenKeys.get(name);
  if (taken === undefined) return;
  const item = workQueues.items.get(itemKey(taken.queue, taken.id));
  if (item !== undefined && item.attempt === 0) {
    workQueues.takeKey({ ...taken, untilMs: 0 });
    return;
  }
  const queue = workQueues.ofItem(taken);
  workQueues.freeKey(taken);
  workQueues.closeIfUnused(queue);
}
