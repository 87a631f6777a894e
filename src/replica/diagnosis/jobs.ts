/** Examines and describes one job, with or without a definition. */
import { formatDuration, type ResultOf } from "holdfast-protocol";
import {
  type Job,
  type JobRun,
  jobsShare,
  listJobRuns,
  liveWorkers,
  type ReadonlyState,
} from "../../state/index.js";
import { calendarOf, timetableOf } from "../jobs/timetable.js";
import type { Finding, Moment } from "./finding.js";
import { jobFindings, lastAttempts } from "./job-findings.js";
import { isTime, timeText } from "./runs.js";
import { lacksWorker, scheduleFindings } from "./schedule-findings.js";
import { plural, shownText } from "./words.js";

type Use = ResultOf<"diagnosis.explain">["uses"][number];

/**
 * The cluster time since which each job has lacked a worker. The state does not record when a
 * worker left, so each survey continues the observations of the previous survey.
 */
export type Workerless = ReadonlyMap<string, number>;

/** Returns the job's entry for a new `Workerless` map, or null if the job needs no entry. */
export function workerlessSinceMs(
  state: ReadonlyState,
  { nowMs }: Moment,
  name: string,
  before: Workerless,
): number | null {
  const job = state.jobs.get(name);
  return job !== undefined && lacksWorker(state, job) ? (before.get(name) ?? nowMs) : null;
}

export function findingsOfJob(
  state: ReadonlyState,
  moment: Moment,
  name: string,
  workerless: Workerless,
): Finding[] {
  const job = state.jobs.get(name);
  const calendar = calendarOf(job, moment.wallMs);
  const runs = (limit: number, before?: number): JobRun[] =>
    listJobRuns(state, name, { limit, before, calendar }, moment.nowMs).runs;
  if (job === undefined) return jobFindings(moment, name, limit => lastAttempts(runs(limit)));
  const sinceMs = workerlessSinceMs(state, moment, name, workerless);
  const workerlessMs = sinceMs === null ? null : moment.nowMs - sinceMs;
  const floor = state.slots.job(name)?.floor ?? 0;
  const { usedBytes, maxBytes } = jobsShare(state);
  const isOverShare = usedBytes > maxBytes;
  return scheduleFindings(moment, { job, runs, floor, workerlessMs, isOverShare });
}

export function jobUse(state: ReadonlyState, moment: Moment, name: string): Use | null {
  const job = state.jobs.get(name);
  const calendar = calendarOf(job, moment.wallMs);
  const { runs } = listJobRuns(state, name, { limit: 3, calendar }, moment.nowMs);
  const [last] = runs;
  // A run in progress explains why the later runs are waiting or were skipped.
  const running = runs.slice(1).find(run => run.state === "running");
  const sentences = [
    ...[running, last].flatMap(run => (run === undefined ? [] : [runText(moment, run)])),
    ...(job === undefined ? [] : [scheduleText(state, moment, job)]),
  ];
  return sentences.length === 0 ? null : { kind: "job", state: sentences.join(" ") };
}

const ENDINGS = { done: "succeeded", failed: "failed", abandoned: "was abandoned" } as const;

function runText({ bytes, wallMs }: Moment, run: JobRun): string {
  const { state, lastSlot: slot } = run;
  const which = isTime(slot) ? `scheduled for ${timeText(slot)}` : `for slot ${slot}`;
  const { owner = "", heldMs = 0, endedWallMs = wallMs } = run.attempts.at(-1) ?? {};
  const host = owner === "" ? "" : ` on ${shownText(bytes, owner)}`;
  switch (state) {
    case "running":
      return `The run ${which} has been in progress${host} for ${formatDuration(heldMs)}.`;
    case "due":
      return run.attempts.length === 0
        ? `The run ${which} is due and has not started.`
        : `The run ${which} did not succeed${host} and is waiting for another attempt.`;
    case "retrying":
      return `The run ${which} failed${host} and will be retried in ${formatDuration(Math.max(0, run.retryAtMs - wallMs))}.`;
    case "missed":
    case "skipped":
      return `The run ${which} was ${state}.`;
    case "paused":
      return `The run ${which} did not start, because the job was paused.`;
    default:
      return `The last run, ${which}, ${ENDINGS[state]}${host} ${formatDuration(wallMs - endedWallMs)} ago.`;
  }
}

function scheduleText(state: ReadonlyState, { bytes, wallMs }: Moment, job: Job): string {
  if (job.isPaused) {
    const by = job.pausedBy === "" ? "" : ` by ${shownText(bytes, job.pausedBy)}`;
    const why = job.pausedWhy === "" ? "" : `: "${shownText(bytes, job.pausedWhy)}"`;
    return `The job was paused${by} ${formatDuration(Math.max(0, wallMs - job.pausedWallMs))} ago${why}.`;
  }
  const nextMs = timetableOf(job.definition).next(Math.max(job.throughMs, wallMs));
  const next = nextMs === null ? "" : `The next run is scheduled for ${timeText(nextMs)}. `;
  return job.definition.isExternal
    ? `${next}Another scheduler starts the runs.`
    : `${next}The job has ${plural(liveWorkers(state, job).length, "worker")}.`;
}
