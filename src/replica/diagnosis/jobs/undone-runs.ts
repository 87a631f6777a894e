/**
 * Finds the runs of a job whose work has not been done, and decides whether the job has recovered
 * from each of them.
 */
import { isManual, type JobRun } from "../../../state/index.js";
import type { Observation } from "./job-observation.js";

/** A run that starts later than this after its scheduled time was made up after an outage. */
const PUNCTUAL_MS = 60_000;
/**
 * Missed times that span this long are reported for at least this long after the outage. The late
 * run of a frequent job is always punctual, so no notifier would see the outage otherwise.
 */
const LONG_OUTAGE_MS = 300_000;

type Reported = Pick<Observation, "hadMissed" | "hadFailed">;

export interface UndoneRun {
  readonly run: JobRun;
  readonly state: "failed" | "abandoned" | "missed";
  /** The attempt that failed or was abandoned. */
  readonly attempt: JobRun["attempts"][number] | undefined;
  /** When the problem occurred. */
  readonly atMs: number;
  /** Whether the time has been requested, or is running again. */
  readonly isRepeating: boolean;
  /** Whether the job has shown since then that it works. */
  readonly hasRecovered: boolean;
  /** The state of a later run that has done the job's current work, or is about to do it. */
  readonly successor: "done" | "pending" | null;
}

/**
 * A job has recovered when a run succeeds that was scheduled after the problem was over. A manual
 * run does not count. The run that is made up after an outage settles earlier failures, but not the
 * missed times, which nobody has seen yet. A successful repeat settles all earlier times, except
 * those whose own repeat has failed. Any later success settles a failed manual run.
 *
 * `runs` are the job's latest records, newest first, and so is the result. The record of a time
 * that is running again does not say whether the time was missed or only paused, so `reported`
 * names the findings that the job had before.
 */
export function undoneRuns(
  runs: readonly JobRun[],
  reported: Reported,
  wallMs: number,
): UndoneRun[] {
  const found: UndoneRun[] = [];
  let lastSuccessSlot = -1;
  let successor: UndoneRun["successor"] = null;
  /** When the first of the later runs started, which is when an outage was over. */
  let resumedMs = Number.POSITIVE_INFINITY;
  let hasLaterRepeat = false;
  for (const run of runs) {
    const problem = problemOf(run, reported);
    if (problem !== null) {
      const atMs = problem.attempt?.endedWallMs ?? run.slot;
      const overMs = problem.state === "missed" ? resumedMs - PUNCTUAL_MS : atMs;
      const isNews =
        run.lastSlot - run.slot >= LONG_OUTAGE_MS && wallMs < resumedMs + LONG_OUTAGE_MS;
      const isRepaired = hasLaterRepeat && problem.attempt?.isRequested !== true;
      const hasRecovered = isManual(run.slot)
        ? successor === "done"
        : isRepaired || (lastSuccessSlot >= overMs && !isNews);
      found.push({ run, ...problem, atMs, hasRecovered, successor });
    } else if (run.state === "done") successor = "done";
    else if (run.state !== "skipped" && run.state !== "paused") successor ??= "pending";
    if (isManual(run.slot)) continue;
    const [first] = run.attempts;
    if (first?.endedWallMs !== undefined)
      resumedMs = Math.min(resumedMs, first.endedWallMs - (first.heldMs ?? 0));
    if (run.state !== "done") continue;
    lastSuccessSlot = Math.max(lastSuccessSlot, run.slot);
    hasLaterRepeat ||= run.attempts.some(({ isRequested }) => isRequested);
  }
  return found;
}

function problemOf(
  { state, attempts, requested = 0 }: JobRun,
  { hadMissed, hadFailed }: Reported,
): Pick<UndoneRun, "state" | "attempt" | "isRepeating"> | null {
  if (state === "failed" || state === "abandoned" || state === "missed")
    return { state, attempt: attempts.at(-1), isRepeating: requested > 0 };
  if (state === "done" || !attempts.some(({ isRequested }) => isRequested)) return null;
  // The problem lasts until the repeat has succeeded, so that its end is not reported early.
  const attempt = attempts.findLast(one => one.state !== "running");
  if (attempt !== undefined && (hadFailed || attempt.isRequested !== true))
    return {
      state: attempt.state === "failed" ? "failed" : "abandoned",
      attempt,
      isRepeating: true,
    };
  return hadMissed ? { state: "missed", attempt: undefined, isRepeating: true } : null;
}
