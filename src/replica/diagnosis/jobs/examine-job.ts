/** Collects the findings about one job. A job has at most one finding with each code. */
import { type Job, jobsShare, listJobRuns, type ReadonlyState } from "../../../state/index.js";
import { calendarOf } from "../../features/jobs/timetable.js";
import { type Finding, type Moment, needsPerson } from "../findings/finding.js";
import {
  disputeFinding,
  isStale,
  staleFinding,
  workersToCompare,
  zoneChangeFinding,
} from "./declaration-findings.js";
import { failingRun } from "./failing-run.js";
import { jobFindings, lastAttempts } from "./job-findings.js";
import {
  hasZoneChangedTwice,
  type Observation,
  setbacks,
  UNOBSERVED,
  zoneChanges,
} from "./job-observation.js";
import type { JobSubject } from "./job-subject.js";
import { lostHostFinding, lostHosts } from "./lost-hosts.js";
import { longRunFinding, skippedFinding } from "./overrun-findings.js";
import {
  forgottenPause,
  lacksWorker,
  notDue,
  notStarted,
  noWorker,
  unscheduled,
} from "./schedule-findings.js";
import { undoneFindings } from "./undone-findings.js";
import { undoneRuns } from "./undone-runs.js";
import { zoneRulesFinding } from "./zone-finding.js";

/** The number of records that a survey reads, and that a question about one job reads. */
const SURVEYED_RUNS = 20;
const EXPLAINED_RUNS = 1_024;

export interface Examined {
  readonly findings: readonly Finding[];
  /** Null for a job without a definition. */
  readonly seen: Observation | null;
}

/** `isThorough` adds the failed and missed times from which the job has recovered. */
export function examineJob(
  state: ReadonlyState,
  moment: Moment,
  name: string,
  before: Observation = UNOBSERVED,
  isThorough = false,
): Examined {
  const job = state.jobs.get(name);
  const runs: JobSubject["runs"] = (limit, before) => {
    const calendar = calendarOf(job, moment.wallMs);
    return listJobRuns(state, name, { limit, before, calendar }, moment.nowMs).runs;
  };
  if (job === undefined)
    return { findings: jobFindings(moment, name, limit => lastAttempts(runs(limit))), seen: null };
  const subject = { moment, job, runs };
  const workers = workersToCompare(state, job);
  const past = isThorough ? allPastFindings(subject, before) : pastFindings(subject, before);
  const lost = lostHosts(state, job);
  const seen: Observation = {
    workerlessSinceMs: lacksWorker(state, job) ? (before.workerlessSinceMs ?? moment.nowMs) : null,
    staleSinceMs: isStale(job, workers) ? (before.staleSinceMs ?? moment.nowMs) : null,
    hostLostSinceMs: lost.length > 0 ? (before.hostLostSinceMs ?? moment.nowMs) : null,
    soundAt: past.length === 0 && !job.isPaused ? setbacks(job) : null,
    hadMissed: past.some(({ code }) => code === "run-missed"),
    hadFailed: past.some(({ code }) => code === "run-failed"),
    ...zoneChanges(job, before),
  };
  const lastedMs = (sinceMs: number | null): number => moment.nowMs - (sinceMs ?? moment.nowMs);
  const candidates = job.isPaused
    ? [longRunFinding(subject), forgottenPause(subject), ...past]
    : [
        longRunFinding(subject),
        notDue(subject, obstaclesOf(state, job)) ?? notStarted(subject),
        noWorker(subject, lastedMs(seen.workerlessSinceMs)),
        staleFinding(subject, workers, lastedMs(seen.staleSinceMs)),
        ...past.filter(needsPerson),
        failingRun(state, subject),
        ...past,
        unscheduled(subject),
        lostHostFinding(subject, lost, lastedMs(seen.hostLostSinceMs)),
        disputeFinding(subject, workers),
        zoneChangeFinding(state, subject, hasZoneChangedTwice(seen)),
        zoneRulesFinding(moment, job),
      ];
  const findings: Finding[] = [];
  for (const one of candidates)
    if (one !== null && !findings.some(({ code }) => code === one.code)) findings.push(one);
  return { findings, seen };
}

function obstaclesOf(state: ReadonlyState, { name }: Job) {
  const { usedBytes, maxBytes } = jobsShare(state);
  return { floor: state.slots.job(name)?.floor ?? 0, isOverShare: usedBytes > maxBytes };
}

/** Returns the findings that follow from the job's records. A healthy job costs no read. */
function pastFindings(subject: JobSubject, before: Observation): Finding[] {
  const { job } = subject;
  if (job.isPaused || before.soundAt === setbacks(job)) return [];
  const { failed, abandoned, missed, skipped } = job.totals;
  // The records from before the job had a definition are not counted in the totals.
  const isSpotless = failed + abandoned + missed + skipped === 0;
  if (isSpotless && subject.runs(1)[0]?.state === "done") return [];
  const runs = subject.runs(SURVEYED_RUNS);
  const skips = skippedFinding(subject, runs);
  const undone = undoneFindings(subject, undoneRuns(runs, before, subject.moment.wallMs), false);
  return skips === null ? undone : [...undone, skips];
}

/** A pause is how an operator acknowledges a failure, so a paused job gets only notices. */
function allPastFindings(subject: JobSubject, before: Observation): Finding[] {
  const runs = subject.runs(EXPLAINED_RUNS);
  const undone = undoneFindings(subject, undoneRuns(runs, before, subject.moment.wallMs), true);
  if (subject.job.isPaused) return undone.map(one => ({ ...one, severity: "notice" }));
  const skips = skippedFinding(subject, runs.slice(0, SURVEYED_RUNS));
  return skips === null ? undone : [...undone, skips];
}
