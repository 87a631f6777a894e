/** The job view: its schedule, workers and runs, with times in the job's zone. */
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
import { type Definition, type Job, jobTime, scheduleText, zoned } from "../job-times.js";
import { useRead } from "../live.js";
import { Card, Command, UserText } from "../parts.js";
import { byText, commandText, countText, shown, type Text, whyText } from "../words.js";
import { acceptsRequests, JobRuns } from "./job-runs.js";
import { NextRun } from "./jobs.js";
import { Explained, Title } from "./title.js";

function Buttons({ job }: { readonly job: Job }) {
  const { job: name, definition, paused } = job;
  const isControlled = definition !== undefined && mayControl(name);
  const isPaused = paused !== undefined;
  return (
    <>
      {isControlled && acceptsRequests(job) && (
        <ActionButton label="Run now…" action={runJob(name)} />
      )}
      {isControlled && (
        <ActionButton
          label={isPaused ? "Change pause…" : "Pause…"}
          action={pauseJob(name, isPaused)}
        />
      )}
      {isControlled && isPaused && <ActionButton label="Resume…" action={resumeJob(name)} />}
      {mayForget(name) && <ActionButton label="Forget…" action={forgetJob(name)} />}
    </>
  );
}

const settingsOf = ({ overlap, onAbandon, retries, lateMs, maxRunMs }: Definition): string[] => [
  `overlap: ${overlap}`,
  `if abandoned: ${onAbandon}`,
  `retries: ${retries}`,
  lateMs === undefined ? "" : `latest start: after ${formatDuration(lateMs)}`,
  maxRunMs === undefined ? "" : `time limit: ${formatDuration(maxRunMs)}`,
];

const partsOf = (definition: Definition): string[] => [
  `${scheduleText(definition)} in ${definition.tz}`,
  ...settingsOf(definition),
];

/** Lists the parts of a worker's declaration that differ from the stored definition. */
function differenceText(declared: Definition, stored: Definition): string {
  const others = partsOf(stored);
  return partsOf(declared)
    .flatMap((part, at) => {
      const other = others[at] ?? "";
      return part === other ? [] : [part || `no ${other.split(":")[0]}`];
    })
    .join(", ");
}

type Worker = Job["workers"][number];

const ownersText = (workers: readonly Worker[]): string =>
  workers.map(({ owner, lease }) => shown(owner ?? `lease ${lease}`)).join(", ");

/** Describes each group of workers that disagrees with the definition or with another group. */
function disagreements(workers: readonly Worker[], stored: Definition): string[] {
  const variants = new Set(workers.flatMap(({ declared }) => declared?.variant ?? []));
  const groups = [...variants].map(variant =>
    workers.filter(({ declared }) => declared?.variant === variant),
  );
  const agreeing = groups.filter(([first]) => first?.declared?.definition === undefined);
  const sentences = groups.flatMap(group => {
    const declared = group[0]?.declared?.definition;
    if (declared === undefined) return [];
    return [`${ownersText(group)} declared ${differenceText(declared, stored)} instead.`];
  });
  if (agreeing.length > 1)
    sentences.push(
      `The command or its environment differs between these groups: ${agreeing.map(ownersText).join("; ")}.`,
    );
  return sentences;
}

interface Props {
  readonly job: Job;
  readonly definition: Definition;
}

function Workers({ job: { workers }, definition }: Props) {
  if (definition.external === true) return <>None are needed. Another scheduler starts the runs.</>;
  const owners = workers.length > 0 ? `: ${ownersText(workers)}` : "";
  return (
    <>
      <UserText text={countText(workers.length, "worker") + owners} />
      {disagreements(workers, definition).map(sentence => (
        <p key={sentence} class="warn">
          <UserText text={sentence} />
        </p>
      ))}
    </>
  );
}

function Schedule({ job, definition }: Props) {
  const { paused, lastSuccessAtMs, changedAtMs = 0, changedBy, source } = job;
  const time = (ms: number): string => jobTime(zoned(job), ms);
  const settings = [...settingsOf(definition), job.private === true ? "private" : ""];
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
            <p>
              <UserText
                text={`Paused${byText(paused.by)} on ${time(paused.atMs)}${whyText(paused.why)}`}
              />
            </p>
          )}
        </dd>
        <dt>Last success</dt>
        <dd>{lastSuccessAtMs === undefined ? "–" : time(lastSuccessAtMs)}</dd>
        <dt>Workers</dt>
        <dd>
          <Workers job={job} definition={definition} />
        </dd>
        <dt>Settings</dt>
        <dd>{settings.filter(part => part !== "").join(", ")}</dd>
        <dt>Declared</dt>
        <dd>
          <UserText text={time(changedAtMs) + byText(changedBy)} />
        </dd>
        {source !== undefined && (
          <>
            <dt>Source</dt>
            <dd>
              <code>
                <UserText text={source} />
              </code>
            </dd>
          </>
        )}
      </dl>
    </Card>
  );
}

export function JobView({ name }: { readonly name: Text }) {
  // An unknown name has no status. The explanation and the empty list of runs say so.
  const status = useRead("job.get", { job: name, runs: 0 }).result;
  const job: Job = status ?? { job: name, workers: [], lastRuns: [] };
  return (
    <>
      <Title kind="Job" list="jobs" name={name} description={job.description}>
        {status !== null && <Buttons job={job} />}
      </Title>
      <Explained name={name} tz={job.definition?.tz} />
      {job.definition !== undefined && <Schedule job={job} definition={job.definition} />}
      <JobRuns job={job} />
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("job", "show", name)} />
        <Command text={commandText("job", "logs", name)} />
      </Card>
    </>
  );
}
