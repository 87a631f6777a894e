/**
 * Passes a due run from a removed line to the line that replaces it. A new command means a new job,
 * which has no runs from before its definition, so a time during a deployment would be lost.
 */
import { type Client, HoldfastError, type JobInfo } from "holdfast-client";
import type { NamedLine } from "./keep-names.js";
import { withoutHash } from "./names.js";

type Run = JobInfo["lastRuns"][number];

/** If the host dies while it holds the claim, the workers receive the run after this time. */
const CLAIM_TTL_MS = 15_000;

const lastTimeOf = ({ slot, lastSlot = slot }: Run): number => lastSlot;
const isWaiting = ({ state }: Run): boolean => state === "due" || state === "retrying";
/** A pause does not cancel a manual run, whose slot is never a whole second. */
const isScheduled = ({ slot }: Run): boolean => slot % 1_000 === 0;

/** Compares a job before and after its pause. Returns the time of the run that the pause cancelled. */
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

/** Returns the lines that may have replaced the job, which are those with the same schedule. */
export function successorsOf({ job, definition }: JobInfo, lines: readonly NamedLine[]): string[] {
  const names = lines
    .filter(({ schedule }) => schedule.cron === definition?.cron && schedule.tz === definition?.tz)
    .map(line => line.job);
  const similar = names.filter(name => withoutHash(name) === withoutHash(job));
  return similar.length > 0 ? similar : names;
}

/**
 * Makes the time `slot` due for `job`, unless the job has a run for this or a later time. A claim
 * that ends as unused leaves the run waiting for a worker, so the run has its scheduled time and
 * obeys the job's settings. Several hosts may do this at once. Returns whether the run is now due.
 */
export async function makeDue(client: Client, job: string, slot: number): Promise<boolean> {
  const recordOf = async (): Promise<Run | undefined> => {
    const { runs } = await client.call("job.runs", { job, limit: 3 });
    return runs.find(run => isScheduled(run) && lastTimeOf(run) >= slot);
  };
  const record = await recordOf();
  // After a rollback, the job exists already, and the time lies in its pause.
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
  const made = await recordOf();
  return made !== undefined && made.state !== "paused";
}
