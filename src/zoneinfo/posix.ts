/** Parses the POSIX form of a zone's rules, which `TZ` and the last line of a zone file use. */
import type { ZoneRules } from "../cron/index.js";

const SECOND_MS = 1_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
/** RFC 9636 expects offsets of less than 26 hours. */
export const MAX_OFFSET_MS = 26 * HOUR_MS;

const NAME = "(?:[A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)";
const TIME = String.raw`[+-]?\d{1,3}(?::\d\d?){0,2}`;
const CHANGE = String.raw`,(M(?:1[0-2]|0?[1-9])\.[1-5]\.[0-6]|J?\d{1,3})(?:/(${TIME}))?`;
/** Summer time without dates is not accepted, because each C library guesses other dates. */
const FORM = new RegExp(`^${NAME}(${TIME})(?:${NAME}(${TIME})?${CHANGE}${CHANGE})?$`);

function timeMs(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.replace(/^[+-]/, "").split(":").map(Number);
  const ms = (hours * 3_600 + minutes * 60 + seconds) * SECOND_MS;
  return text.startsWith("-") ? 0 - ms : ms;
}

/** Returns the start of the day that `date` names in `year`, as if local time were UTC. */
function dayMs(date: string, year: number): number {
  const [first = 0, week = 0, weekday = 0] = date.replace(/^[JM]/, "").split(".").map(Number);
  // The form with J counts from 1 and never counts February 29.
  if (date.startsWith("J"))
    return first < 60 ? Date.UTC(year, 0, first) : Date.UTC(year, 2, first - 59);
  if (!date.startsWith("M")) return Date.UTC(year, 0, first + 1);
  const monthMs = Date.UTC(year, first - 1);
  const ms =
    monthMs + (((weekday - new Date(monthMs).getUTCDay() + 7) % 7) + 7 * (week - 1)) * DAY_MS;
  // Week 5 means the last week.
  return ms < Date.UTC(year, first) ? ms : ms - 7 * DAY_MS;
}

/** Parses text such as "JST-9" or "CET-1CEST,M3.5.0,M10.5.0/3". Returns null if it is invalid. */
export function parsePosixRules(text: string): ZoneRules | null {
  const [, standard, summer, start, startTime = "2", end, endTime = "2"] = FORM.exec(text) ?? [];
  if (standard === undefined) return null;
  // POSIX counts offsets westward.
  const standardMs = 0 - timeMs(standard);
  const summerMs = summer === undefined ? standardMs + HOUR_MS : 0 - timeMs(summer);
  if (Math.max(Math.abs(standardMs), Math.abs(summerMs)) > MAX_OFFSET_MS) return null;
  if (start === undefined || end === undefined) return () => standardMs;
  const startMs = timeMs(startTime) - standardMs;
  const endMs = timeMs(endTime) - summerMs;
  return ms => {
    const year = new Date(ms).getUTCFullYear();
    // A change can fall into a neighbouring year, because its time of day can be up to a week.
    const latest = (date: string, afterMs: number): number => {
      for (let inYear = year + 1; inYear >= year - 2; inYear--) {
        const atMs = dayMs(date, inYear) + afterMs;
        if (atMs <= ms) return atMs;
      }
      return Number.NEGATIVE_INFINITY;
    };
    // Summer time that starts at the moment when it ends lasts all year.
    return latest(start, startMs) >= latest(end, endMs) ? summerMs : standardMs;
  };
}
