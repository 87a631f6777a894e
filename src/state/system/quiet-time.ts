/**
 * The time after a restore in which nothing is granted. Clients of the cluster that was lost may
 * hold a lock that the copy does not know, until their leases have run out by their own clocks:
 *
 *     12:00  the backup is taken; nobody holds "a"
 *     12:01  client 1 gets "a", for 30 s at a time, and renews that
 *     12:10  the cluster is lost; client 1 works on until 12:10:30
 *     12:10  the backup is restored; client 2 asks for "a", and gets it after the quiet time
 *
 * Requests are queued meanwhile, and leases are renewed. When it is over, the queues are looked
 * through, as many as one log entry may.
 */
import type { ReplicatedState } from "../replicated-state.js";
import { WORK } from "../work.js";
import { announce } from "../work-queue/changes.js";

/** Lock queues that one entry looks at. */
const MAX_QUEUES = 2_000;

export class QuietTime {
  /** In cluster time; 0: there is none, or all queues have been looked at since. */
  untilMs = 0;
  /** Lock queues with lesser names have been looked at. */
  settledTo = "";
}

/**
 * The TTL of the longest lease on which a lock or an item is held. Those that were taken after the
 * copy are assumed to have leases like those in it.
 */
export function longestHoldMs(state: ReplicatedState): number {
  const holds = (key: string): boolean => state.kv.get(key)?.request?.granted === true;
  let longestMs = 0;
  state.leases.scan("", null, (id, { ttlMs }) => {
    if (ttlMs <= longestMs) return true;
    const isInUse = state.workQueues.countClaims(id) > 0 || state.leaseKeys.sorted(id).some(holds);
    if (isInUse) longestMs = ttlMs;
    return true;
  });
  return longestMs;
}

/** The time is over. Grants what waited, when the queues touched here are settled. */
export function endQuietTime(state: ReplicatedState): void {
  const { applying, lockQueues, quietTime, workQueues } = state;
  let looked = 0;
  let next: string | null = null;
  lockQueues.scan(quietTime.settledTo, null, queue => {
    if (looked === MAX_QUEUES) {
      next = queue.name;
      return false;
    }
    looked++;
    if (queue.granted < queue.size) state.touch(queue);
    return true;
  });
  applying.spend(looked * WORK.change);
  quietTime.settledTo = next ?? "";
  if (next !== null) return;
  quietTime.untilMs = 0;
  workQueues.records.scan("", null, name => {
    const queue = workQueues.get(name);
    if (queue !== undefined) announce(state, queue);
    return true;
  });
}
