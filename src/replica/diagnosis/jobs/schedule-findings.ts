/**
 * Reports a job with a definition whose runs do not start when they should, or start outside it.
 */
import { formatDuration, isSlotTime, REMOVED_LINE } from "holdfast-protocol";
import { type Job, liveWorkers, type ReadonlyState } from "../../../state/index.js";
import { runText } from "../../features/jobs/run-texts.js";
import { outsideClaim } from "../../features/jobs/status.js";
import { timetableOf } from "../../features/jobs/timetable.js";
import { command, type Finding } from "../findings/finding.js";
import { shownText } from "../findings/words.js";
import { CHECK_SCHEDULER, type JobSubject, jobFinding, jobTime, since } from "./job-subject.js";

/** A job may lack workers for this long, for example during a deployment. */
const NO_WORKER_MS = 120_000;
/** Another scheduler may start a run this long after its scheduled time. */
const NOT_STARTED_MS = 300_000;
/** A claim outside the schedule is reported for at least this long. */
const OUTSIDE_CLAIM_MS = 3_600_000;
/** Differences between the members' clocks up to this size are not worth a finding. */
const MAX_AHEAD_MS = 60_000;
/** A pause without an end may have been forgotten after these times. */
const PAUSE_NOTICE_MS = 86_400_000;
const PAUSE_WARNING_MS = 14 * 86_400_000;

const isClaimed = ({ open }: Job): boolean => open.some(({ claimedBy }) => claimedBy !== "nobody");

/** A worker that claims with a TTL instead of a lease is visible only while it holds a claim. */
export const lacksWorker = (state: ReadonlyState, job: Job): boolean =>
  !job.definition.isExternal &&
  !job.isPaused &&
  !isClaimed(job) &&
  liveWorkers(state, job).length === 0;

export interface Obstacles {
  /** No time below this slot becomes due. */
  readonly floor: number;
  /** Whether jobs reserve more than their share of the state, so that new definitions fail. */
  readonly isOverShare: boolean;
}

const startAfresh = (isOverShare: boolean): string =>
  isOverShare
    ? "Do not forget this job yet, because jobs exceed their share of the state, and declaring it again would fail with STATE_FULL. To start it afresh, first give every member a larger heap or forget retired jobs."
    : "To start the job afresh, run holdfast job forget with --force. The workers then declare the job again, without its records or pause.";

const anyTime = (subject: JobSubject, slot: number): string =>
  isSlotTime(slot) ? jobTime(subject, slot) : `the scheduled time ${slot}`;

/** Reports why no run becomes due. */
export function notDue(subject: JobSubject, { floor, isOverShare }: Obstacles): Finding | null {
  const { moment, job } = subject;
  const blocked = (untilMs: number, details: string, advice: string): Finding =>
    jobFinding(subject, {
      code: "run-missed",
      summary: `No run becomes due before ${anyTime(subject, untilMs)}.`,
      details,
      advice: `${advice} ${startAfresh(isOverShare)}`,
    });
  if (job.postponedWallMs > moment.wallMs)
    return blocked(
      job.postponedWallMs,
      "A command for this job crashed the members and was skipped.",
      "Upgrade Holdfast before then.",
    );
  if (floor > moment.wallMs + MAX_AHEAD_MS && floor > job.throughMs)
    return blocked(
      floor,
      "Clients have claimed so many runs in the future that all earlier runs count as finished.",
      "First correct the clocks of the hosts that claim this job's runs.",
    );
  if (job.throughMs > moment.wallMs + MAX_AHEAD_MS)
    return blocked(
      job.throughMs,
      "The job's times are already recorded up to then. Either a leader's clock was ahead, or this node's clock is behind.",
      "First make sure that the clocks of all nodes are right.",
    );
  if (timetableOf(job.definition).next(moment.wallMs) !== null) return null;
  return jobFinding(subject, {
    code: "schedule-unknown",
    summary: `This node cannot evaluate the job's schedule in the time zone ${shownText(moment.bytes, job.definition.tz)}.`,
    details: "No run becomes due while this node is the leader.",
    advice: "Upgrade Node.js and Holdfast on this node, or declare the job with another time zone.",
  });
}

/** `workerlessMs` is how long this node has seen the job without a worker. */
export function noWorker(subject: JobSubject, workerlessMs: number): Finding | null {
  const { moment, job } = subject;
  if (workerlessMs < NO_WORKER_MS || moment.isQuiet) return null;
  const [due] = job.open;
  return jobFinding(subject, {
    code: "no-worker",
    summary: `The job has had no worker for at least ${formatDuration(workerlessMs)}.`,
    details: due === undefined ? "" : `The ${runText(due.slot, job)} is waiting.`,
    sinceMs: workerlessMs,
    waitingCount: job.open.length,
    advice: "Start a worker. If the job has been retired, use holdfast job forget.",
  });
}

export function notStarted(subject: JobSubject): Finding | null {
  const { moment, job } = subject;
  const [due] = job.open;
  if (!job.definition.isExternal || due === undefined || isClaimed(job)) return null;
  const { sinceMs } = since(subject, due.slot);
  if (sinceMs < NOT_STARTED_MS || moment.isQuiet) return null;
  return jobFinding(subject, {
    code: "run-missed",
    summary: `The ${runText(due.slot, job)} has not started.`,
    details: `It has been due for ${formatDuration(sinceMs)}, and no host has started it.`,
    sinceMs,
    waitingCount: 1,
    advice: CHECK_SCHEDULER,
  });
}

/** The job has recovered when two scheduled times have passed without another such claim. */
export function unscheduled(subject: JobSubject): Finding | null {
  const { moment, job } = subject;
  const claim = outsideClaim(job);
  if (claim === undefined) return null;
  const { slot, owner, atMs } = claim;
  const timetable = timetableOf(job.definition);
  const secondMs = timetable.next(timetable.next(atMs) ?? atMs) ?? atMs;
  if (moment.wallMs > Math.max(secondMs, atMs) + OUTSIDE_CLAIM_MS) return null;
  const who = owner === undefined ? "A client" : shownText(moment.bytes, owner);
  return jobFinding(subject, {
    code: "run-unscheduled",
    summary: `${who} claimed a run for ${anyTime(subject, slot)}, which is not in the job's schedule.`,
    details: "That claim does not exclude the scheduled run, so the work may be done twice.",
    ...since(subject, atMs),
    advice: "Stop the old timer on that host, or give it the same schedule as the job.",
  });
}

export function forgottenPause(subject: JobSubject): Finding | null {
  const { moment, job } = subject;
  const { sinceMs } = since(subject, job.pausedWallMs);
  const isIntended = job.pausedUntilMs > 0 || job.pausedWhy === REMOVED_LINE;
  if (!job.isPaused || isIntended || sinceMs < PAUSE_NOTICE_MS) return null;
  const by = job.pausedBy === "" ? "" : ` by ${shownText(moment.bytes, job.pausedBy)}`;
  const why = job.pausedWhy === "" ? "" : `: "${shownText(moment.bytes, job.pausedWhy)}"`;
  return jobFinding(subject, {
    code: "job-paused",
    severity: sinceMs < PAUSE_WARNING_MS ? "notice" : "warning",
    summary: `The job has been paused for ${formatDuration(sinceMs)}.`,
    details: `It was paused${by} at ${jobTime(subject, job.pausedWallMs)}${why}.`,
    sinceMs,
    advice:
      "Resume the job, or give the pause an end with holdfast job pause --for. If the job has been retired, use holdfast job forget.",
    ...command(moment, "job", "resume", job.name),
  });
}
