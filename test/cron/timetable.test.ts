/** Timetables agree with Debian's cron and with the clients' ticks when the clocks change. */

import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { tickAt } from "../../clients/typescript/core/lock/ticks.js";
import { cronTimetable, everyTimetable, parseCron, type Timetable } from "../../src/cron/index.js";
import { cases } from "../effort.js";
import { DAY_MS, MINUTE_MS, type ModelField, readingsOf, startsOf } from "./model.js";
import { ANY, fields, RELATIVE_DAY, relativeWeekdays } from "./model-fields.js";

/** Past changes, which later time zone data does not alter. */
const CHANGES = [
  ["Europe/Berlin", "2024-03-31", "forward by an hour"],
  ["Europe/Berlin", "2024-10-27", "back by an hour"],
  ["Australia/Lord_Howe", "2024-10-05", "forward by half an hour"],
  ["Australia/Lord_Howe", "2024-04-06", "back by half an hour"],
  ["America/Santiago", "2024-09-08", "forward at midnight"],
  ["America/Santiago", "2024-04-07", "back into the previous day"],
  ["America/Havana", "2024-11-03", "back to midnight"],
  ["Asia/Amman", "2022-02-24", "forward at midnight, east of UTC"],
  ["Antarctica/Troll", "2024-10-27", "back by two hours"],
  ["Pacific/Chatham", "2024-09-28", "forward at 02:45"],
  ["Pacific/Apia", "2011-12-30", "forward by a day"],
  ["UTC", "2024-02-29", "not at all"],
] as const;

/** `relative-days.test.ts` checks that this rejection is right. */
function everMatches(text: string): boolean {
  try {
    parseCron(text);
    return true;
  } catch (error) {
    if (String(error).includes("never matches")) return false;
    throw error;
  }
}

/** Checks `next` along the whole period, and both methods at the probes. */
function expectTimes(
  timetable: Timetable,
  expected: readonly number[],
  [fromMs, untilMs]: readonly [number, number],
  probes: readonly number[],
): void {
  const times: number[] = [];
  for (let ms = timetable.next(fromMs - 1); ms !== null && ms < untilMs; ms = timetable.next(ms))
    times.push(ms);
  expect(times).toEqual(expected.filter(ms => ms >= fromMs && ms < untilMs));
  for (const probe of probes) {
    const [before, after] = [times.findLast(ms => ms <= probe), times.find(ms => ms > probe)];
    if (before === undefined) expect(timetable.latest(probe)).toBeLessThan(fromMs);
    else expect(timetable.latest(probe)).toBe(before);
    if (after !== undefined) expect(timetable.next(probe)).toBe(after);
  }
}

describe.each(CHANGES)("in %s on %s, when the clocks go %s", (zone, date) => {
  const dayMs = Date.parse(date);
  const period = [dayMs - DAY_MS / 2, dayMs + 1.5 * DAY_MS] as const;
  const probes = fc.array(fc.integer({ min: period[0], max: period[1] - 1 }), { minLength: 5 });

  test("an expression is due exactly when the model of cron starts it", () => {
    const readings = readingsOf(zone, ...period);
    const day = new Date(dayMs);
    const orAny = (field: fc.Arbitrary<ModelField>) => fc.oneof(fc.constant(ANY), field);
    const crons = fc.tuple(
      fields(0, 59, [0, 15, 30, 45]),
      fields(0, 23, [23, 0, 1, 2, 3]),
      orAny(fields(1, 31, [day.getUTCDate()], RELATIVE_DAY)),
      orAny(fields(1, 12, [day.getUTCMonth() + 1])),
      orAny(fields(0, 7, [day.getUTCDay(), 7], relativeWeekdays([day.getUTCDay()]))),
    );
    const property = fc.property(crons, probes, (cron, at) => {
      const text = cron.map(field => field.text).join(" ");
      fc.pre(everMatches(text));
      const timetable = cronTimetable(text, zone);
      expectTimes(timetable, startsOf(cron, readings), period, at);
    });
    fc.assert(property, { numRuns: cases(100) });
  });

  test.each([15, 35, 40, 45, 60, 90, 120, 300, 1_440, 10_080])(
    "an interval of %i minutes has the ticks of the released clients",
    minutes => {
      const everyMs = minutes * MINUTE_MS;
      const ticks = new Set<number>();
      // Every tick of these intervals and zones is current at some multiple of five minutes.
      for (let ms = period[0] - DAY_MS / 8; ms < period[1] + DAY_MS / 8; ms += 5 * MINUTE_MS)
        ticks.add(tickAt(ms, everyMs, zone));
      const sorted = [...ticks].sort((a, b) => a - b);
      expectTimes(everyTimetable(everyMs, zone), sorted, period, fc.sample(probes, 1).flat());
    },
  );
});

const at = Date.parse;

test("a time that is months away uses the offset of its own day", () => {
  const timetable = cronTimetable("30 2 31 3 *", "Europe/Berlin");
  expect(timetable.next(at("2023-07-01T00:00Z"))).toBe(at("2024-03-31T01:00Z"));
  expect(timetable.latest(at("2024-01-01T00:00Z"))).toBe(at("2023-03-31T00:30Z"));
});

test("the rarest expression is found in both directions, across a century without a leap day", () => {
  const timetable = cronTimetable("0 0 29 2 */7", "America/New_York");
  expect(timetable.next(at("2088-03-01T00:00Z"))).toBe(at("2128-02-29T05:00Z"));
  expect(timetable.latest(at("2128-02-01T00:00Z"))).toBe(at("2088-02-29T05:00Z"));
});

test("the latest of millions of consecutive times is found after a long gap", () => {
  const timetable = cronTimetable("* * * * 1-6 *", "UTC");
  expect(timetable.latest(at("2027-12-31T00:00Z"))).toBe(at("2027-06-30T23:59:59Z"));
});

test("seconds in a skipped hour coincide in one run", () => {
  const timetable = cronTimetable("*/20 30 2 * * *", "Europe/Berlin");
  expect(timetable.next(at("2024-03-30T12:00Z"))).toBe(at("2024-03-31T01:00Z"));
  expect(timetable.next(at("2024-03-31T01:00Z"))).toBe(at("2024-04-01T00:30Z"));
});

test("there are no times before 1970 or after 9999", () => {
  const timetable = cronTimetable("0 3 * * *", "Asia/Tokyo");
  expect(timetable.latest(1_000)).toBeNull();
  for (const ms of [at("9999-12-31T23:00Z"), Number.MAX_SAFE_INTEGER, Number.NaN])
    expect(timetable.next(ms)).toBeNull();
  expect(everyTimetable(1_000, null).latest(999)).toBe(0);
});

test("listing a daily schedule reads the zone's rules less than once for each time", () => {
  let reads = 0;
  const timetable = cronTimetable("30 2 * * *", () => {
    reads++;
    return 60 * MINUTE_MS;
  });
  for (let day = 0; day < 100; day++) timetable.next(day * DAY_MS);
  expect(reads).toBeLessThan(50);
});
