/** Reads and formats the times of a job in the job's time zone. */
import { CronError, checkZone, type Timetable } from "../../cron/index.js";

/** Returns this host's zone. Throws `CronError` if it has no IANA name, as with `TZ=CET-1CEST`. */
export function hostZone(): string {
  const zone: string | undefined = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  try {
    return checkZone(zone ?? "");
  } catch {
    throw new CronError(
      `this host's time zone (TZ=${process.env.TZ ?? ""}) has no name like Europe/Berlin; ` +
        "specify the zone with --tz, or with CRON_TZ in a crontab",
    );
  }
}

/** Returns text such as "2027-03-27T01:30:00Z", with milliseconds only if there are any. */
export const isoTime = (ms: number): string => new Date(ms).toISOString().replace(".000Z", "Z");

const formats = new Map<string, Intl.DateTimeFormat>();

function formatFor(timeZone: string): Intl.DateTimeFormat {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat("en-US", {
      ...{ timeZone, timeZoneName: "longOffset", hourCycle: "h23", weekday: "short" },
      ...{ year: "numeric", month: "2-digit", day: "2-digit" },
      ...{ hour: "2-digit", minute: "2-digit", second: "2-digit" },
    });
  formats.set(timeZone, format);
  return format;
}

/**
 * Returns text such as "Sat 2027-03-27 02:30:00 +01:00". The offset distinguishes the two
 * occurrences of a repeated hour. Falls back to UTC if this host does not know the zone.
 */
export function zonedTime(ms: number, zone: string): string {
  let parts: Intl.DateTimeFormatPart[];
  try {
    parts = formatFor(zone).formatToParts(ms);
  } catch {
    return zone === "UTC" ? String(ms) : zonedTime(ms, "UTC");
  }
  const of = (type: string): string => parts.find(part => part.type === type)?.value ?? "";
  const offset = zone === "UTC" ? "UTC" : of("timeZoneName").replace("GMT", "") || "+00:00";
  const date = `${of("weekday")} ${of("year")}-${of("month")}-${of("day")}`;
  return `${date} ${of("hour")}:${of("minute")}:${of("second")} ${offset}`;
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
