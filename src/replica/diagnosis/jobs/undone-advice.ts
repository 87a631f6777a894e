/**
 * Chooses the advice for failed and missed runs. Most commands ignore their scheduled time, so each
 * repeat does today's work. The advice therefore repeats only the job's latest time, and only if no
 * other run does that work.
 */
import { REMOVED_LINE, REMOVED_LINE_ADVICE } from "holdfast-protocol";
import { isManual, type Job, RESTORED, scheduledSinceMs } from "../../../state/index.js";
import { timetableOf } from "../../features/jobs/timetable.js";
import { command, type Finding, quotedCommand } from "../findings/finding.js";
import { CHECK_SCHEDULER, type JobSubject, jobTime } from "./job-subject.js";
import type { UndoneRun } from "./undone-runs.js";

type Advice = Pick<Finding, "advice" | "command">;

/** With a shorter interval, the next run starts before an operator could request a repeat. */
const FREQUENT_MS = 300_000;

export const REQUESTED =
  "A repeat has been requested. Wait for its outcome, and check that a worker is running if it does not start.";

const isDoubtful = ({ doubtfulSlots }: Job, { run }: UndoneRun): boolean =>
  run.note === RESTORED || [run.slot, run.lastSlot].every(one => doubtfulSlots.includes(one));

function isFrequent({ definition, isPaused }: Job, slot: number): boolean {
  const nextMs = isPaused ? null : timetableOf(definition).next(slot);
  return nextMs !== null && nextMs - slot < FREQUENT_MS;
}

/** `lead` is the run that the finding names, and `undone` lists all such runs, newest first. */
export function undoneAdvice(
  subject: JobSubject,
  lead: UndoneRun,
  undone: readonly UndoneRun[],
): Advice {
  const { moment, job } = subject;
  const { isExternal } = job.definition;
  const isMissed = lead.state === "missed";
  if (job.isPaused && job.pausedWhy === REMOVED_LINE)
    return { advice: REMOVED_LINE_ADVICE, command: "holdfast job list" };
  if (isMissed && isExternal) return { advice: CHECK_SCHEDULER };

  // Both findings of a job name the same time, so following both requests only one run.
  const isScheduled = !isManual(lead.run.slot);
  const latest = (isScheduled ? undone.find(({ run }) => !isManual(run.slot)) : lead) ?? lead;
  const { slot, lastSlot } = latest.run;
  const time = jobTime(subject, lastSlot);
  const repeat = ["job", "run", job.name, ...(isScheduled ? ["--at", time] : [])];
  const retry = `the options --at ${time} --retry of holdfast once`;
  const restored = "These runs may have taken place after the backup was made.";
  if (latest.successor === "done") {
    const advice = "Repeat earlier times only if the job bases its work on the scheduled time.";
    return { advice: isDoubtful(job, lead) ? `${restored} ${advice}` : advice };
  }
  if (isDoubtful(job, latest))
    return {
      advice: `${restored} If the latest run has not, repeat it with ${isExternal ? retry : quotedCommand(moment, ...repeat)}.`,
    };
  if (isExternal)
    return {
      advice: `Fix the cause. Then wait for the next run, or repeat this run with ${retry}.`,
    };
  if (latest.isRepeating) return { advice: REQUESTED };

  const isStopped = latest.attempt?.isStopped === true;
  if (latest.successor === "pending" || (isScheduled && isFrequent(job, lastSlot))) {
    if (isMissed)
      return { advice: "Check that a worker is running, and that the next run succeeds." };
    return {
      advice: isStopped
        ? "Wait for the next run."
        : "Fix the cause, and check that the next run succeeds.",
      ...command(moment, "job", "logs", job.name, "--failed"),
    };
  }
  // The times inside a gap are known only for the current schedule.
  if (lastSlot > slot && lastSlot <= scheduledSinceMs(job))
    return {
      advice:
        "The schedule has changed since, so these times cannot be repeated. Check that a worker is running, and start a run with holdfast job run if the work is still needed.",
    };
  const first =
    latest.state === "missed" ? "Check that a worker is running. Then" : "Fix the cause. Then";
  const what = isScheduled ? "repeat the latest run" : "start another run";
  return {
    advice: `${isStopped ? "If the work is still needed," : first} ${what}.`,
    ...command(moment, ...repeat),
  };
}
