/**
 * Matches an expression against a calendar without time zones. A local time is the reading of a
 * wall clock, expressed in milliseconds as if the clock showed UTC.
 */

import { matchingDays } from "./days.js";
import type { Cron } from "./expression.js";
import { lowestBit } from "./value-set.js";

export const SECOND_MS = 1_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;

/**
 * Returns the first local time at or after `localMs` that matches. A valid `Cron` has one. The
 * search takes one step per listed month, so even a date that occurs every 40 years is cheap.
 */
export function nextMatch(cron: Cron, localMs: number): number {
  const todayMs = Math.floor(localMs / DAY_MS) * DAY_MS;
  const today = new Date(todayMs);
  let year = today.getUTCFullYear();
  let month = today.getUTCMonth() + 1;
  const secondToday = nextSecondOfDay(cron, Math.ceil((localMs - todayMs) / SECOND_MS));
  let pastDays = today.getUTCDate() - (secondToday === null ? 0 : 1);
  for (; ; pastDays = 0) {
    const days = cron.months.from(month) === month ? daysIn(cron, year, month) : 0;
    const remaining = days & (-1 << pastDays);
    if (remaining !== 0) {
      const dayMs = Date.UTC(year, month - 1, 1 + lowestBit(remaining));
      const second = dayMs === todayMs ? secondToday : nextSecondOfDay(cron, 0);
      return dayMs + (second ?? 0) * SECOND_MS;
    }
    const later = cron.months.from(month + 1);
    if (later === null) year++;
    month = later ?? cron.months.from(1) ?? 1;
  }
}

/** Returns the matching days of a month as bits, with the first day as the lowest bit. */
function daysIn(cron: Cron, year: number, month: number): number {
  const firstMs = Date.UTC(year, month - 1);
  const length = (Date.UTC(year, month) - firstMs) / DAY_MS;
  return matchingDays(cron, length, new Date(firstMs).getUTCDay());
}

function nextSecondOfDay({ hours, minutes, seconds }: Cron, from: number): number | null {
  const fromHour = Math.floor(from / 3_600);
  const fromMinute = Math.floor(from / 60) % 60;
  for (let hour = hours.from(fromHour); hour !== null; hour = hours.from(hour + 1)) {
    let minute = minutes.from(hour === fromHour ? fromMinute : 0);
    for (; minute !== null; minute = minutes.from(minute + 1)) {
      const start = hour * 3_600 + minute * 60;
      const second = seconds.from(Math.max(0, from - start));
      if (second !== null) return start + second;
    }
  }
  return null;
}
