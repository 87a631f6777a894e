/** `L`, `5L` and `5#2` agree with a calendar that counts days one by one. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { cronTimetable, parseCron } from "../../src/cron/index.js";
import { cases } from "../effort.js";
import { DAY_MS, type ModelField, matchesDate } from "./model.js";
import { ANY, fields, RELATIVE_DAY, relativeWeekdays } from "./model-fields.js";

/** These years contain every kind of month, and 2100, which is not a leap year. */
const DATES = Array.from({ length: 42 * 365 }, (_, n) => new Date(Date.UTC(2087, 0, 1 + n)));

test("an expression is due on the model's dates, and is rejected only if there are none", () => {
  const rare = (min: number, max: number): fc.Arbitrary<ModelField> =>
    fc.integer({ min: max - 3, max }).map(by => ({
      text: `*/${by}`,
      matches: n => (n - min) % by === 0,
    }));
  const february: ModelField = { text: "feb", matches: n => n === 2 };
  const crons = fc.tuple(
    fc.oneof(fc.constant(ANY), rare(1, 31), fields(1, 31, [29], RELATIVE_DAY)),
    fc.oneof(fc.constantFrom(ANY, february), fields(1, 12, [2])),
    fc.oneof(
      fc.constant(ANY),
      rare(0, 7),
      relativeWeekdays([0, 7]),
      fields(0, 7, [7], relativeWeekdays([0, 7])),
    ),
  );
  const property = fc.property(crons, fc.nat(), ([day, month, weekday], probe) => {
    const text = `0 0 ${day.text} ${month.text} ${weekday.text}`;
    const expected = DATES.filter(date => matchesDate(day, month, weekday, date)).map(Number);
    if (expected.length === 0) {
      expect(() => parseCron(text)).toThrow("never matches");
      return;
    }
    const timetable = cronTimetable(text, "UTC");
    const before = [Number(DATES[0]) - 1, ...expected];
    expect(expected.find((ms, at) => timetable.next(before[at]!) !== ms)).toBeUndefined();
    const chosenMs = expected[probe % expected.length]!;
    expect(timetable.latest(chosenMs + DAY_MS - 1)).toBe(chosenMs);
  });
  fc.assert(property, { numRuns: cases(100) });
});

test.each([
  ["0 0 L * *", "UTC", "2024-01-01", "2024-01-31T00:00Z", "2024-02-29T00:00Z"],
  ["0 0 l 2 *", "UTC", "2099-03-01", "2100-02-28T00:00Z", "2101-02-28T00:00Z"],
  ["0 0 * * FRIL", "UTC", "2024-05-01", "2024-05-31T00:00Z", "2024-06-28T00:00Z"],
  ["0 0 0 ? * 5#2", "UTC", "2024-03-01", "2024-03-08T00:00Z", "2024-04-12T00:00Z"],
  ["0 0 * 2 thu#5", "UTC", "2024-01-01", "2024-02-29T00:00Z", "2052-02-29T00:00Z"],
  ["0 0 L * 1#1", "UTC", "2024-01-02", "2024-01-31T00:00Z", "2024-02-05T00:00Z"],
  // The 22nd is among the last seven days only in a month with 28 days.
  ["0 0 */21 * 5L", "UTC", "2009-01-01", "2013-02-22T00:00Z", "2019-02-22T00:00Z"],
  // These are the days on which the clocks change. 02:30 is skipped, and then repeated.
  ["30 2 * 3,10 7L", "Europe/Berlin", "2024-01-01", "2024-03-31T01:00Z", "2024-10-27T00:30Z"],
  ["30 2 * 3 0#2", "America/New_York", "2023-01-01", "2023-03-12T07:00Z", "2024-03-10T07:00Z"],
  // The last day is that of the zone, although the month has already changed in UTC.
  ["0 23 L * *", "America/New_York", "2024-02-02", "2024-03-01T04:00Z", "2024-04-01T03:00Z"],
])("%j in %s after %s is due at %s and %s", (text, zone, from, first, second) => {
  const timetable = cronTimetable(text, zone);
  expect(timetable.next(Date.parse(from))).toBe(Date.parse(first));
  expect(timetable.next(Date.parse(first))).toBe(Date.parse(second));
});
