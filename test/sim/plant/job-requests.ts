/** Bugs in repeating past times, stopping runs and pausing jobs for a while. */
import type { Bug } from "./bug.js";

const CALM = {
  workloads: ["job", "job", "jobOperator"],
  workMs: 12_000,
  calm: true,
  operator: false,
} as const;
const STATE = "dist/state/job";

export const JOB_REQUEST_BUGS: readonly Bug[] = [
  {
    name: "a request repeats a time that is done",
    file: `${STATE}/standing.js`,
    find: 'closed?.outcome === "done"',
    replace: "false",
    withinSeeds: 10,
    why: "successful work is done twice",
    by: /has finished \(done\)/,
    overrides: CALM,
  },
  {
    name: "a repeated time stays in its range of missed times",
    file: `${STATE}/repeat.js`,
    find: "splitGap(state, found, repeat);",
    replace: "",
    withinSeeds: 10,
    why: "a time is recorded both with its outcome and as missed or skipped",
    by: /several records/,
    overrides: CALM,
  },
  {
    name: "requested times run in the order of their requests",
    file: `${STATE}/requests.js`,
    find: ".sort((a, b) => a.slot - b.slot)",
    replace: "",
    withinSeeds: 15,
    why: "a later time runs before an earlier time whose result it may need",
    by: /is older/,
    overrides: CALM,
  },
  {
    name: "a requested time goes ahead of a scheduled run that waits for its retry",
    file: `${STATE}/claim-requested.js`,
    find: " || job.open.some(isWaiting)",
    replace: "",
    withinSeeds: 10,
    why: "a backfill delays the current work",
    by: /is waiting/,
    overrides: CALM,
  },
  {
    name: "a stopped run is taken over if its worker reports no outcome",
    file: "dist/state/slot/close.js",
    find: 'ended.outcome !== "done"',
    replace: 'ended.outcome === "failed"',
    withinSeeds: 10,
    why: "the run that an operator has stopped starts again on another host",
    by: /has finished \(stopped\)/,
    // Few stops meet a run that its worker then releases, so this needs many operators.
    overrides: { ...CALM, workloads: ["job", "job", ...Array(6).fill("jobOperator")] },
  },
  {
    name: "a request that is cancelled during an attempt keeps its retries",
    file: `${STATE}/repeat.js`,
    find: "isCancelled: true",
    replace: "isCancelled: false",
    withinSeeds: 15,
    why: "work that an operator has cancelled starts again",
    by: /has finished \((failed|abandoned)\)|of a paused job|too late|overtaken/,
    overrides: CALM,
  },
  {
    name: "a timed pause ends with the next report of the leader",
    file: `${STATE}/periods.js`,
    find: " && job.pausedUntilMs <= nowMs",
    replace: "",
    withinSeeds: 10,
    why: "runs start while the job should be paused",
    by: /resumed before/,
    overrides: CALM,
  },
];
