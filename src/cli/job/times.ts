/** Reads and formats the times of a job in the job's time zone. */
import { CronError, type Timetable, type ZoneRules } from "../../cron/index.js";
import { newestRules } from "./host-zone.js";

/** Returns text such as "2027-03-27T01:30:00Z", with milliseconds only if there are any. */
export const isoTime = (ms: number): string => new Date(ms).toISOString().replace(".000Z", "Z");

const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const rulesByZone = new Map<string, ZoneRules | null>([["UTC", null]]);

/** Returns null for UTC, and for a zone that this host does not know. */
function rulesFor(zone: string): ZoneRules | null {
  try {
    if (!rulesByZone.has(zone)) rulesByZone.set(zone, newestRules(zone));
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
  }
  return rulesByZone.get(zone) ?? null;
}

function offsetText(offsetMs: number): string {
  const size = new Date(Math.abs(offsetMs)).toISOString().slice(11, 19).replace(/:00$/, "");
  return `${offsetMs < 0 ? "-" : "+"}${size}`;
}

/**
 * Returns text such as "Sat 2027-03-27 02:30:00 +01:00". The offset distinguishes the two
 * occurrences of a repeated hour. Falls back to UTC if this host does not know the zone.
 */
export function zonedTime(ms: number, zone: string): string {
  if (Number.isNaN(new Date(ms).getTime())) return String(ms);
  const offsetMs = rulesFor(zone)?.(ms);
  const local = new Date(ms + (offsetMs ?? 0));
  if (Number.isNaN(local.getTime())) return String(ms);
  const text = local.toISOString().slice(0, -".000Z".length).replace("T", " ");
  const offset = offsetMs === undefined ? "UTC" : offsetText(offsetMs);
  return `${WEEKDAYS[local.getUTCDay()]} ${text} ${offset}`;
}

/** Returns the first `count` times after `afterMs`. */
export function nextTimes(timetable: Timetable, afterMs: number, count: number): number[] {
  const times: number[] = [];
  while (times.length < count) {
    const time = timetable.next(times.at(-1) ?? afterMs);
    if (time === null) break;
    times.push(time);
  }
  return times;
}
