/**
 * The quiet time is the period after a restore in which nothing is granted. Clients of the lost
 * cluster may hold locks that the copy does not know about, until their leases expire by their own
 * clocks:
 *
 *     12:00  the backup is taken; nobody holds "a"
 *     12:01  client 1 acquires "a" with a TTL of 30 s and keeps renewing it
 *     12:10  the cluster is lost; client 1 keeps working until 12:10:30
 *     12:10  the backup is restored; client 2 asks for "a" and gets it after the quiet time
 *
 * During the quiet time, requests are queued as usual. Afterwards the lock queues are checked for
 * grants, a limited number in each log entry.
 */

import { wakeWorkers } from "../../features/queues/transition.js";
import { SINCE } from "../../kernel/formats.js";
import { WORK } from "../../kernel/work.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";

/** The number of lock queues that one entry checks. */
const MAX_QUEUES = 2_000;

export class QuietTime {
  /**
   * The cluster time at which the quiet time ends. The value is reset to 0 once all lock queues
   * have been checked.
   */
  untilMs = 0;
  /** Lock queues whose names sort before this name have already been checked. */
  settledTo = "";
}

/**
 * Returns the longest TTL of any current or former holder of a lock or an item. The result serves
 * as an estimate for the unknown leases of locks that were acquired after the copy was taken.
 */
export function longestHoldMs(state: ReadonlyState): number {
  const holds = (key: string): boolean => state.kv.get(key)?.request?.granted === true;
  let longestMs = state.longestTtlMs;
  state.leases.scan("", null, (id, { ttlMs }) => {
    if (ttlMs <= longestMs) return true;
    const isInUse = state.workQueues.countClaims(id) > 0 || state.leaseKeys.sorted(id).some(holds);
    if (isInUse) longestMs = ttlMs;
    return true;
  });
  return longestMs;
}

/**
 * Ends the quiet time. Marks the queues that have waiters, so that `settle` grants those waiters.
 */
export function endQuietTime(state: ReplicatedState): void {
  const { applying, lockQueues, quietTime, workQueues } = state;
  let looked = 0;
  let hasWaiters = false;
  let next: string | null = null;
  lockQueues.scan(quietTime.settledTo, null, queue => {
    if (looked === MAX_QUEUES) {
      next = queue.name;
      return false;
    }
    looked++;
    if (queue.granted === queue.size) return true;
    hasWaiters = true;
    state.touch(queue);
    applying.out.quietTimeEnded?.(queue.name);
    return true;
  });
  // The grants change no key. Without a revision of their own, an observer that resumes after the
  // current revision could not tell whether it has seen them.
  if (hasWaiters && applying.format >= SINCE.revisionAfterQuietTime) state.beginWrite();
  applying.spend(looked * WORK.change);
  quietTime.settledTo = next ?? "";
  if (next !== null) return;
  quietTime.untilMs = 0;
  state.jobs.defined.scan("", null, (name, { open, requests, repeat }) => {
    if (open.length > 0 || requests.length > 0 || repeat !== null) applying.out.jobChanged(name);
    return true;
  });
  workQueues.records.scan("", null, name => {
    const queue = workQueues.get(name);
    if (queue !== undefined) wakeWorkers(state, queue);
    return true;
  });
}
