/**
 * Passes a due run from a removed line to the line that replaces it. A new command means a new job,
 * which has no runs from before its definition, so a time during a deployment would be lost.
 * A wrong guess would run a command twice or run the wrong command, so any doubt drops the run.
 */
import { type Client, HoldfastError, type JobInfo } from "holdfast-client";
import type { NamedLine } from "./keep-names.js";
import { programOf } from "./names.js";
import { isScheduled, lastTimeOf, RECENT_RUNS, REMOVED, type Run } from "./stored.js";

/** If the host dies while it holds the claim, the workers receive the run after this time. */
const CLAIM_TTL_MS = 15_000;

const isWaiting = ({ state }: Run): boolean => state === "due" || state === "retrying";

/**
 * Compares a job before and after its pause. Returns the time of the run that the pause
 * cancelled.
 */
export function cancelledTime(before: JobInfo, after: JobInfo): number | null {
  const run = after.lastRuns.find(isScheduled);
  if (run === undefined || lastTimeOf(run) > (after.paused?.atMs ?? 0)) return null;
  const earlier = before.lastRuns.find(isScheduled);
  // The leader may report a time only after the pause, for example after an outage.
  const wasUnreported = earlier === undefined || lastTimeOf(earlier) < lastTimeOf(run);
  const isCancelled = wasUnreported
    ? run.state === "paused"
    : isWaiting(earlier) && earlier.attempts.length === run.attempts.length && !isWaiting(run);
  return isCancelled ? lastTimeOf(run) : null;
}

/** The facts that decide whether a cancelled run is made up. */
export interface CancelledRun {
  readonly crontab: string;
  readonly removed: JobInfo;
  readonly slot: number;
  readonly lines: readonly NamedLine[];
  /** The crontab's jobs, including the jobs of removed lines. */
  readonly jobs: readonly JobInfo[];
  /** The crontab's jobs just before this host loaded `lines`. */
  readonly jobsBeforeLoad: readonly JobInfo[];
}

const wasRemovedBefore = ({ paused }: JobInfo, slot: number): boolean =>
  paused?.why === REMOVED && paused.atMs < slot;

async function recordOf(client: Client, job: string, slot: number): Promise<Run | undefined> {
  const { runs } = await client.call("job.runs", { job, before: slot + 1, limit: RECENT_RUNS });
  return runs.find(run => isScheduled(run) && lastTimeOf(run) >= slot);
}

/** Returns whether the line of this job was absent from the crontab at the time of the run. */
function isNew(info: JobInfo, { slot, jobsBeforeLoad }: CancelledRun): boolean {
  if ((info.changedAtMs ?? 0) > slot && !info.lastRuns.some(isScheduled)) return true;
  // After a rollback, the job exists already, and the time lies within its automatic pause.
  const earlier = jobsBeforeLoad.find(({ job }) => job === info.job);
  return (
    earlier !== undefined && wasRemovedBefore(earlier, slot) && (earlier.nextRunAtMs ?? 0) > slot
  );
}

/** Returns the job that must make up the run, or the reason why no job may do so. */
export async function successorOf(
  client: Client,
  run: CancelledRun,
): Promise<{ readonly job: string } | { readonly reason: string }> {
  const { crontab, removed, slot, lines, jobs } = run;
  const program = programOf(removed.job, crontab);
  const hasSchedule = (schedule?: NamedLine["schedule"]): boolean =>
    schedule?.cron === removed.definition?.cron && schedule?.tz === removed.definition?.tz;
  const isVersion = (job: string, schedule?: NamedLine["schedule"]): boolean =>
    program !== null && programOf(job, crontab) === program && hasSchedule(schedule);
  const versions = lines.filter(({ job, schedule }) => isVersion(job, schedule));
  const successor = jobs.find(({ job }) => job === versions[0]?.job);
  if (successor === undefined || versions.length > 1)
    return { reason: "no line clearly replaces this line" };
  if (successor.paused !== undefined) return { reason: `${successor.job} is paused` };
  if (!isNew(successor, run)) return { reason: `${successor.job} may have had its own run` };
  // An edit can change the program and the schedule, so any removed line may be another version.
  const current = new Set(lines.map(({ job }) => job));
  for (const other of jobs) {
    const { job, definition, paused } = other;
    if (job === removed.job || current.has(job) || wasRemovedBefore(other, slot)) continue;
    const record = await recordOf(client, job, slot);
    if (record !== undefined && record.attempts.length > 0)
      return { reason: `${job} has started a run for this time` };
    const mayStart = paused === undefined && (record !== undefined || hasSchedule(definition));
    if (mayStart || isVersion(job, definition))
      return { reason: `${job} may be another version of this line` };
  }
  return { job: successor.job };
}

/**
 * Makes the time `slot` due for `job`, unless the job has a run for this or a later time. A claim
 * that ends as unused leaves the run waiting for a worker, so the run has its scheduled time and
 * obeys the job's settings. Returns whether the run is now due.
 */
export async function makeDue(client: Client, job: string, slot: number): Promise<boolean> {
  const { runs } = await client.call("job.runs", { job, limit: RECENT_RUNS });
  const record = runs.find(run => isScheduled(run) && lastTimeOf(run) >= slot);
  // `successorOf` has checked that this pause was automatic.
  const retry = record?.state === "paused" && lastTimeOf(record) === slot;
  if (record !== undefined && !retry) return false;
  try {
    const claim = { job, slot, asJob: true, retry, ttlMs: CLAIM_TTL_MS };
    const { key = "", lease } = await client.call("slot.claim", claim);
    await client.call("slot.finish", { key, outcome: "unused" });
    await client.call("lease.revoke", { lease }).catch(() => null);
  } catch (error) {
    const isTaken = error instanceof HoldfastError && error.code.startsWith("SLOT_");
    if (isTaken) return false;
    throw error;
  }
  const made = await recordOf(client, job, slot);
  return made !== undefined && !["paused", "missed", "skipped"].includes(made.state);
}
