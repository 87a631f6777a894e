/** Reports runs that last too long, and the scheduled times that are skipped because of them. */
import { formatDuration, plural } from "holdfast-protocol";
import { isManual, type JobRun } from "../../../state/index.js";
import { runText } from "../../features/jobs/run-texts.js";
import { timetableOf } from "../../features/jobs/timetable.js";
import { type Finding, quotedCommand } from "../findings/finding.js";
import { FEWEST_SUCCESSES, lastAttempts, longestUsualMs } from "./job-findings.js";
import { type JobSubject, jobFinding, jobTime, noteText, onHost, since } from "./job-subject.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** A worker that obeys `maxRun` needs a moment to record the failure. */
const STOPPING_MS = 2_000;
/** These records cover a day of an hourly job, which may have one slow run each day. */
const COMPARED_RUNS = 32;
/** The share of skipped runs is taken from this many records, and needs `FEWEST_SKIPS`. */
const COUNTED_RUNS = 12;
const FEWEST_SKIPS = 3;

interface Norm {
  readonly limitMs: number;
  readonly details: string;
  readonly severity?: "notice";
}

export function longRunFinding(subject: JobSubject): Finding | null {
  const { moment, job, runs } = subject;
  const open = job.open.find(({ claimedBy }) => claimedBy !== "nobody");
  if (open === undefined) return null;
  const [run] = lastAttempts(runs(1, open.slot + 1));
  if (run?.state !== "running" || run.stopping !== undefined) return null;
  const { slot, heldMs = 0 } = run;
  // Most runs are below every norm, and need no look at the history.
  if (heldMs < (job.definition.maxRunMs || longestUsualMs([]))) return null;
  const earlier = lastAttempts(runs(COMPARED_RUNS, open.slot));
  const usual = earlier.flatMap(one => (one.state === "done" ? (one.heldMs ?? []) : []));
  const norm = normsOf(subject, slot, usual).find(({ limitMs }) => heldMs >= limitMs);
  if (norm === undefined) return null;
  // Without a time, the command would also stop the job's other runs.
  const stop = quotedCommand(moment, "job", "stop", job.name, "--at", jobTime(subject, slot));
  return jobFinding(subject, {
    code: "run-long",
    severity: norm.severity ?? "warning",
    summary: `The ${runText(slot, job)} has been in progress${onHost(moment, run.owner)} for ${formatDuration(heldMs)}.`,
    details: norm.details,
    sinceMs: heldMs,
    times: [{ slot, state: "running" }],
    advice: `Check whether the run hangs, and stop it with ${stop} if it does. If runs can take this long, give the job a max-run that allows it.`,
  });
}

/** Returns the durations beyond which a run is reported, the most severe first. */
function normsOf({ job }: JobSubject, slot: number, usual: readonly number[]): Norm[] {
  const { maxRunMs, overlap } = job.definition;
  if (maxRunMs > 0) {
    const details = `The worker should have stopped the run after ${formatDuration(maxRunMs)}.`;
    return [{ limitMs: maxRunMs + STOPPING_MS, details }];
  }
  const usualMs = longestUsualMs(usual);
  if (usual.length >= FEWEST_SUCCESSES) {
    const details = `The last ${usual.length} successful runs took at most ${formatDuration(Math.max(...usual))}.`;
    return [{ limitMs: usualMs, details }];
  }
  const timetable = timetableOf(job.definition);
  const fromMs = isManual(slot) ? (timetable.next(slot) ?? slot) : slot;
  const intervalMs = (timetable.next(fromMs) ?? Number.POSITIVE_INFINITY) - fromMs;
  const unknown = "The job has too few successful runs to compare with";
  return [
    {
      // A job whose runs may overlap is expected to outlast its interval.
      limitMs: Math.max(usualMs, intervalMs, overlap === "allow" ? DAY_MS : 0),
      details: `${unknown}, and the run has outlasted the interval of the schedule.`,
    },
    { limitMs: Math.max(usualMs, HOUR_MS), details: `${unknown}.`, severity: "notice" },
  ];
}

const OVERLAP = "An earlier run was still in progress.";
const OTHER_REMEDY = {
  skip: ", or set overlap to allow or wait",
  wait: ", or set overlap to allow if they can safely run at the same time",
  allow: "",
} as const;

/** `runs` are the job's latest records, newest first. A single skipped time is normal. */
export function skippedFinding(subject: JobSubject, runs: readonly JobRun[]): Finding | null {
  const scheduled = runs.filter(({ slot }) => !isManual(slot));
  const isSkipped = ({ state }: JobRun): boolean => state === "skipped";
  const found = (skips: readonly JobRun[], summary: string, details: string): Finding =>
    jobFinding(subject, {
      code: "run-skipped",
      summary,
      details,
      ...since(subject, skips.at(-1)?.slot ?? 0),
      times: skips.map(({ slot, lastSlot }) => ({
        ...(lastSlot === slot ? { slot } : { slot, lastSlot }),
        state: "skipped",
      })),
      advice: `Check whether a run hangs. If runs normally take this long, schedule them less often${OTHER_REMEDY[subject.job.definition.overlap]}.`,
    });
  // Consecutive skipped times share one record.
  const series = scheduled.find(
    run => run.state === "done" || (isSkipped(run) && run.lastSlot > run.slot),
  );
  if (series !== undefined && isSkipped(series))
    return found(
      [series],
      `The runs scheduled from ${jobTime(subject, series.slot)} to ${jobTime(subject, series.lastSlot)} were skipped.`,
      noteText(subject.moment, series.note) || OVERLAP,
    );
  // A change of the definition may have been the remedy, so earlier runs do not count.
  const counted = scheduled
    .filter(({ slot, state }) => slot > subject.job.changedWallMs && state !== "paused")
    .slice(0, COUNTED_RUNS);
  const skips = counted.filter(run => isSkipped(run) && run.note === "");
  if (skips.length < FEWEST_SKIPS || 4 * skips.length <= counted.length) return null;
  const started = counted.filter(({ attempts }) => attempts.length > 0).length;
  return found(
    skips,
    "More than a quarter of the recent runs were skipped.",
    `Of the last ${plural(started, "run")} that started, ${skips.length} lasted beyond the next scheduled time.`,
  );
}
