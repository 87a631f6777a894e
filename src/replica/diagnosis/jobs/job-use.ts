/** Describes the state of one job, with or without a definition. */
import { formatDuration, plural, type ResultOf } from "holdfast-protocol";
import {
  type Job,
  type JobRun,
  listJobRuns,
  liveWorkers,
  type ReadonlyState,
} from "../../../state/index.js";
import { runText, timeText } from "../../features/jobs/run-texts.js";
import { calendarOf, timetableOf } from "../../features/jobs/timetable.js";
import type { Moment } from "../findings/finding.js";
import { shownText } from "../findings/words.js";
import { onHost } from "./job-subject.js";

type Use = ResultOf<"diagnosis.explain">["uses"][number];

export function jobUse(state: ReadonlyState, moment: Moment, name: string): Use | null {
  const job = state.jobs.get(name);
  const calendar = calendarOf(job, moment.wallMs);
  const { runs } = listJobRuns(state, name, { limit: 3, calendar }, moment.nowMs);
  const [last] = runs;
  // A run in progress explains why the later runs are waiting or were skipped.
  const running = runs.slice(1).find(run => run.state === "running");
  const sentences = [
    ...[running, last].flatMap(run => (run === undefined ? [] : [stateText(moment, run, job)])),
    ...(job === undefined ? [] : [scheduleText(state, moment, job)]),
  ];
  return sentences.length === 0 ? null : { kind: "job", state: sentences.join(" ") };
}

const ENDINGS = { done: "succeeded", failed: "failed", abandoned: "was abandoned" } as const;

function stateText(moment: Moment, run: JobRun, job: Job | undefined): string {
  const { wallMs } = moment;
  const { state, lastSlot: slot } = run;
  const which = runText(slot, job);
  const { owner = "", heldMs = 0, endedWallMs = wallMs } = run.attempts.at(-1) ?? {};
  const host = onHost(moment, owner);
  switch (state) {
    case "running":
      return `The ${which} has been in progress${host} for ${formatDuration(heldMs)}.`;
    case "due":
      return run.attempts.length === 0
        ? `The ${which} is due and has not started.`
        : `The ${which} did not succeed${host} and is waiting for another attempt.`;
    case "retrying":
      return `The ${which} failed${host} and will be retried in ${formatDuration(Math.max(0, run.retryAtMs - wallMs))}.`;
    case "missed":
    case "skipped":
      return `The ${which} was ${state}.`;
    case "paused":
      return `The ${which} did not start, because the job was paused.`;
    default:
      return `The ${which} ${ENDINGS[state]}${host} ${formatDuration(wallMs - endedWallMs)} ago.`;
  }
}

function scheduleText(state: ReadonlyState, { bytes, wallMs }: Moment, job: Job): string {
  if (job.isPaused) {
    const by = job.pausedBy === "" ? "" : ` by ${shownText(bytes, job.pausedBy)}`;
    const why = job.pausedWhy === "" ? "" : `: "${shownText(bytes, job.pausedWhy)}"`;
    const { pausedUntilMs: untilMs, definition } = job;
    const end = untilMs === 0 ? "" : ` The pause ends at ${timeText(untilMs, definition.tz)}.`;
    return `The job was paused${by} ${formatDuration(Math.max(0, wallMs - job.pausedWallMs))} ago${why}.${end}`;
  }
  const nextMs = timetableOf(job.definition).next(Math.max(job.throughMs, wallMs));
  const next =
    nextMs === null ? "" : `The next run is scheduled for ${timeText(nextMs, job.definition.tz)}. `;
  return job.definition.isExternal
    ? `${next}Another scheduler starts the runs.`
    : `${next}The job has ${plural(liveWorkers(state, job).length, "worker")}.`;
}
