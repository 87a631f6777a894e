/** Formats jobs and their runs for `job list` and `job show`. */
import { formatDuration, plural, type WireResultOf } from "holdfast-protocol";
import { printable, table, textOf } from "../frame/output/table.js";
import { zonedTime } from "./times.js";

export type Job = WireResultOf<"job.list">["jobs"][number];
export type Run = Job["lastRuns"][number];
type Definition = NonNullable<Job["definition"]>;

export const zoneOf = (job: Job | null): string => job?.definition?.tz ?? "UTC";

export const scheduleOf = ({ cron, everyMs = 0 }: Definition): string =>
  cron ?? `every ${formatDuration(everyMs)}`;

/** Returns text such as "by ana@web1 since Sat 2027-03-27 02:30:00 +01:00: migration". */
export function describePause(pause: NonNullable<Job["paused"]>, zone: string): string {
  const { by, why, atMs, untilMs } = pause;
  const until = untilMs === undefined ? "" : ` until ${zonedTime(untilMs, zone)}`;
  const period = `since ${zonedTime(atMs, zone)}${until}`;
  return `${by === undefined ? "" : `by ${by} `}${period}${why ? `: ${why}` : ""}`;
}

function describeRequests(requests: NonNullable<Job["requests"]>, zone: string): string {
  const { pending, firstSlot = 0, lastSlot = firstSlot, current, by, atMs } = requests;
  const range = [...new Set([firstSlot, lastSlot])].map(ms => zonedTime(ms, zone)).join(" to ");
  return [
    ...(current === undefined ? [] : [`${zonedTime(current, zone)} in progress`]),
    ...(pending === 0 ? [] : [`${plural(pending, "time")} waiting (${range})`]),
    `last request ${zonedTime(atMs, zone)}${by === undefined ? "" : ` by ${by}`}`,
  ].join("; ");
}

function describeStop({ by, why, graceMs }: NonNullable<Run["stopping"]>): string {
  const who = `stopped${by === undefined ? "" : ` by ${by}`}${why ? `: ${why}` : ""}`;
  return `${who}; at most ${formatDuration(graceMs)} left`;
}

/**
 * Returns one row for each attempt, latest first. A run without a final attempt, such as a missed
 * run or a run that is waiting for a retry, has a row of its own.
 */
export function rowsOfRun(run: Run, timeOf: (ms: number) => string): string[][] {
  const { slot, lastSlot = slot, state, note, retryAtMs, attempts, requested, stopping } = run;
  const time = timeOf(slot);
  if (requested !== undefined) {
    const which = lastSlot === slot ? "" : `${plural(requested, "time")} of the range below, `;
    const waiting = [time, "requested", "", "", `${which}waiting to start`];
    const { requested: _, ...record } = run;
    return [waiting, ...rowsOfRun(record, timeOf)];
  }
  const rows = attempts.toReversed().map(attempt => {
    const { heldMs, owner, progress } = attempt;
    const duration = heldMs === undefined ? "" : formatDuration(heldMs);
    const isStopping = stopping !== undefined && attempt.state === "running";
    const outcome = isStopping ? "stopping" : attempt.state;
    const text = textOf(isStopping ? describeStop(stopping) : (attempt.note ?? progress));
    const origin = attempt.requested === true ? "(requested) " : "";
    return [time, outcome, duration, textOf(owner), `${origin}${text}`.trimEnd()];
  });
  if (attempts.at(-1)?.state === state) return rows;
  const notes = [
    ...(lastSlot === slot ? [] : [`every run up to ${timeOf(lastSlot)}`]),
    ...(retryAtMs === undefined ? [] : [`next attempt at ${timeOf(retryAtMs)}`]),
    ...(note === undefined || note === attempts.at(-1)?.note ? [] : [textOf(note)]),
  ];
  return [[time, state, "", "", notes.join("; ")], ...rows];
}

export function jobsTable(jobs: readonly Job[]): string {
  const isDescribed = jobs.some(({ description, source }) => (description ?? source) !== undefined);
  const rows = jobs.map(job => {
    const { definition, paused, nextRunAtMs, workers, lastRuns } = job;
    const next = nextRunAtMs === undefined ? "" : zonedTime(nextRunAtMs, zoneOf(job));
    const needsWorkers = definition !== undefined && definition.external !== true;
    return [
      textOf(job.job),
      definition === undefined ? "-" : scheduleOf(definition),
      definition?.tz ?? "-",
      paused === undefined ? next || "-" : "paused",
      needsWorkers ? String(workers.length) : "-",
      lastRuns.map(({ state }) => state).join(", "),
      ...(isDescribed ? [job.description ?? job.source ?? ""] : []),
    ];
  });
  const head = ["JOB", "SCHEDULE", "ZONE", "NEXT RUN", "WORKERS", "LAST RUNS (LATEST FIRST)"];
  return table(isDescribed ? [...head, "DESCRIPTION"] : head, rows);
}

function settingsOf({ overlap, onAbandon, retries, lateMs, maxRunMs }: Definition): string {
  return [
    `overlap ${overlap}`,
    `on-abandon ${onAbandon}`,
    `retries ${retries}`,
    ...(lateMs === undefined ? [] : [`late ${formatDuration(lateMs)}`]),
    ...(maxRunMs === undefined ? [] : [`max-run ${formatDuration(maxRunMs)}`]),
  ].join(", ");
}

function workersOf({ workers, definition }: Job): string {
  if (workers.length > 0) return workers.map(({ owner, lease }) => owner ?? lease).join(", ");
  return definition?.external === true ? "not needed; holdfast once starts the runs" : "none";
}

/** Each fact is a label and a text. Facts without a text are not shown. */
function factsOf(job: Job): readonly (readonly [string, string | undefined])[] {
  const { definition, changedBy, changedAtMs, formerZone, paused, outsideClaim } = job;
  const time = (ms: number | undefined): string | undefined =>
    ms === undefined ? undefined : zonedTime(ms, zoneOf(job));
  const success = ["Last success", time(job.lastSuccessAtMs)] as const;
  if (definition === undefined) return [["Schedule", "not stored in the cluster"], success];
  return [
    ["Description", job.description],
    ["Source", job.source],
    ["Private", job.private === true ? "commands and output are not stored" : undefined],
    ["Schedule", `${scheduleOf(definition)} in ${definition.tz}`],
    ["Settings", settingsOf(definition)],
    ["Changed", time(changedAtMs)?.concat(changedBy === undefined ? "" : ` by ${changedBy}`)],
    ["Former zone", formerZone && `${formerZone.tz}, declared by ${formerZone.by}`],
    ["Paused", paused && describePause(paused, definition.tz)],
    ["Requested", job.requests && describeRequests(job.requests, definition.tz)],
    ["Next run", paused === undefined ? time(job.nextRunAtMs) : undefined],
    success,
    ["Workers", workersOf(job)],
    [
      "Off schedule",
      outsideClaim && `${outsideClaim.owner ?? "a client"} claimed ${time(outsideClaim.slot)}`,
    ],
  ];
}

const LABEL_WIDTH = 14;

export function describeJob(job: Job, runs: readonly Run[]): string {
  const facts = [["Job", textOf(job.job)] as const, ...factsOf(job)].flatMap(([label, text]) =>
    text === undefined ? [] : [printable(`${label.padEnd(LABEL_WIDTH)}${text}`)],
  );
  const timeOf = (ms: number): string => zonedTime(ms, zoneOf(job));
  const rows = runs.flatMap(run => rowsOfRun(run, timeOf));
  const head = ["SCHEDULED", "OUTCOME", "DURATION", "HOST", "NOTE"];
  const history = rows.length > 0 ? table(head, rows, { isWhole: true }) : "No runs yet.";
  return `${facts.join("\n")}\n\n${history}`;
}
