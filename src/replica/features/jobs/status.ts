/** Describes jobs and their runs for clients. */
import type { ResultOf } from "holdfast-protocol";
import {
  type Job,
  type JobAttempt,
  type JobRun,
  listJobRuns,
  muteOf,
  type ReadonlyState,
} from "../../../state/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { TrustedClock } from "../../kernel/clock/trusted-clock.js";
import { given } from "../../kernel/results/given.js";
import { shownDefinition } from "./definition.js";
import { calendarOf, timetableOf } from "./timetable.js";
import { shownWorkers } from "./workers.js";

export type JobStatus = ResultOf<"job.list">["jobs"][number];
type ShownRun = JobStatus["lastRuns"][number];

export interface StatusCore {
  readonly machine: { readonly state: ReadonlyState };
  readonly wall: TrustedClock;
  readonly time: NodeTime;
  clusterNowMs(): number;
}

/** A request describes at least this many jobs, even if its time budget is spent. */
export const MIN_DESCRIBED = 20;

/** The state stores an absent value as "" or 0, and responses omit it. */
const some = <T extends string | number>(value: T): T | undefined => value || undefined;

/** Lists the records of a job, latest first. */
export function jobRuns(
  core: StatusCore,
  name: string,
  before: number | undefined,
  limit: number,
): { runs: ShownRun[]; more: boolean } {
  const { state } = core.machine;
  const calendar = calendarOf(state.jobs.get(name), core.wall.nowMs());
  const found = listJobRuns(state, name, { before, limit, calendar }, core.clusterNowMs());
  return { runs: found.runs.map(shownRun), more: found.more };
}

/** Describes a job, which need not have a definition, with its latest `runs` runs. */
export function jobStatus(core: StatusCore, name: string, runs: number): JobStatus {
  const { state } = core.machine;
  const job = state.jobs.get(name);
  const lastRuns = runs === 0 ? [] : jobRuns(core, name, undefined, runs).runs;
  if (job === undefined) return { job: name, workers: [], lastRuns };
  const timetable = timetableOf(job.definition);
  const mute = muteOf(state, { subject: "job", name, code: "run-failed" }, core.wall.nowMs());
  const pause = given({
    by: some(job.pausedBy),
    why: some(job.pausedWhy),
    untilMs: some(job.pausedUntilMs),
  });
  return {
    job: name,
    ...describedAs(state, name),
    definition: shownDefinition(job.definition),
    changedAtMs: job.changedWallMs,
    ...given({
      changedBy: some(job.changedBy),
      formerZone: job.formerTz === "" ? undefined : { tz: job.formerTz, by: job.formerBy },
      paused: job.isPaused ? { ...pause, atMs: job.pausedWallMs } : undefined,
      nextRunAtMs: timetable.next(Math.max(job.throughMs, core.wall.nowMs())) ?? undefined,
      lastSuccessAtMs: some(job.lastSuccessWallMs),
      outsideClaim: outsideClaim(job),
      failuresMuted: mute === undefined ? undefined : true,
      requests: requestsOf(job),
    }),
    totals: job.totals,
    workers: shownWorkers(state, job),
    lastRuns,
  };
}

export function describedAs(
  state: ReadonlyState,
  name: string,
): Pick<JobStatus, "description" | "source" | "private"> {
  const found = state.descriptions.get(name);
  if (found === undefined) return {};
  const { description, source, isPrivate } = found;
  return given({
    description: some(description),
    source: some(source),
    private: isPrivate || undefined,
  });
}

function requestsOf({
  requests,
  repeat,
  requestedBy,
  requestedWallMs,
}: Job): JobStatus["requests"] {
  if (requests.length === 0 && repeat === null) return undefined;
  const slots = { firstSlot: requests[0]?.slot, lastSlot: requests.at(-1)?.slot };
  const optional = given({ ...slots, current: repeat?.slot, by: some(requestedBy) });
  return { pending: requests.length, ...optional, atMs: requestedWallMs };
}

/** The latest plain claim, if it was made under the current definition and does not fit it. */
export function outsideClaim({
  plainClaim,
  changedWallMs,
  definition,
}: Job): JobStatus["outsideClaim"] {
  const { slot, owner, wallMs } = plainClaim;
  if (wallMs === 0 || wallMs < changedWallMs) return undefined;
  // A slot can be any number, and only a plausible time can be looked up in a calendar.
  const isScheduled = slot <= 2 * wallMs && timetableOf(definition).latest(slot) === slot;
  return isScheduled ? undefined : { slot, atMs: wallMs, ...given({ owner: some(owner) }) };
}

function shownRun(run: JobRun): ShownRun {
  const { slot, lastSlot, state, note, retryAtMs, attempts, requested } = run;
  const stop = attempts.at(-1)?.stopping;
  return {
    slot,
    state,
    ...given({
      lastSlot: lastSlot === slot ? undefined : lastSlot,
      note: some(note),
      retryAtMs: some(retryAtMs),
      requested,
      stopping: stop && {
        ...given({ by: some(stop.by), why: some(stop.why) }),
        graceMs: stop.graceMs,
      },
    }),
    attempts: attempts.map(shownAttempt),
  };
}

function shownAttempt(attempt: JobAttempt): ShownRun["attempts"][number] {
  const { state, token, owner, note, progress, heldMs, endedWallMs: endedAtMs } = attempt;
  const texts = { owner: some(owner), note: some(note), progress: some(progress) };
  const marks = { requested: attempt.isRequested, stopped: attempt.isStopped };
  return { state, token, ...given({ ...texts, heldMs, endedAtMs, ...marks }) };
}
