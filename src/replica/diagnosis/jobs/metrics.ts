/** Collects the figures of jobs for /metrics. */
import { type Job, liveWorkers } from "../../../state/index.js";
import type { JobMetrics, MeasuredJob } from "../../coordinator/index.js";
import { MIN_DESCRIBED, type StatusCore } from "../../features/jobs/status.js";
import { timetableOf } from "../../features/jobs/timetable.js";
import { type Finding, needsPerson } from "../findings/finding.js";

/** The number of jobs that get their own series. The first jobs in name order are chosen. */
const MAX_MEASURED_JOBS = 500;
/** The number of findings that get their own series. The most urgent findings are chosen. */
const MAX_MEASURED_FINDINGS = 500;

/** `findings` are sorted by urgency, and their mutes have been applied. */
export function jobMetrics(core: StatusCore, findings: readonly Finding[]): JobMetrics {
  const { defined } = core.machine.state.jobs;
  const jobs: MeasuredJob[] = [];
  const slice = core.time.budget("jobStatus");
  defined.scan("", null, (_name, job) => {
    // A scrape cannot be continued. It omits the next runs for which no time is left, and later
    // scrapes get further, because the schedules that were evaluated are cached.
    const nextRunMs = slice.take() || jobs.length < MIN_DESCRIBED ? nextRunOf(core, job) : null;
    return jobs.push(measured(core, job, nextRunMs)) < MAX_MEASURED_JOBS;
  });
  // Several runs of a job can have the same finding, but a series must be unique.
  const unique = new Map<string, Finding>();
  for (const one of findings)
    if (one.kind === "job" && needsPerson(one) && unique.size < MAX_MEASURED_FINDINGS)
      unique.set(`${one.code} ${one.name}`, one);
  return { defined: defined.size, jobs, findings: [...unique.values()] };
}

const nextRunOf = ({ wall }: StatusCore, job: Job): number | null =>
  timetableOf(job.definition).next(Math.max(job.throughMs, wall.nowMs()));

function measured(
  { machine: { state } }: StatusCore,
  job: Job,
  nextRunMs: number | null,
): MeasuredJob {
  const { name, totals, isPaused } = job;
  return {
    name,
    totals,
    isPaused,
    workers: liveWorkers(state, job).length,
    requested: job.requests.length,
    lastSuccessMs: job.lastSuccessWallMs,
    nextRunMs,
    lastDurationMs: state.slots.latest(name, null)?.heldMs ?? null,
  };
}
