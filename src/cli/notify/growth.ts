/** Decides when an open problem has grown enough to be reported again. */

const FACTOR = 10;
/** A problem must stay small for this long, so that a fluctuating size causes no messages. */
const SHRUNK_MS = 3_600_000;

/** The size with which a problem is compared. It is part of the stored progress. */
export interface Baseline {
  /** The `affectedCount` of the last message, or the size to which the problem has since shrunk. */
  readonly count: number;
  /** The wall-clock time since which the problem has had at most a tenth of that size. */
  readonly smallSinceMs?: number;
}

const isTenfold = (from: number, to: number): boolean => to >= FACTOR * Math.max(1, from);

/** Returns the baseline after an observation. Nodes before release 0.9.0 report no `count`. */
export function nextBaseline(
  baseline: Baseline | undefined,
  count: number | undefined,
  wallMs: number,
): Baseline | undefined {
  if (count === undefined) return baseline;
  if (baseline === undefined) return { count };
  if (!isTenfold(count, baseline.count)) return { count: baseline.count };
  const { smallSinceMs = wallMs } = baseline;
  return wallMs - smallSinceMs >= SHRUNK_MS ? { count } : { ...baseline, smallSinceMs };
}

/** Returns the field that marks a reminder as growth, or null unless the growth is tenfold. */
export function growthOf(baseline: Baseline | undefined, count = 0): { grownFrom: number } | null {
  return baseline !== undefined && isTenfold(baseline.count, count)
    ? { grownFrom: baseline.count }
    : null;
}
