/** Finds the days of one month that the two day fields of an expression select. */

import type { ValueSet } from "./value-set.js";

/** The day of month and the day of week. Each field selects at least one day. */
export interface DayFields {
  readonly days: ValueSet;
  /** Whether the day of month lists `L`. */
  readonly lastDay: boolean;
  /** Sunday is 0, and may also be present as 7. */
  readonly weekdays: ValueSet;
  /** The items such as `5#2` and `5L`, as values of `nthWeekday`. */
  readonly nthWeekdays: ValueSet;
  /** Whether a date needs to match only one of the two fields, rather than both. */
  readonly eitherDay: boolean;
}

/** A weekday occurs at most this often in a month. */
export const MAX_NTH = 5;
/** The `nth` of a weekday's last occurrence in a month. */
export const LAST = 0;

export const nthWeekday = (weekday: number, nth: number): number => 7 * nth + (weekday % 7);

/** Whether the fields contain `L` or `#`. */
export const hasRelativeDays = ({ lastDay, nthWeekdays }: DayFields): boolean =>
  lastDay || nthWeekdays.from(0) !== null;

/** One bit for each week of a month. Multiplying by it repeats a pattern of seven days. */
const EVERY_WEEK = 0x1020_4081;

/**
 * Returns the matching days of a month as bits, with the first day as the lowest bit. The month
 * has `length` days, and begins on `firstWeekday`.
 */
export function matchingDays(fields: DayFields, length: number, firstWeekday: number): number {
  const { days, lastDay, weekdays, nthWeekdays, eitherDay } = fields;
  const week = weekdays.bitsFrom(0) & 0x7f;
  const firstWeek = ((week >> firstWeekday) | (week << (7 - firstWeekday))) & 0x7f;
  let byWeekday = Math.imul(firstWeek, EVERY_WEEK);
  for (let item = nthWeekdays.from(0); item !== null; item = nthWeekdays.from(item + 1)) {
    const first = (item + 7 - firstWeekday) % 7;
    const nth = Math.floor(item / 7);
    const count = Math.ceil((length - first) / 7);
    // A shift by more than 31 bits would wrap around to the beginning of the month.
    if (nth <= count) byWeekday |= 1 << (first + 7 * ((nth === LAST ? count : nth) - 1));
  }
  const byDate = days.bitsFrom(1) | (lastDay ? 1 << (length - 1) : 0);
  return (eitherDay ? byDate | byWeekday : byDate & byWeekday) & ~(-1 << length);
}

/** Whether both select the same days in a month of any length that begins on any day. */
export function selectSameDays(one: DayFields, other: DayFields): boolean {
  for (let length = 28; length <= 31; length++)
    for (let first = 0; first < 7; first++)
      if (matchingDays(one, length, first) !== matchingDays(other, length, first)) return false;
  return true;
}

const LONGEST_MONTHS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** Every month, with each of its lengths, begins on each day of the week in some year. */
export function everMatches(fields: DayFields, month: number): boolean {
  const longest = LONGEST_MONTHS[month - 1] ?? 0;
  for (let length = month === 2 ? 28 : longest; length <= longest; length++)
    for (let firstWeekday = 0; firstWeekday < 7; firstWeekday++)
      if (matchingDays(fields, length, firstWeekday) !== 0) return true;
  return false;
}
