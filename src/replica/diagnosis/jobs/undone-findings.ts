/**
 * Reports failed and missed runs. They are a warning until the job has recovered, and then a
 * notice until they are repeated or a week old.
 */

import { plural } from "holdfast-protocol";
import { isManual } from "../../../state/index.js";
import { runText } from "../../features/jobs/run-texts.js";
import type { Finding } from "../findings/finding.js";
import {
  type JobSubject,
  jobFinding,
  jobTime,
  noteText,
  onHost,
  sentences,
  since,
} from "./job-subject.js";
import { REQUESTED, undoneAdvice } from "./undone-advice.js";
import type { UndoneRun } from "./undone-runs.js";

const WEEK_MS = 7 * 86_400_000;
const MAX_TIMES = 20;

/** With `withRecovered`, the result includes the runs from which the job has recovered. */
export function undoneFindings(
  subject: JobSubject,
  undone: readonly UndoneRun[],
  withRecovered: boolean,
): Finding[] {
  const isRecent = ({ run, atMs }: UndoneRun): boolean =>
    !isManual(run.slot) && subject.moment.wallMs - Math.max(atMs, run.lastSlot) < WEEK_MS;
  const shown = undone.filter(one => !one.hasRecovered || (withRecovered && isRecent(one)));
  return (["run-missed", "run-failed"] as const).flatMap(code => {
    const own = shown.filter(({ state }) => (state === "missed") === (code === "run-missed"));
    const open = own.filter(isOpen);
    const [lead] = [...open.filter(({ run }) => !isManual(run.slot)), ...open, ...own];
    if (lead === undefined) return [];
    return jobFinding(subject, {
      code,
      severity: open.length > 0 ? "warning" : "notice",
      summary: summaryOf(subject, lead),
      details: detailsOf(subject, lead, own),
      ...since(subject, (open.at(-1) ?? lead).atMs),
      ...(subject.job.definition.isExternal ? {} : timesOf(own)),
      ...((open.length > 0 ? open : own).every(one => one.isRepeating)
        ? { advice: REQUESTED }
        : undoneAdvice(subject, lead, undone)),
    });
  });
}

const isStopped = ({ attempt }: UndoneRun): boolean => attempt?.isStopped === true;

/** The operator who stopped a run does not need to be told. */
const isOpen = (one: UndoneRun): boolean => !one.hasRecovered && !isStopped(one);

const timesOf = (undone: readonly UndoneRun[]): Pick<Finding, "times"> => ({
  times: undone
    .slice(0, MAX_TIMES)
    .map(({ run: { slot, lastSlot }, state }) =>
      lastSlot === slot ? { slot, state } : { slot, lastSlot, state },
    ),
});

function summaryOf(subject: JobSubject, { run, state, attempt }: UndoneRun): string {
  if (run.lastSlot > run.slot)
    return `The runs scheduled from ${jobTime(subject, run.slot)} to ${jobTime(subject, run.lastSlot)} were missed.`;
  const ending = attempt?.isStopped ? "was stopped" : state === "failed" ? state : `was ${state}`;
  return `The ${runText(run.slot, subject.job)} ${ending}${onHost(subject.moment, attempt?.owner)}.`;
}

function detailsOf(subject: JobSubject, lead: UndoneRun, own: readonly UndoneRun[]): string {
  const others = own.filter(one => one !== lead);
  const oldest = others.at(-1);
  const from = oldest === undefined ? "" : jobTime(subject, oldest.run.slot);
  const further =
    lead.state === "missed"
      ? `Further runs were missed, starting at ${from}.`
      : `At least ${plural(others.length, "other run")} did not succeed either, starting at ${from}.`;
  return sentences(
    noteText(subject.moment, lead.attempt?.note ?? lead.run.note),
    oldest === undefined ? "" : further,
    lead.successor === "done"
      ? "A later run has succeeded, but this work has not been repeated."
      : "",
  );
}
