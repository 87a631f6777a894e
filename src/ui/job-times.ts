/** Formats the schedule of a job, and times in the job's zone. */
import type { WireResultOf } from "holdfast-protocol";
import { EARLIEST_MS, numberText, shown } from "./words.js";

export type Job = WireResultOf<"job.list">["jobs"][number];
export type Run = Job["lastRuns"][number];
export type Definition = NonNullable<Job["definition"]>;

const UNITS = [
  [86_400_000, "d"],
  [3_600_000, "h"],
  [60_000, "min"],
] as const;

/** Uses the largest unit that is exact, because a rounded interval would misstate the schedule. */
function intervalText(ms: number): string {
  const [unitMs, unit] = UNITS.find(([size]) => ms % size === 0) ?? [1_000, "s"];
  return `${ms / unitMs} ${unit}`;
}

export const scheduleText = ({ cron, everyMs = 0 }: Definition): string =>
  cron === undefined ? `every ${intervalText(everyMs)}` : shown(cron);

const LATEST_MS = Date.UTC(10_000, 0);
const formats = new Map<string | undefined, Intl.DateTimeFormat>();

/** Falls back to the browser's zone if it does not know `timeZone`. The text names the zone. */
function createFormat(timeZone: string | undefined): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat("en-GB", {
      ...{ weekday: "short", day: "numeric", month: "short" },
      ...{ hour: "2-digit", minute: "2-digit", second: "2-digit" },
      timeZone,
      timeZoneName: "short",
    } as Intl.DateTimeFormatOptions);
  } catch {
    return createFormat(undefined);
  }
}

/**
 * Formats a time like `Mon 1 Mar, 03:00:00 CET`. A job without a definition uses the browser's
 * zone, and its slots may be plain numbers.
 */
export function jobTime({ definition }: Job, ms: number): string {
  if (ms < EARLIEST_MS || ms >= LATEST_MS) return numberText(ms);
  const format = formats.get(definition?.tz) ?? createFormat(definition?.tz);
  formats.set(definition?.tz, format);
  return format.format(ms);
}

/** Formats the scheduled time of a run, or the range of times that a record covers. */
export const runTimes = (job: Job, { slot, lastSlot }: Run): string =>
  jobTime(job, slot) + (lastSlot === undefined ? "" : ` to ${jobTime(job, lastSlot)}`);
