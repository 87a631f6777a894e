/** Drops expired sequence keys, and old or excess records of ended leases and lock requests. */
import { maxEndedTextBytes } from "./lock/ended.js";
import type { ReplicatedState } from "./replicated-state.js";
import type { Steps } from "./steps.js";
import { WORK } from "./work.js";

/** The number of records that one step drops. */
const BLOCK = 32;

export function forgetEnded(state: ReplicatedState): void {
  const { limits, clusterTimeMs: now } = state;
  state.endedLeases.forget(now - limits.endedLeaseKeptMs, limits.endedLeasesKept);
  forgetRequests(state, now - limits.endedEntryKeptMs, limits.endedEntriesKept);
}

/** Expiry is not a deadline, because a pending deadline makes an idle leader write to the log. */
export function forgetSequenceKeys(state: ReplicatedState): void {
  state.applying.spend(state.sequenceKeys.forget(state.clusterTimeMs) * WORK.change);
}

/** Whether a large command has left far more records than are kept. */
export const hasExcess = ({ endedLeases, endedRequests, limits }: ReplicatedState): boolean =>
  endedLeases.size > limits.endedLeasesKept + BLOCK ||
  endedRequests.size > limits.endedEntriesKept + BLOCK;

/** Drops only records that the next call of `forgetEnded` would drop. */
export function* forgetExcess(state: ReplicatedState): Steps {
  const { endedLeases, endedRequests, limits } = state;
  while (endedLeases.size > limits.endedLeasesKept + BLOCK) {
    endedLeases.forget(Number.NEGATIVE_INFINITY, endedLeases.size - BLOCK);
    yield;
  }
  while (endedRequests.size > limits.endedEntriesKept + BLOCK) {
    for (let left = BLOCK; left > 0; left--) forgetOldestRequest(state);
    yield;
  }
}

function forgetRequests(state: ReplicatedState, beforeMs: number, keep: number): void {
  const { endedRequests, limits, applying } = state;
  const maxTextBytes = maxEndedTextBytes(limits.maxStateBytes, applying.format);
  for (let ended = endedRequests.first(); ended !== undefined; ended = endedRequests.first()) {
    const fits = endedRequests.size <= keep && endedRequests.textBytes <= maxTextBytes;
    if (ended.endedMs > beforeMs && fits) return;
    forgetOldestRequest(state);
  }
}

function forgetOldestRequest({ endedRequests, lockQueues }: ReplicatedState): void {
  const ended = endedRequests.first();
  if (ended === undefined) return;
  endedRequests.shift();
  lockQueues.forget(ended);
}
