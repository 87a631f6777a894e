/** The UTC offsets and clock changes of a time zone, read from `Intl` and cached by day. */

import { BoundedCache } from "./bounded-cache.js";
import { DAY_MS, SECOND_MS } from "./calendar.js";
import { checkZone } from "./zone-name.js";

export interface ClockChange {
  /** The first instant with the new offset. */
  readonly atMs: number;
  readonly oldOffsetMs: number;
  readonly newOffsetMs: number;
}

/** One UTC day. No zone changes its clocks twice within a day. */
interface Day {
  readonly offsetMs: number;
  /** The change after the start of this day, up to and including the start of the next day. */
  readonly change: ClockChange | null;
}

const MAX_CACHED_ZONES = 1_024;
const MAX_CACHED_DAYS = 512;

const zones = new BoundedCache<string, Zone>(MAX_CACHED_ZONES);

/** Returns the zone, which all of its timetables share. Throws `CronError` for an invalid name. */
export const zoneNamed = (tz: string): Zone => zones.get(checkZone(tz), name => new Zone(name));

export class Zone {
  /** Null for UTC. */
  readonly #format: Intl.DateTimeFormat | null;
  readonly #days = new BoundedCache<number, Day>(MAX_CACHED_DAYS);

  constructor(timeZone: string) {
    this.#format =
      timeZone === "UTC"
        ? null
        : new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  }

  /** Returns how far the zone's clocks are ahead of UTC at `ms`. */
  offsetAt(ms: number): number {
    if (this.#format === null) return 0;
    const { offsetMs, change } = this.#day(Math.floor(ms / DAY_MS));
    return change !== null && change.atMs <= ms ? change.newOffsetMs : offsetMs;
  }

  /** Returns the first change after `afterMs` and no later than `untilMs`. */
  changeWithin(afterMs: number, untilMs: number): ClockChange | null {
    if (this.#format === null) return null;
    for (let day = Math.floor(afterMs / DAY_MS); day * DAY_MS < untilMs; day++) {
      const { change } = this.#day(day);
      if (change !== null && change.atMs > afterMs && change.atMs <= untilMs) return change;
    }
    return null;
  }

  #day(day: number): Day {
    return this.#days.get(day, this.#readDay);
  }

  readonly #readDay = (day: number): Day => {
    let beforeMs = day * DAY_MS;
    let atMs = beforeMs + DAY_MS;
    const oldOffsetMs = this.#readOffset(beforeMs);
    const newOffsetMs = this.#readOffset(atMs);
    if (oldOffsetMs === newOffsetMs) return { offsetMs: oldOffsetMs, change: null };
    while (atMs - beforeMs > 1) {
      const middleMs = Math.floor((beforeMs + atMs) / 2);
      if (this.#readOffset(middleMs) === oldOffsetMs) beforeMs = middleMs;
      else atMs = middleMs;
    }
    return { offsetMs: oldOffsetMs, change: { atMs, oldOffsetMs, newOffsetMs } };
  };

  /** Parses the end of a text such as "3/28/2027, GMT+02:00". A zero offset may be just "GMT". */
  #readOffset(ms: number): number {
    const match = /GMT([+\-\u2212])(\d+):(\d+)(?::(\d+))?/.exec(this.#format?.format(ms) ?? "");
    if (match === null) return 0;
    const [, sign, hours, minutes, seconds = 0] = match;
    const size = (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)) * SECOND_MS;
    return sign === "+" ? size : 0 - size;
  }
}
