/** The records of a job's runs, each with the controls that apply to it. */
import { formatDuration, REMOVED_LINE } from "holdfast-protocol";
import { useState } from "preact/hooks";
import { ActionButton } from "../actions/dialog.js";
import { mayControl } from "../actions/job-actions.js";
import { mayBreak } from "../actions/lock-actions.js";
import { backfill, cancelRequests, runAgain, stopRun } from "../actions/run-actions.js";
import {
  isManual,
  type Job,
  jobTime,
  type Run,
  runTimes,
  type Times,
  type ZonedJob,
  zoned,
} from "../job-times.js";
import { useRead } from "../live.js";
import { Age, Card, Empty, Owner, Rest, Shown, UserText } from "../parts.js";
import { Plot } from "../plot.js";
import { byText, countText, numberText, whyText } from "../words.js";
import { OutputButton } from "./output.js";
import { COLORS } from "./run-states.js";

const MAX_RUNS = 50;
const WEEK_MS = 7 * 86_400_000;

interface RunsProps {
  readonly job: Job;
  readonly runs: readonly Run[];
}

const OUTCOMES = [
  ["done", "accent"],
  ["failed", "bad"],
  ["abandoned", "warn"],
] as const;

/** Plots each finished attempt. */
function Durations({ job, runs }: RunsProps) {
  const ended = runs
    .toReversed()
    .flatMap(({ slot, attempts }) => attempts.map(attempt => ({ ...attempt, slot })))
    .filter(({ state, heldMs }) => state !== "running" && heldMs !== undefined);
  if (ended.length < 2) return null;
  const series = OUTCOMES.map(([label, color]) => ({
    label,
    color,
    values: ended.map(({ state, heldMs = 0 }) => (state === label ? heldMs : null)),
  }));
  const points = ended.map(({ slot }) => jobTime(zoned(job), slot));
  return (
    <div class="plots">
      <Plot title="Durations" kind="bars" points={points} series={series} format={formatDuration} />
    </div>
  );
}

function Attempt({ attempt }: { readonly attempt: Run["attempts"][number] }) {
  const { state, owner, heldMs, note = attempt.progress, requested, stopped } = attempt;
  return (
    <div>
      <Owner owner={owner} />: {stopped === true ? "stopped" : state}
      {heldMs !== undefined && state === "running" && (
        <>
          {" "}
          for <Age ms={heldMs} />
        </>
      )}
      {heldMs !== undefined && state !== "running" && ` after ${formatDuration(heldMs)}`}
      {requested === true && <span class="soft"> (on request)</span>}
      {note !== undefined && (
        <div class="soft note">
          <UserText text={note} />
        </div>
      )}
    </div>
  );
}

function State({ job, run }: { readonly job: ZonedJob; readonly run: Run }) {
  const { state, retryAtMs, requested, stopping, lastSlot } = run;
  return (
    <>
      <span class={COLORS[state]}>{state}</span>
      {retryAtMs !== undefined && ` at ${jobTime(job, retryAtMs)}`}
      {requested !== undefined && (
        <span class="accent aside">
          {lastSlot === undefined ? "" : `${numberText(requested)} `}requested
        </span>
      )}
      {stopping !== undefined && (
        <span class="warn aside">
          stops within <Rest ms={stopping.graceMs} />,{" "}
          <UserText text={`asked${byText(stopping.by)}${whyText(stopping.why)}`} />
        </span>
      )}
    </>
  );
}

/** Offers to run the times of a record again. Several times are listed before they are requested. */
function RepeatButton({ job, times }: { readonly job: ZonedJob; readonly times: Times }) {
  const { slot, lastSlot = slot } = times;
  const about = runTimes(job, times);
  if (!mayControl(job.name)) return null;
  return lastSlot === slot ? (
    <ActionButton label="Run again…" about={about} action={runAgain(job, slot)} />
  ) : (
    <ActionButton label="Backfill…" about={about} action={backfill(job, times)} />
  );
}

export const hasFailed = ({ state }: { readonly state: string }): boolean =>
  state === "failed" || state === "abandoned";
const isOpen = ({ state }: Run): boolean => ["running", "retrying", "due"].includes(state);
export const acceptsRequests = ({ definition, paused, workers }: Job): boolean =>
  definition !== undefined &&
  definition.external !== true &&
  (paused?.why !== REMOVED_LINE || workers.length > 0);

/** A backfill leaves out paused times, and a skipped manual run stands for no scheduled time. */
function isRepeatable(job: Job, run: Run): boolean {
  if (!acceptsRequests(job) || isOpen(run) || run.state === "done") return false;
  if (isManual(zoned(job), run.slot)) return hasFailed(run);
  return run.lastSlot === undefined ? run.requested === undefined : run.state !== "paused";
}

interface RowProps {
  readonly job: Job;
  readonly run: Run;
  /** The cluster keeps no output of earlier successes. */
  readonly isLatestSuccess: boolean;
}

function Controls({ job: status, run, isLatestSuccess }: RowProps) {
  const job = zoned(status);
  const { slot, state } = run;
  const about = runTimes(job, run);
  const hasOutput = status.private !== true && (isLatestSuccess || run.attempts.some(hasFailed));
  const mayStop = mayBreak(job.name) && run.stopping === undefined;
  return (
    <div class="buttons">
      {hasOutput && <OutputButton job={job} slot={slot} />}
      {isRepeatable(status, run) && <RepeatButton job={job} times={run} />}
      {mayStop && isOpen(run) && (
        <ActionButton
          label="Stop…"
          about={about}
          action={stopRun(job, slot, state === "running")}
        />
      )}
      {mayStop && !isOpen(run) && run.requested !== undefined && run.lastSlot === undefined && (
        <ActionButton label="Cancel…" about={about} action={cancelRequests(job, slot)} />
      )}
    </div>
  );
}

function RunRow(props: RowProps) {
  const { run } = props;
  const job = zoned(props.job);
  const hasDetails = run.attempts.length > 0 || run.note !== undefined;
  return (
    <tr>
      <td data-label="">
        <span class="time">{jobTime(job, run.slot)}</span>
        {run.lastSlot !== undefined && <span class="time">to {jobTime(job, run.lastSlot)}</span>}
        {isManual(job, run.slot) && <span class="time soft">manual run</span>}
      </td>
      <td data-label="">
        <State job={job} run={run} />
      </td>
      <td data-label="" class={hasDetails ? "" : "void"}>
        {run.attempts.map(attempt => (
          <Attempt key={attempt.token} attempt={attempt} />
        ))}
        {run.attempts.length === 0 && <UserText text={run.note ?? "–"} />}
      </td>
      <td data-label="">
        <Controls {...props} />
      </td>
    </tr>
  );
}

function RunTable({ job, runs }: RunsProps) {
  const tokenOf = ({ attempts }: Run): number => attempts.at(-1)?.token ?? 0;
  const latest = Math.max(...runs.filter(({ state }) => state === "done").map(tokenOf));
  return (
    <table class="records">
      <thead>
        <tr>
          <th>Time</th>
          <th>State</th>
          <th>Attempts</th>
          <th>
            <span class="hidden">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {runs.map(run => (
          <RunRow key={run.slot} job={job} run={run} isLatestSuccess={tokenOf(run) === latest} />
        ))}
      </tbody>
    </table>
  );
}

function Requests({ job: status }: { readonly job: Job }) {
  if (status.requests === undefined) return null;
  const { pending, firstSlot: slot, lastSlot, current, by, atMs } = status.requests;
  const job = zoned(status);
  const sentences = [
    current === undefined ? "" : `The requested run for ${jobTime(job, current)} is in progress.`,
    slot === undefined
      ? ""
      : `${countText(pending, "requested time is", "requested times are")} waiting: ${runTimes(job, { slot, lastSlot: lastSlot ?? slot })}.`,
    `The latest request was made${byText(by)} on ${jobTime(job, atMs)}.`,
  ];
  return (
    <div class="row requests">
      <p class="grow">
        <UserText text={sentences.join(" ").trim()} />
      </p>
      {pending > 0 && mayControl(job.name) && (
        <ActionButton
          label="Cancel requests…"
          action={{
            ...cancelRequests(job),
            extent: `This affects ${countText(pending, "request")}.`,
          }}
        />
      )}
    </div>
  );
}

export function JobRuns({ job }: { readonly job: Job }) {
  /** The bound of each earlier page that the user has opened. */
  const [pages, setPages] = useState<readonly number[]>([]);
  const before = pages.at(-1);
  const page = before === undefined ? {} : { before };
  const history = useRead("job.runs", { job: job.job, limit: MAX_RUNS, ...page });
  const oldest = history.result?.more === true ? history.result.runs.at(-1) : undefined;
  const lastWeek = { slot: Date.now() - WEEK_MS, lastSlot: Date.now() };
  const offered = acceptsRequests(job) && mayControl(job.job) && (
    <ActionButton label="Backfill…" action={backfill(zoned(job), lastWeek)} />
  );
  return (
    <Card title="Runs" aside={offered}>
      <Requests job={job} />
      <Shown of={history}>
        {({ runs }) =>
          runs.length === 0 ? (
            <Empty>No runs of this job are recorded.</Empty>
          ) : (
            <>
              <Durations job={job} runs={runs} />
              <RunTable job={job} runs={runs} />
            </>
          )
        }
      </Shown>
      {(before !== undefined || oldest !== undefined) && (
        <div class="buttons">
          {before !== undefined && (
            <button type="button" onClick={() => setPages(pages.slice(0, -1))}>
              Later runs
            </button>
          )}
          {oldest !== undefined && (
            <button type="button" onClick={() => setPages([...pages, oldest.slot])}>
              Earlier runs
            </button>
          )}
        </div>
      )}
    </Card>
  );
}
