/** Which backups follow a schedule, and when the next backup is missing. */
import { expect, test } from "vitest";
import { SeededRandom } from "../../../src/base/random.js";
import { backupDeadlineMs } from "../../../src/replica/diagnosis/backups/schedule.js";

const HOUR = 3_600_000;
const MONDAY = Date.UTC(2027, 0, 4);

/** All times are hours since midnight on a Monday. */
function deadline(hours: readonly number[]): number | null {
  const atMs = backupDeadlineMs(hours.map(hour => MONDAY + hour * HOUR).sort((a, b) => a - b));
  return atMs === null ? null : (atMs - MONDAY) / HOUR;
}

type Schedule = (hour: number, weekday: number, day: number) => boolean;
const during = (days: number, isDue: Schedule): number[] =>
  Array.from({ length: days * 24 }, (_, at) => at).filter(at => {
    const day = Math.floor(at / 24);
    return isDue(at % 24, day % 7, day);
  });
const nightly: Schedule = hour => hour === 3;
const weekdays: Schedule = (hour, weekday) => hour === 3 && weekday < 5;

test.each<[string, number, Schedule, number]>([
  ["hourly", 2, () => true, 2.5],
  ["every six hours", 10, hour => hour % 6 === 0, 7.5],
  ["nightly, after four nights", 4, nightly, 26],
  ["nightly, on the second Friday", 12, nightly, 26],
  [
    "nightly, a week after an outage",
    29,
    (hour, _, day) => hour === 3 && (day < 10 || day > 23),
    26,
  ],
  ["weekdays, on a Monday", 22, weekdays, 26],
  ["weekdays, on a Friday", 19, weekdays, 74],
  ["weekly", 28, (hour, weekday) => hour === 3 && weekday === 6, 182],
])("%s: a backup is missed in time", (_, days, schedule, afterHours) => {
  const hours = during(days, schedule);
  expect(deadline(hours)).toBe((hours.at(-1) ?? 0) + afterHours);
});

test.each<[string, Schedule]>([
  ["weekdays", weekdays],
  ["weekdays in Sydney", (hour, weekday) => hour === 15 && weekday !== 4 && weekday !== 5],
  ["office hours", (hour, weekday) => hour >= 9 && hour <= 17 && weekday < 5],
  ["hourly on weekdays", (_, weekday) => weekday < 5],
  ["three times a week", (hour, weekday) => hour === 3 && weekday % 2 === 0 && weekday < 5],
  ["twice a day", hour => hour === 2 || hour === 12],
  ["every other day", (hour, _, day) => hour === 3 && day % 2 === 0],
  ["weekdays and a manual backup", (h, w, day) => weekdays(h, w, day) || (day === 12 && h === 15)],
  ["weekdays as the clocks go back", (hour, w, day) => w < 5 && hour === (day < 14 ? 3 : 4)],
  ["weekdays as the clocks go forward", (hour, w, day) => w < 5 && hour === (day < 14 ? 3 : 2)],
])("%s: the schedule is recognized, and no backup is late", (_, schedule) => {
  const all = during(35, schedule);
  for (const firstDay of [0, 1, 3, 4]) {
    const hours = all.filter(hour => hour >= firstDay * 24);
    const late = hours.filter((hour, at) => hour > (deadline(hours.slice(0, at)) ?? hour));
    expect(late).toEqual([]);
    expect(deadline(hours)).not.toBeNull();
  }
});

test("three backups, monthly backups and a schedule from long ago are no schedule", () => {
  expect(deadline([])).toBeNull();
  expect(deadline(during(3, nightly))).toBeNull();
  expect(deadline([0, 720, 1_440, 2_160])).toBeNull();
  expect(deadline([...during(10, nightly), 40 * 24 + 11])).toBeNull();
});

test("eight irregular backups replace a schedule", () => {
  const irregular = [85, 104, 133, 140, 182, 191, 232, 257];
  expect(deadline([...during(4, nightly), ...irregular.slice(0, 7)])).not.toBeNull();
  expect(deadline([...during(4, nightly), ...irregular])).toBeNull();
});

test("occasional manual backups rarely look like a schedule", () => {
  const random = new SeededRandom(1);
  const workingHour = (): number =>
    random.below(20) * 168 + random.below(5) * 24 + 9 + random.below(480) / 60;
  const deadlines = Array.from({ length: 1_000 }, () =>
    deadline(Array.from({ length: 20 }, workingHour)),
  );
  expect(deadlines.filter(one => one !== null).length).toBeLessThanOrEqual(5);
});
