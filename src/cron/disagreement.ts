/** Finds out whether different rules for a zone give a schedule different times. */

import { HOUR_MS } from "./calendar.js";
import type { Difference } from "./offsets.js";
import type { Timetable } from "./timetable.js";

/** Together, the probes of a frequent schedule cover every hour of the day and every weekday. */
const PROBE_EVERY_MS = 7 * HOUR_MS;
const MAX_PROBES = 25;
/** Limits the work for rules that no country has. */
const MAX_PERIODS = 4;

/**
 * Returns an early pair of differing times, one of `a` and one of `b`, which are the same schedule
 * under two sets of rules. Returns null if the schedule is unaffected, as an hourly one usually is.
 */
export function firstDisagreement(
  a: Timetable,
  b: Timetable,
  periods: readonly Difference[],
): readonly [number, number] | null {
  for (const { fromMs, untilMs } of periods.slice(0, MAX_PERIODS)) {
    let afterMs = fromMs - 1;
    for (let probe = 0; probe < MAX_PROBES && afterMs < untilMs; probe++) {
      const [aMs, bMs] = [a.next(afterMs), b.next(afterMs)];
      if (aMs === null || bMs === null || Math.min(aMs, bMs) > untilMs) break;
      if (aMs !== bMs) return [aMs, bMs];
      afterMs = Math.max(aMs, afterMs + PROBE_EVERY_MS);
    }
  }
  return null;
}
