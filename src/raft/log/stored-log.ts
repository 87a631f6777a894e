/**
 * The applied entries that have left memory, but that the caller can still read from its disk. Raft
 * only looks up their terms, and requests their payloads through `Ready.fetches`.
 */
import { type LogIndex, logIndex, type NodeId, type Term } from "../../base/ids.js";

export interface StoredLog {
  /**
   * Returns the index after which the caller offers to read entries for this follower, or infinity.
   * `termAt` must know that index and all later stored indexes.
   */
  baseFor(follower: NodeId): number;
  /** Returns null if the entry is too old. */
  termAt(index: LogIndex): Term | null;
}

export const NOTHING_STORED: StoredLog = {
  baseFor: () => Number.POSITIVE_INFINITY,
  termAt: () => null,
};

/** Continues the search of `MemoryLog.lastNotPast` below the entries in memory. */
export function lastStoredNotPast(stored: StoredLog, index: LogIndex, at: Term): LogIndex {
  const isPast = (each: number): boolean => (stored.termAt(logIndex(each)) ?? 0) > at;
  if (!isPast(index)) return index;
  let low = 0;
  let high: number = index;
  while (low + 1 < high) {
    const middle = low + Math.floor((high - low) / 2);
    if (isPast(middle)) high = middle;
    else low = middle;
  }
  return logIndex(low);
}
