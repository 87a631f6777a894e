/** Reports a run that keeps failing although it has retries left, which can last for hours. */
import { formatDuration } from "holdfast-protocol";
import { lockFacts, type OpenRun, type ReadonlyState, runLock } from "../../../state/index.js";
import { runText } from "../../features/jobs/run-texts.js";
import type { Finding } from "../findings/finding.js";
import { type JobSubject, jobFinding, noteText, onHost, sentences, since } from "./job-subject.js";

const FEWEST_FAILURES = 3;
/** Retries are meant to outlast a short outage. Immediate failures span this time after 255 s. */
const FAILING_MS = 240_000;

export function failingRun(state: ReadonlyState, subject: JobSubject): Finding | null {
  for (const run of subject.job.open) {
    const finding = findingOf(state, subject, run);
    if (finding !== null) return finding;
  }
  return null;
}

function findingOf(state: ReadonlyState, subject: JobSubject, { slot }: OpenRun): Finding | null {
  const { moment, job } = subject;
  // The attempts of a requested time include old failures, which `undoneFindings` reports.
  if (job.repeat?.slot === slot) return null;
  const attempts = state.jobs.attempts.of(job.name, slot);
  const worked = attempts.findLastIndex(({ token }) => moment.failures?.hasProgressed(token));
  const series = attempts.slice(worked + 1);
  const [first, last] = [series[0], series.at(-1)];
  if (first === undefined || last === undefined || series.length < FEWEST_FAILURES) return null;
  const failingMs = last.endedWallMs - first.endedWallMs;
  if (failingMs < FAILING_MS) return null;
  const current = lockFacts(state, runLock(job.name, slot)).holder?.request;
  if (current !== undefined) {
    const { name, extra, grantedMs } = current;
    if (moment.failures?.isProgress(name, extra.progress, extra.progressMs - grantedMs))
      return null;
  }
  const how = last.outcome === "failed" ? "failed" : "was abandoned";
  return jobFinding(subject, {
    code: "run-failed",
    summary: `The ${runText(slot, job)} has failed ${series.length} times in ${formatDuration(failingMs)}, and is still being retried.`,
    details: sentences(
      `Attempt ${attempts.length} ${how}${onHost(moment, last.owner)}.`,
      noteText(moment, last.note),
    ),
    ...since(subject, first.endedWallMs),
    advice: "Fix the cause. The run is retried automatically, so do not start another run.",
  });
}
