/** The job view: its schedule, workers, durations and runs, with times in the job's zone. */
import { formatDuration } from "holdfast-protocol";
import { ActionButton } from "../actions/dialog.js";
import {
  forgetJob,
  mayControl,
  mayForget,
  pauseJob,
  resumeJob,
  runJob,
} from "../actions/job-actions.js";
import {
  type Definition,
  type Job,
  jobTime,
  type Run,
  runTimes,
  scheduleText,
} from "../job-times.js";
import { useRead } from "../live.js";
import { Age, Card, Command, Empty, Owner, Shown, UserText } from "../parts.js";
import { Plot } from "../plot.js";
import { commandText, countText, shown, type Text } from "../words.js";
import { COLORS, NextRun } from "./jobs.js";
import { Explained, Title } from "./title.js";

const MAX_RUNS = 50;

function Buttons({ job: { job: name, definition, paused } }: { readonly job: Job }) {
  const isControlled = definition !== undefined && mayControl(name);
  return (
    <>
      {isControlled && definition.external !== true && (
        <ActionButton label="Run now…" action={runJob(name)} />
      )}
      {isControlled &&
        (paused === undefined ? (
          <ActionButton label="Pause…" action={pauseJob(name)} />
        ) : (
          <ActionButton label="Resume…" action={resumeJob(name)} />
        ))}
      {mayForget(name) && <ActionButton label="Forget…" action={forgetJob(name)} />}
    </>
  );
}

const settingsText = ({ overlap, onAbandon, retries, lateMs, maxRunMs }: Definition): string =>
  [
    `overlap: ${overlap}`,
    `if abandoned: ${onAbandon}`,
    `retries: ${retries}`,
    ...(lateMs === undefined ? [] : [`latest start: after ${formatDuration(lateMs)}`]),
    ...(maxRunMs === undefined ? [] : [`time limit: ${formatDuration(maxRunMs)}`]),
  ].join(", ");

function workersText({ definition, workers }: Job): string {
  if (definition?.external === true) return "None are needed. Another scheduler starts the runs.";
  const owners = workers.map(({ owner, lease }) => shown(owner ?? `lease ${lease}`));
  return countText(owners.length, "worker") + (owners.length > 0 ? `: ${owners.join(", ")}` : "");
}

const byText = (by: Text | undefined): string => (by === undefined ? "" : ` by ${shown(by)}`);

function Schedule({ job, definition }: { readonly job: Job; readonly definition: Definition }) {
  const { paused, lastSuccessAtMs, changedAtMs = 0, changedBy } = job;
  const why = paused?.why === undefined ? "" : `: ${shown(paused.why)}`;
  return (
    <Card title="Schedule">
      <dl class="facts">
        <dt>Runs</dt>
        <dd>
          <code>{scheduleText(definition)}</code> in {definition.tz}
        </dd>
        <dt>Next run</dt>
        <dd>
          <NextRun job={job} />
          {paused !== undefined && (
            <UserText text={`${byText(paused.by)} since ${jobTime(job, paused.atMs)}${why}`} />
          )}
        </dd>
        <dt>Last success</dt>
        <dd>{lastSuccessAtMs === undefined ? "–" : jobTime(job, lastSuccessAtMs)}</dd>
        <dt>Workers</dt>
        <dd>
          <UserText text={workersText(job)} />
        </dd>
        <dt>Settings</dt>
        <dd>{settingsText(definition)}</dd>
        <dt>Declared</dt>
        <dd>
          <UserText text={jobTime(job, changedAtMs) + byText(changedBy)} />
        </dd>
      </dl>
    </Card>
  );
}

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
  const points = ended.map(({ slot }) => jobTime(job, slot));
  return (
    <div class="plots">
      <Plot title="Durations" kind="bars" points={points} series={series} format={formatDuration} />
    </div>
  );
}

function Attempt({ attempt }: { readonly attempt: Run["attempts"][number] }) {
  const { state, owner, heldMs, note = attempt.progress } = attempt;
  return (
    <div>
      <Owner owner={owner} />: {state}
      {heldMs !== undefined && state === "running" && (
        <>
          {" "}
          for <Age ms={heldMs} />
        </>
      )}
      {heldMs !== undefined && state !== "running" && ` after ${formatDuration(heldMs)}`}
      {note !== undefined && (
        <div class="soft">
          <UserText text={note} />
        </div>
      )}
    </div>
  );
}

const RunTable = ({ job, runs }: RunsProps) => (
  <table>
    <thead>
      <tr>
        <th>Scheduled for</th>
        <th>State</th>
        <th>Attempts</th>
      </tr>
    </thead>
    <tbody>
      {runs.map(run => (
        <tr key={run.slot}>
          <td data-label="">{runTimes(job, run)}</td>
          <td data-label="State">
            <span class={COLORS[run.state]}>{run.state}</span>
            {run.retryAtMs !== undefined && ` at ${jobTime(job, run.retryAtMs)}`}
          </td>
          <td data-label="Attempts">
            {run.attempts.map(attempt => (
              <Attempt key={attempt.token} attempt={attempt} />
            ))}
            {run.attempts.length === 0 && <UserText text={run.note ?? "–"} />}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

export function JobView({ name }: { readonly name: Text }) {
  // An unknown name has no status. The explanation and the empty list of runs say so.
  const status = useRead("job.get", { job: name, runs: 0 }).result;
  const history = useRead("job.runs", { job: name, limit: MAX_RUNS });
  const job: Job = status ?? { job: name, workers: [], lastRuns: [] };
  return (
    <>
      <Title kind="Job" list="jobs" name={name}>
        {status !== null && <Buttons job={job} />}
      </Title>
      <Explained name={name} />
      {job.definition !== undefined && <Schedule job={job} definition={job.definition} />}
      <Card title="Runs">
        <Shown of={history}>
          {({ runs, more }) =>
            runs.length === 0 ? (
              <Empty>No runs of this job are recorded.</Empty>
            ) : (
              <>
                <Durations job={job} runs={runs} />
                <RunTable job={job} runs={runs} />
                {more && <p class="soft">Only the latest {runs.length} records are shown.</p>}
              </>
            )
          }
        </Shown>
      </Card>
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("job", "show", name)} />
      </Card>
    </>
  );
}
