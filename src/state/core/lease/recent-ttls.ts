/**
 * Remembers the longest TTL with which a lock or an item was recently requested. A program may use
 * that TTL again after a backup was taken, so the quiet time of a restore must cover it, even if
 * the backup contains no such holder.
 */
import { count, type Of, struct } from "../../kernel/command/field.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";

/** A TTL is remembered for the rest of its period and the next one, which covers monthly work. */
const PERIOD_MS = 35 * 86_400_000;
/** The default quiet time is never shorter than this. */
const COVERED_MS = 60_000;

export const recentTtls = struct({ period: count, currentMs: count, previousMs: count });
export type RecentTtls = Of<typeof recentTtls>;

export const NO_RECENT_TTLS: RecentTtls = { period: 0, currentMs: 0, previousMs: 0 };

export function recordTtl(state: ReplicatedState, lease: string): void {
  const ttlMs = state.leases.get(lease)?.ttlMs ?? 0;
  if (ttlMs <= COVERED_MS || state.applying.format < SINCE.recentTtls) return;
  const recent = asOfNow(state);
  // A TTL can be years long, and one such request must not stop a restored cluster for years.
  const currentMs = Math.max(recent.currentMs, Math.min(ttlMs, state.limits.maxGraceMs));
  state.recentTtls = { ...recent, currentMs };
}

export function longestRecentTtlMs(state: ReadonlyState): number {
  const { currentMs, previousMs } = asOfNow(state);
  return Math.max(currentMs, previousMs);
}

function asOfNow({ clusterTimeMs, recentTtls: stored }: ReadonlyState): RecentTtls {
  const period = Math.floor(clusterTimeMs / PERIOD_MS);
  if (period === stored.period) return stored;
  return { period, currentMs: 0, previousMs: period === stored.period + 1 ? stored.currentMs : 0 };
}
