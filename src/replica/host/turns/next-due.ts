/**
 * Determines how long the replica can do without ticks, so that an idle node can sleep. Every
 * timeout, retry or deadline that `Turns.#tick` enforces must be covered here.
 *
 * Periodic housekeeping is left out: sampling, fingerprints, progress and position events, long
 * polls, and the checks of sessions, heaps and snapshots. A sleeping node still ticks every 100 ms,
 * which is often enough for that work.
 */
import type { ReplicaCore } from "../../kernel/core.js";
import type { LeaderDuties } from "../leader/leader-duties.js";

/** Returns the monotonic time of the next deadline, or 0 if the replica needs every tick. */
export function nextDueMs(core: ReplicaCore, leader: LeaderDuties): number {
  const { proposals, keepAlives, remaining, reads, waits, itemWaits, runWaits } = core;
  if (!proposals.isIdle || !keepAlives.isIdle || !remaining.isIdle || !reads.isIdle) return 0;
  return Math.min(waits.nextDueMs, itemWaits.nextDueMs, runWaits.nextDueMs, leader.nextDueMs);
}
