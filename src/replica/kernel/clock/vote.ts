/**
 * Chooses the time from the voters' wall clocks. A run that becomes due late can be made up for,
 * but a time that was used too early is lost, so the choice errs towards the past:
 *
 * - If a majority of the clocks agree, the time is the latest one that a majority has reached.
 * - Otherwise, for example because a member is down, the earliest clock counts. Clocks that have
 *   left the last agreed time are ignored as long as another clock still shows that time.
 *   Failing that, clocks far behind the stored state are ignored as long as another clock is not.
 *
 * A clock is described by its offset, which is its wall time minus this node's monotonic time.
 */

/** Clocks that differ by at most this much agree. */
export const TOLERANCE_MS = 5_000;
/** A smaller difference between two clocks, or a smaller step of one clock, is ignored. */
export const PRECISION_MS = 250;
/** A clock that is more than this far behind a time in the log is wrong. */
const FAR_BEHIND_MS = 60_000;

/** The bounds of a clock's offset. They differ by the duration of the request that read it. */
export interface Reading {
  readonly minMs: number;
  readonly maxMs: number;
}

export const exactly = (offsetMs: number): Reading => ({ minMs: offsetMs, maxMs: offsetMs });

/** Returns by how much `a` is certainly ahead of `b`. The result is negative if `a` is behind. */
export const aheadMs = (a: Reading, b: Reading): number =>
  Math.max(0, a.minMs - b.maxMs) + Math.min(0, a.maxMs - b.minMs);

/** Returns the readings that differ from `center` by at most `limitMs`. */
export const near = (readings: readonly Reading[], center: Reading, limitMs: number): Reading[] =>
  readings.filter(one => Math.abs(aheadMs(one, center)) <= limitMs);

export interface Ballot {
  readonly votes: readonly Reading[];
  readonly majority: number;
  readonly ownMs: number;
  /** The offset on which a majority last agreed, or null if none has. */
  readonly agreedMs: number | null;
  /** The offset of a clock that has continued from the stored state without any downtime. */
  readonly floorMs: number | null;
}

export interface Choice {
  readonly offsetMs: number;
  readonly hasMajority: boolean;
}

export function chooseOffset(ballot: Ballot, toleranceMs = TOLERANCE_MS): Choice {
  const { votes, majority, ownMs, agreedMs, floorMs } = ballot;
  const latestFirst = [...votes].sort((a, b) => b.minMs - a.minMs);
  const hasMajority = votes.some(one => near(votes, one, toleranceMs).length >= majority);
  const steady = agreedMs === null ? [] : near(latestFirst, exactly(agreedMs), TOLERANCE_MS);
  const possible = latestFirst.filter(
    one => floorMs === null || one.maxMs >= floorMs - FAR_BEHIND_MS,
  );
  const earliest = steady.at(-1) ?? possible.at(-1) ?? latestFirst.at(-1);
  const chosen = hasMajority ? latestFirst[majority - 1] : earliest;
  // This node's clock is preferred if it fits, because it can be read without an error.
  const fits = chosen === undefined || Math.abs(aheadMs(exactly(ownMs), chosen)) <= PRECISION_MS;
  return { offsetMs: fits ? ownMs : chosen.minMs, hasMajority };
}
