/**
 * Decides when a problem is reported again because it affects more tenants than it has before.
 * Only a new peak counts, so tenants that come and go cause no messages.
 */
import type { Details, Subject } from "./events.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The highest count that was reported. It is part of the stored progress. */
interface Peak {
  readonly count: number;
  /** The wall-clock time before which a higher count waits. Absent until the count has risen. */
  readonly quietUntilMs?: number;
  /** The wall-clock time since which the count has been lower. */
  readonly lowerSinceMs?: number | undefined;
}

/** Stalled tenants have their own peak, so that tenants with a harmless wait cannot hide them. */
const COUNTS = [
  ["tenantCount", "tenantsGrownFrom"],
  ["stalledTenantCount", "stalledTenantsGrownFrom"],
] as const;
type Count = (typeof COUNTS)[number][0];
export type Rise = { [Name in (typeof COUNTS)[number][1]]?: number };

export interface Peaks {
  peaks?: { readonly [Name in Count]?: Peak };
}

/** A count that stays below its peak for a day is measured afresh. */
export function observePeaks(problem: Peaks, details: Details, wallMs: number): void {
  for (const [name] of COUNTS) {
    const count = details[name];
    if (count === undefined) continue;
    const peak = problem.peaks?.[name] ?? { count };
    const lowerSinceMs = count < peak.count ? (peak.lowerSinceMs ?? wallMs) : undefined;
    // A stall that was repaired must not hide the next stall for a day.
    const afterMs = name === "stalledTenantCount" && count === 0 ? HOUR_MS : DAY_MS;
    const isOver = wallMs - (lowerSinceMs ?? wallMs) >= afterMs;
    problem.peaks = { ...problem.peaks, [name]: isOver ? { count } : { ...peak, lowerSinceMs } };
  }
}

/** Raises the peaks to the counts in a message. */
export function raisePeaks(problem: Peaks, details: Details, wallMs: number): void {
  for (const [name] of COUNTS) {
    const [count = 0, peak] = [details[name], problem.peaks?.[name]];
    if (peak === undefined || count <= peak.count) continue;
    // A second tenant never waits, even if the first was a rise from 0.
    const quietUntilMs = wallMs + (peak.quietUntilMs === undefined ? HOUR_MS : DAY_MS);
    problem.peaks = { ...problem.peaks, [name]: count === 1 ? { count } : { count, quietUntilMs } };
  }
}

/** Returns the earlier peak of each count whose rise should be reported now. */
export function riseOf({ code, peaks }: Peaks & Subject, details: Details, wallMs: number): Rise {
  const rise: Rise = {};
  for (const [name, from] of COUNTS) {
    const [count = 0, peak] = [details[name], peaks?.[name]];
    if (peak && count > peak.count && wallMs >= (peak.quietUntilMs ?? 0)) rise[from] = peak.count;
  }
  // A pause is intended, and becomes a problem only when it has held items back for too long.
  if (code === "tenant-paused" && details.stalledTenantCount !== undefined)
    delete rise.tenantsGrownFrom;
  return rise;
}
