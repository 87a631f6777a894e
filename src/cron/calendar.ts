/**
 * Matches an expression against a calendar without time zones. A local time is the reading of a
 * wall clock, expressed in milliseconds as if the clock showed UTC.
 */

import type { Cron } from "./expression.js";

export const SECOND_MS = 1_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;

/** Returns the first local time at or after `localMs` that matches. A valid `Cron` has one. */
export function nextMatch(cron: Cron, localMs: number): number {
  let dayMs = Math.floor(localMs / DAY_MS) * DAY_MS;
  let fromSecond = Math.ceil((localMs - dayMs) / SECOND_MS);
  for (; ; fromSecond = 0) {
    const date = new Date(dayMs);
    if (!cron.months.includes(date.getUTCMonth() + 1)) {
      dayMs = date.setUTCMonth(date.getUTCMonth() + 1, 1);
      continue;
    }
    const second = matchesDay(cron, date) ? nextSecondOfDay(cron, fromSecond) : null;
    if (second !== null) return dayMs + second * SECOND_MS;
    dayMs += DAY_MS;
  }
}

function matchesDay(cron: Cron, date: Date): boolean {
  const day = cron.days.includes(date.getUTCDate());
  const weekday = cron.weekdays.includes(date.getUTCDay());
  return cron.eitherDay ? day || weekday : day && weekday;
}

function nextSecondOfDay(cron: Cron, from: number): number | null {
  for (const hour of cron.hours) {
    if ((hour + 1) * 3_600 <= from) continue;
    for (const minute of cron.minutes) {
      const start = hour * 3_600 + minute * 60;
      if (start + 60 <= from) continue;
      const second = cron.seconds.find(each => start + each >= from);
      if (second !== undefined) return start + second;
    }
  }
  return null;
}
