/** The controls for the runs that a finding about a job reports. */

import type { Offer } from "../actions/action.js";
import type { Finding } from "../actions/diagnosis-actions.js";
import { mayControl } from "../actions/job-actions.js";
import { mayBreak } from "../actions/lock-actions.js";
import { runAgain, stopRun } from "../actions/run-actions.js";
import { isManual, runTimes, type ZonedJob } from "../job-times.js";
import { hasFailed } from "./job-runs.js";
import { OutputButton } from "./output.js";
import { COLORS } from "./run-states.js";

interface Props {
  readonly finding: Finding;
}

const jobOf = ({ name, tz }: Finding): ZonedJob => ({ name, tz });

/** Returns the run that the finding's summary names, which is a scheduled run if there is one. */
const leadOf = (finding: Finding) =>
  finding.times?.find(({ slot }) => !isManual(jobOf(finding), slot)) ?? finding.times?.[0];

/** Offers to stop a run in progress, or to repeat the run that the finding's command repeats. */
export function runActionOf(finding: Finding): Offer | null {
  const [job, lead, command = ""] = [jobOf(finding), leadOf(finding), finding.command];
  if (lead === undefined) return null;
  if (lead.state === "running")
    return mayBreak(job.name) ? { label: "Stop…", action: stopRun(job, lead.slot, true) } : null;
  if (!command.startsWith("holdfast job run ") || !mayControl(job.name)) return null;
  const slot = Date.parse(/ --at (\S+)$/.exec(command)?.[1] ?? "") || (lead.lastSlot ?? lead.slot);
  return { label: "Run again…", action: runAgain(job, slot) };
}

export function FailureOutput({ finding }: Props) {
  const lead = leadOf(finding);
  return lead !== undefined && hasFailed(lead) ? (
    <OutputButton job={jobOf(finding)} slot={lead.slot} />
  ) : null;
}

/** Lists the times, because the job's latest records may no longer include them. */
export function TimeList({ finding }: Props) {
  const { times = [] } = finding;
  if (times.length < 2) return null;
  return (
    <ul class="times" aria-label="The affected runs">
      {times.map(one => (
        <li key={one.slot}>
          {runTimes(jobOf(finding), one)} <span class={COLORS[one.state]}>{one.state}</span>
        </li>
      ))}
    </ul>
  );
}
