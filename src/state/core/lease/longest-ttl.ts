/**
 * Remembers the longest TTL with which a lock or an item was ever requested. A program may use that
 * TTL again after a backup was taken, however rarely it runs, so the quiet time of a restore must
 * cover the TTL even if the backup contains no such holder.
 */
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";

/** The default quiet time is never shorter than this. */
const COVERED_MS = 60_000;

export function recordTtl(state: ReplicatedState, lease: string): void {
  const ttlMs = state.leases.get(lease)?.ttlMs ?? 0;
  if (ttlMs <= COVERED_MS || state.applying.format < SINCE.longestTtl) return;
  // A TTL can be years long, and one such request must not stop a restored cluster for years.
  state.longestTtlMs = Math.max(state.longestTtlMs, Math.min(ttlMs, state.limits.maxGraceMs));
}
