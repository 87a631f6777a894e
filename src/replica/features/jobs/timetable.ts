/** Evaluates the schedules of jobs. */
import {
  CronError,
  cronTimetable,
  everyTimetable,
  scheduledDate,
  type Timetable,
} from "../../../cron/index.js";
import type { Calendar, Job, PassedTimes, Schedule } from "../../../state/index.js";

const NEVER: Timetable = { next: () => null, latest: () => null };
/** The most by which an update of a zone's rules is assumed to move a scheduled time. */
const MAX_SHIFT_MS = 3 * 3_600_000;

/**
 * The node that stored a schedule has validated it, but this node may have older time zone data.
 * The job then has no next run, which the diagnosis reports, and this node must not crash.
 */
export function timetableOf({ cron, everyMs, tz }: Schedule): Timetable {
  try {
    return cron === "" ? everyTimetable(everyMs, tz) : cronTimetable(cron, tz);
  } catch (error) {
    if (error instanceof CronError) return NEVER;
    throw error;
  }
}

/**
 * Returns a run's date in the zone that its job had at the run's time, or undefined if this node
 * does not know that zone.
 */
export function dateOfRun(job: Job | undefined, slot: number): string | undefined {
  if (job === undefined) return undefined;
  const { definition, formerTz, changedWallMs } = job;
  const former = formerTz !== "" && slot <= changedWallMs ? [formerTz] : [];
  try {
    return scheduledDate(slot, definition, [...former, definition.tz]);
  } catch (error) {
    if (error instanceof CronError) return undefined;
    throw error;
  }
}

/** Evaluates a job's schedule for the list of its runs. The evaluation happens only on demand. */
export function calendarOf(job: Job | undefined, nowMs: number): Calendar | undefined {
  if (job === undefined) return undefined;
  const isPaused = (job.periods[0]?.times ?? (job.isPaused ? "paused" : "due")) === "paused";
  let timetable: Timetable | undefined;
  const times = (): Timetable => (timetable ??= timetableOf(job.definition));
  return {
    next: afterMs => times().next(afterMs),
    latest: atMs => times().latest(atMs),
    pausedThroughMs: isPaused ? passedTimes(job, nowMs).lastMs : 0,
  };
}

/** Returns the first scheduled time that has no record, or null if there is none. */
export const nextDueMs = (job: Job): number | null =>
  timetableOf(job.definition).next(job.throughMs);

/**
 * Returns the time after which this node's timetable contains new runs. The leader that wrote
 * `nextMs` saw no run between `throughMs` and `nextMs`. If this node sees a time there, its rules
 * for the zone differ. That time repeats a local time that has a record, unless it is close enough
 * to `nextMs` to be the next run. With equal rules, no time lies in between.
 */
export function coveredThroughMs({ periods, throughMs, nextMs }: Job): number {
  if (periods.length > 0) return throughMs;
  return Math.max(throughMs, Math.min(throughMs + MAX_SHIFT_MS, nextMs - MAX_SHIFT_MS - 1));
}

/**
 * Finds the times that have passed in the job's oldest period, or in its current schedule if it has
 * no periods. The cost does not depend on how many times have passed.
 */
export function passedTimes(job: Job, nowMs: number): PassedTimes {
  const [period] = job.periods;
  // A period's end comes from the header of a log entry, whose clock may have been wrong.
  const untilMs = Math.min(period?.untilMs ?? nowMs, nowMs);
  const timetable =
    period?.times === "none" ? NEVER : timetableOf(period?.schedule ?? job.definition);
  const { name, version } = job;
  const firstMs = timetable.next(coveredThroughMs(job));
  if (firstMs === null || firstMs > untilMs) {
    // The job moves past a repeated time, so that no later period or leader makes that time due.
    const advances = period !== undefined || (nextDueMs(job) ?? Infinity) <= untilMs;
    const throughMs = advances ? untilMs : job.throughMs;
    return { job: name, version, throughMs, firstMs: 0, previousMs: 0, lastMs: 0 };
  }
  const lastMs = timetable.latest(untilMs) ?? firstMs;
  const previousMs = lastMs === firstMs ? 0 : (timetable.latest(lastMs - 1) ?? firstMs);
  return { job: name, version, throughMs: untilMs, firstMs, previousMs, lastMs };
}
