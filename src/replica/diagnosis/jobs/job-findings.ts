/**
 * Findings about jobs without a definition. The cluster does not know their schedule, so it can
 * only compare the present with the job's past, and the findings say so.
 */
import { formatDuration, isSlotTime } from "holdfast-protocol";
import type { JobRun, SlotRun } from "../../../state/index.js";
import { runText } from "../../features/jobs/run-texts.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { noteText, onHost } from "./job-subject.js";

/** The number of runs needed to predict the next run. */
const FEWEST_RUNS = 4;
/** The number of runs that are always examined. Older runs are read only to confirm a silence. */
const RECENT_RUNS = 9;
const ALL_RUNS = 1_024;
/**
 * A silence may exceed the longest earlier silence by this fraction or by `MIN_LATE_MS`, whichever
 * is greater.
 */
const LATE_PART = 0.25;
const MIN_LATE_MS = 60_000;
/**
 * A run is reported when it has taken `LONG_FACTOR` times as long as the longest recent success,
 * and at least `MIN_LONG_MS`.
 */
const LONG_FACTOR = 3;
const MIN_LONG_MS = 300_000;
export const FEWEST_SUCCESSES = 3;

/** Returns the duration beyond which a run is unusual, given the durations of recent successes. */
export const longestUsualMs = (usual: readonly number[]): number =>
  Math.max(MIN_LONG_MS, LONG_FACTOR * Math.max(0, ...usual));

/** Reduces each run to its last attempt, and leaves out the runs that never started. */
export const lastAttempts = (runs: readonly JobRun[]): SlotRun[] =>
  runs.flatMap(({ slot, attempts }) => attempts.slice(-1).map(last => ({ ...last, slot })));

/** `latestRuns` returns up to `limit` runs of the job, newest first. */
export function jobFindings(
  moment: Moment,
  name: string,
  latestRuns: (limit: number) => readonly SlotRun[],
): Finding[] {
  const recent = latestRuns(RECENT_RUNS);
  const seemsLate = lateRun(moment, name, recent) !== null;
  return [
    failedRun(moment, name, recent),
    longRun(moment, name, recent),
    seemsLate ? lateRun(moment, name, latestRuns(ALL_RUNS)) : null,
  ].filter(one => one !== null);
}

function failedRun(moment: Moment, name: string, [last]: readonly SlotRun[]): Finding | null {
  if (last === undefined || last.state === "running" || last.state === "done") return null;
  const sinceMs = Math.max(0, moment.wallMs - (last.endedWallMs ?? moment.wallMs));
  const how = last.state === "failed" ? "failed" : "was abandoned";
  return {
    kind: "job",
    name,
    code: "run-failed",
    severity: "warning",
    ...stated(
      `The ${runText(last.slot)} ${how}${onHost(moment, last.owner)}.`,
      noteText(moment, last.note),
    ),
    sinceMs,
    waitingCount: 0,
    advice:
      "Fix the cause. Then wait for the next run, or retry this run with holdfast once --retry.",
    ...command(moment, "job", "show", name),
  };
}

function longRun(moment: Moment, name: string, runs: readonly SlotRun[]): Finding | null {
  const run = runs.findLast(({ state }) => state === "running");
  if (run === undefined) return null;
  const usual = runs.flatMap(({ state, heldMs }) => (state === "done" ? (heldMs ?? []) : []));
  const { heldMs: sinceMs = 0 } = run;
  if (usual.length < FEWEST_SUCCESSES || sinceMs < longestUsualMs(usual)) return null;
  return {
    kind: "job",
    name,
    code: "run-long",
    severity: "warning",
    ...stated(
      `The ${runText(run.slot)} has been in progress${onHost(moment, run.owner)} for ${formatDuration(sinceMs)}.`,
      `The last ${usual.length} successful runs took at most ${formatDuration(Math.max(...usual))}.`,
    ),
    sinceMs,
    waitingCount: 0,
    advice: "Check whether the process hangs, and stop it if it does.",
    ...command(moment, "who", name),
  };
}

/**
 * Returns when a run started. A slot can be hours earlier than that: the slot of a daily job is
 * midnight, whatever the time in its crontab line.
 */
const startMs = ({ slot, endedWallMs = slot, heldMs = 0 }: SlotRun): number =>
  Math.max(slot, endedWallMs - heldMs);

/**
 * Returns the longest interval between two runs, so that a regular break, such as a night or a
 * weekend, does not count as missed runs. Returns null if the runs allow no prediction.
 */
function longestGapMs(runs: readonly SlotRun[]): number | null {
  if (runs.length < FEWEST_RUNS || !runs.every(({ slot }) => isSlotTime(slot))) return null;
  return Math.max(...runs.slice(1).map((run, at) => (runs[at]?.slot ?? 0) - run.slot));
}

/** The finding stays a warning however long the silence lasts, so that its alert keeps firing. */
function lateRun(moment: Moment, name: string, runs: readonly SlotRun[]): Finding | null {
  const [last] = runs;
  const gapMs = longestGapMs(runs);
  if (moment.isQuiet || last === undefined || gapMs === null || last.state === "running")
    return null;
  const silentMs = moment.wallMs - startMs(last);
  const lateMs = silentMs - gapMs;
  if (lateMs < Math.max(MIN_LATE_MS, gapMs * LATE_PART)) return null;
  return {
    kind: "job",
    name,
    code: "run-late",
    severity: "warning",
    cause: `No run has started for ${formatDuration(silentMs)}. The last ${runs.length} runs were at most ${formatDuration(gapMs)} apart. That a run is late is a guess, because the cluster does not know this job's schedule.`,
    sinceMs: lateMs,
    waitingCount: Math.floor(silentMs / gapMs),
    advice:
      "Check that cron, or the service that starts the job, is running. If the job has been retired, use holdfast job forget.",
    ...command(moment, "job", "show", name),
  };
}
