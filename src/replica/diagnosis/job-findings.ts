/**
 * Findings about scheduled runs. The cluster is not given a job's schedule, so it infers the
 * schedule from the intervals between recent runs.
 */
import { formatDuration } from "holdfast-protocol";
import type { SlotRun } from "../../state/index.js";
import { command, type Finding, type Moment } from "./finding.js";
import { isTime, timeText } from "./runs.js";
import { plural, shownText } from "./words.js";

/** The number of runs needed to predict the next run. */
const FEWEST_RUNS = 4;
/** The number of recent runs that are examined. */
export const RUNS_LOOKED_AT = 9;
/**
 * A run may start late by this fraction of the usual interval or by `MIN_LATE_MS`, whichever is
 * greater.
 */
const LATE_PART = 0.25;
const MIN_LATE_MS = 60_000;
/** After this many missed runs, the job has probably been retired. */
const GIVEN_UP = 10;

/** `runs` is sorted newest first. */
export function jobFindings(moment: Moment, name: string, runs: readonly SlotRun[]): Finding[] {
  const found = [failedRun(moment, name, runs), lateRun(moment, name, runs)];
  return found.filter(one => one !== null);
}

function failedRun(moment: Moment, name: string, [last]: readonly SlotRun[]): Finding | null {
  if (last === undefined || last.state === "running" || last.state === "done") return null;
  const sinceMs = Math.max(0, moment.wallMs - (last.endedWallMs ?? moment.wallMs));
  const host = last.owner === "" ? "" : ` on ${shownText(moment.bytes, last.owner)}`;
  const note = last.note === "" ? "" : `: ${shownText(moment.bytes, last.note)}`;
  const run = isTime(last.slot)
    ? `The last run, scheduled for ${timeText(last.slot)},`
    : "The last run";
  const how = last.state === "failed" ? "failed" : "was abandoned";
  return {
    kind: "job",
    name,
    code: "run-failed",
    severity: "warning",
    cause: `${run} ${how}${host}${note}.`,
    sinceMs,
    waitingCount: 0,
    advice:
      "Fix the cause. Then wait for the next run, or retry this run with holdfast once --retry.",
    ...command(moment, "runs", name),
  };
}

/**
 * Returns the longest interval between recent runs. Using the longest interval keeps a regular
 * break, such as a weekend, from counting as missed runs.
 */
export function usualGapMs(runs: readonly SlotRun[]): number | null {
  if (runs.length < FEWEST_RUNS || !runs.every(({ slot }) => isTime(slot))) return null;
  const gaps = runs.slice(1).map((run, at) => (runs[at]?.slot ?? 0) - run.slot);
  return Math.max(...gaps);
}

function lateRun(moment: Moment, name: string, runs: readonly SlotRun[]): Finding | null {
  const [last] = runs;
  const gapMs = usualGapMs(runs);
  if (moment.isQuiet || last === undefined || gapMs === null || last.state === "running")
    return null;
  const dueMs = last.slot + gapMs;
  const lateMs = moment.wallMs - dueMs;
  if (lateMs < Math.max(MIN_LATE_MS, gapMs * LATE_PART)) return null;
  const missed = Math.floor(lateMs / gapMs);
  const times =
    missed > 0
      ? `, and ${plural(missed, "later run")} ${missed === 1 ? "was" : "were"} also missed`
      : "";
  return {
    kind: "job",
    name,
    code: "run-late",
    severity: missed >= GIVEN_UP ? "notice" : "warning",
    cause: `The run that was due at ${timeText(dueMs)}, ${formatDuration(lateMs)} ago, has not started${times}.`,
    sinceMs: lateMs,
    waitingCount: missed + 1,
    advice:
      "Check that cron, or the service that starts the job, is running. If the job has been retired, use holdfast runs --forget.",
    ...command(moment, "runs", name),
  };
}
