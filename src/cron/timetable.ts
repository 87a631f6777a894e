/** Maps a series of local times to instants, across the clock changes of a time zone. */

import { BoundedCache } from "./bounded-cache.js";
import { DAY_MS, HOUR_MS, nextMatch, SECOND_MS } from "./calendar.js";
import { CronError } from "./error.js";
import { type Cron, parseCron } from "./expression.js";
import type { ZoneRules } from "./offsets.js";
import { type ClockChange, type Zone, zoneOf } from "./zone.js";

/** The times of a schedule from 1970 to the end of the year 9999, in milliseconds since 1970. */
export interface Timetable {
  /** Returns the first time after `afterMs`, or null if there is none. */
  next(afterMs: number): number | null;
  /** Returns the last time at or before `atMs`, or null. The cost is logarithmic in the gap. */
  latest(atMs: number): number | null;
}

/** A series of local times, and how it behaves when the clocks change. */
interface Series {
  /** Returns the first local time of the series at or after `localMs`. */
  from(localMs: number): number;
  /** Returns whether times occur again after the clocks were set back by `shiftMs`. */
  repeats(shiftMs: number): boolean;
  /** Returns the instant that replaces the times that a forward change skipped, or null. */
  replacement(change: ClockChange): number | null;
}

const MAX_TIME_MS = Date.UTC(10_000, 0) - 1;
/** Longer than any clock change. The longest ones moved a zone across the date line. */
const MARGIN_MS = 2 * DAY_MS;
/** Debian's cron treats a change of this size as a correction, and just follows the clock. */
const CORRECTION_MS = 3 * HOUR_MS;
const MAX_CACHED_EXPRESSIONS = 4_096;

const expressions = new BoundedCache<string, Cron>(MAX_CACHED_EXPRESSIONS);

/** Returns the times of a cron expression. Throws `CronError` for an invalid expression or zone. */
export function cronTimetable(text: string, tz: string | ZoneRules): Timetable {
  const cron = expressions.get(text, parseCron);
  const isAdjusted = (shiftMs: number): boolean => !cron.followsClock && shiftMs < CORRECTION_MS;
  return new ZonedTimetable(zoneOf(tz), {
    from: localMs => nextMatch(cron, localMs),
    repeats: shiftMs => !isAdjusted(shiftMs),
    replacement: ({ atMs, oldOffsetMs, newOffsetMs }) => {
      if (!isAdjusted(newOffsetMs - oldOffsetMs)) return null;
      return nextMatch(cron, atMs + oldOffsetMs) < atMs + newOffsetMs ? atMs : null;
    },
  });
}

/**
 * Returns the multiples of `everyMs` on the clock of `tz` (UTC if null). These must be exactly the
 * ticks that the clients compute for `every`, because a run is identified by its time.
 */
export function everyTimetable(everyMs: number, tz: string | ZoneRules | null): Timetable {
  if (!Number.isSafeInteger(everyMs) || everyMs < 1)
    throw new CronError(
      `invalid interval ${everyMs}: it must be a positive number of milliseconds`,
    );
  return new ZonedTimetable(zoneOf(tz ?? "UTC"), {
    from: localMs => (Math.floor((localMs - 1) / everyMs) + 1) * everyMs,
    repeats: shiftMs => shiftMs >= everyMs,
    // If the tick in progress after the change began at a skipped time, the old offset applies.
    replacement: ({ atMs, oldOffsetMs, newOffsetMs }) => {
      const startMs = Math.floor((atMs + newOffsetMs) / everyMs) * everyMs;
      const wasSkipped = startMs >= atMs + oldOffsetMs && startMs < atMs + newOffsetMs;
      return wasSkipped ? startMs - oldOffsetMs : null;
    },
  });
}

class ZonedTimetable implements Timetable {
  readonly #zone: Zone;
  readonly #series: Series;

  constructor(zone: Zone, series: Series) {
    this.#zone = zone;
    this.#series = series;
  }

  next(afterMs: number): number | null {
    let fromMs = Math.max(0, Math.floor(afterMs) + 1);
    while (fromMs <= MAX_TIME_MS) {
      const timeMs = this.#firstAtSameOffset(fromMs);
      const checkedMs = Math.min(timeMs, fromMs + MARGIN_MS);
      const change = this.#zone.changeWithin(fromMs, checkedMs);
      if (change !== null) fromMs = change.atMs;
      else if (timeMs === checkedMs) return timeMs <= MAX_TIME_MS ? timeMs : null;
      // Changes that are far from both ends cannot affect the result, so they are not looked up.
      else fromMs = Math.max(checkedMs, timeMs - MARGIN_MS);
    }
    return null;
  }

  /** Searches with `next`, so that the two methods cannot disagree. */
  latest(atMs: number): number | null {
    if (!(atMs >= 0)) return null;
    // There is no time after `highMs` and at or before `atMs`.
    let highMs = Math.min(Math.floor(atMs), MAX_TIME_MS);
    const firstAfter = (ms: number): number | null => {
      const timeMs = this.next(ms);
      if (timeMs !== null && timeMs <= highMs) return timeMs;
      highMs = ms;
      return null;
    };
    let foundMs: number | null = null;
    for (let spanMs = SECOND_MS; foundMs === null; spanMs *= 8) {
      if (highMs < 0) return null;
      foundMs = firstAfter(highMs - spanMs);
    }
    for (;;) {
      const laterMs = firstAfter(foundMs);
      if (laterMs === null) return foundMs;
      foundMs = firstAfter(Math.floor((laterMs + highMs) / 2)) ?? laterMs;
    }
  }

  /** Returns the first time at or after `fromMs`, assuming that the clocks do not change again. */
  #firstAtSameOffset(fromMs: number): number {
    const offsetMs = this.#zone.offsetAt(fromMs);
    const first = (ms: number): number => this.#series.from(ms + offsetMs) - offsetMs;
    const change = this.#zone.changeWithin(fromMs - DAY_MS, fromMs);
    if (change === null) return first(fromMs);
    const backMs = change.oldOffsetMs - change.newOffsetMs;
    if (backMs > 0)
      return first(this.#series.repeats(backMs) ? fromMs : Math.max(fromMs, change.atMs + backMs));
    const replacementMs = this.#series.replacement(change);
    if (replacementMs === null || replacementMs < fromMs) return first(fromMs);
    return Math.min(replacementMs, first(fromMs));
  }
}
