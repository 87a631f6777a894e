/**
 * Decides when a problem begins and ends, and which events form the next message. The functions
 * have no clock and no I/O. They change a `Progress`, which the elected notifier stores before it
 * sends anything, so that a successor repeats a message only with the same IDs.
 *
 * There is no queue of events. A problem remembers what has been told about it, so the progress
 * grows with the number of problems and not with the time for which the receiver is down.
 */
import { createHash } from "node:crypto";
import {
  CLUSTER_REPLACED,
  CLUSTER_RESTORED,
  type Details,
  type Ending,
  type Event,
  type Label,
  MORE_PROBLEMS,
  type Severity,
  type Subject,
  within,
} from "./events.js";
import { type Baselines, growthOf, noteObserved, noteTold } from "./growth.js";

/** Further problems are reported together, as one problem with the code `more-problems`. */
export const MAX_PROBLEMS = 500;
/** Additional room for critical problems, so that warnings cannot hide them. */
const RESERVED = 50;
/** The number of untold problems that keep their details in case their findings disappear. */
const MAX_DETAILED = 100;
const MAX_NAME_BYTES = 256;
const MAX_EVENTS = 100;
const MAX_MESSAGE_BYTES = 48 * 1024;
/** A job can be hidden by a mistake in a role, so its count is kept unless there are this many. */
const MAX_UNLISTED_COUNTS = 1_000;
/** After this many quick returns, a problem ends only through `settleMs`. */
const MAX_RETURNS = 2;
/** The failed repairs that are reported between two reminders. A script can request many runs. */
const MAX_REPAIRS = 3;
/** A finding that outlasts a success by this time was not ended by that success. */
const FINDING_LAG_MS = 60_000;
/** A member that is away or behind for less than this time is probably restarting. */
export const RESTART_MS = 60_000;
/** The problems that a success disproves. A job with any other problem can still succeed. */
const ENDED_BY_SUCCESS = /^(?:run-(?:failed|missed|late|long|skipped)|no-worker)$/;

export interface Found extends Subject {
  readonly severity: Severity;
  readonly isMuted?: boolean;
  /** Whether the finding begins a problem only after it has lasted for `RESTART_MS`. */
  readonly mayBeRestart?: boolean;
  /** Whether the finding is about a run that is still being retried. */
  readonly isRetried?: boolean;
  readonly details: Details;
}

export interface FailedAttempt {
  readonly atMs: number;
  readonly details: Details;
}

export interface JobFacts {
  readonly label: Label;
  readonly isPaused: boolean;
  /** 0 if the job has never succeeded. */
  readonly lastSuccessMs: number;
  /** The number of failed and abandoned runs. Absent if the job has no totals. */
  readonly failures?: number;
  /** Whether new failures are muted or intended. */
  readonly isExcused?: boolean;
  /** The latest failure, if `failures` has changed and its record was read. */
  readonly failure?: FailedAttempt;
  /** The latest of the new failures whose run an operator has requested. */
  readonly repair?: FailedAttempt;
}

/** A fresh answer of a cluster that has a leader. */
export interface Observation {
  readonly wallMs: number;
  readonly monotonicMs: number;
  /** The warnings and critical findings, including muted ones, most severe first. */
  readonly findings: readonly Found[];
  /** Whether the cluster has more findings than it returned, so that absence proves nothing. */
  readonly isCutOff: boolean;
  readonly jobs: ReadonlyMap<string, JobFacts>;
}

interface Problem extends Subject, Baselines {
  readonly id: string;
  readonly beganMs: number;
  /** How often in a row the problem began again soon after its end. */
  readonly returns: number;
  severity: Severity;
  details?: Details | undefined;
  /** When the problem was last put into a message. Absent until its beginning has been. */
  toldMs?: number;
  reminders?: number;
  /** Whether the problem has become critical or has a new cause since it was told. */
  isWorse?: boolean;
  /** Whether the problem began with a run that was still being retried. */
  isRetried?: boolean | undefined;
  /** The number of failed repairs since the last regular reminder. */
  repairs?: number;
  /** Whether a finding has reported the problem. A job's totals can report a failure earlier. */
  wasListed?: boolean;
  /** A success after this time ends the problem. */
  successAfterMs?: number;
  /** A monotonic time, which is valid only until `interrupt`. */
  absentSinceMs?: number | undefined;
  end?: { readonly atMs: number; readonly ending: Ending; isTold?: boolean } | undefined;
}

/** A time in which no message may be sent. */
export interface Pause {
  readonly fromMs: number;
  readonly forMs: number;
}

export interface Progress {
  readonly problems: Record<string, Problem>;
  /** The failures of each job that has any. Null until the first observation. */
  counts: Record<string, number> | null;
  /** When each finding with `mayBeRestart` appeared. The times are valid until `interrupt`. */
  restarts?: Record<string, number> | undefined;
  /** The number of problems so far. */
  sequence: number;
  /** The message that is being delivered. It stays unchanged until the receiver accepts it. */
  sending: readonly Event[];
  pause: Pause;
}

export interface Rules {
  /** The election's token. It makes IDs unique even after a restore has reset `sequence`. */
  readonly token: number | string;
  readonly settleMs: number;
  readonly remindMs?: number | undefined;
}

export const newProgress = (): Progress => ({
  problems: {},
  counts: null,
  sequence: 0,
  sending: [],
  pause: { fromMs: 0, forMs: 0 },
});

/** Names can have 4 KiB, so the progress refers to them by hash. */
export const hashOf = (text: string): string =>
  createHash("sha256").update(text).digest("base64url").slice(0, 10);
const keyOf = ({ code, kind, name }: Subject): string => hashOf(`${code} ${kind} ${name}`);
const failureOf = (name: string): Subject => ({ code: "run-failed", kind: "job", name });

/** Whether a run of the job has failed since the last observation. */
export function hasFailed({ counts }: Progress, job: string, failures = 0): boolean {
  // A count that has fallen belongs to a job that was forgotten and declared again.
  return counts !== null && failures > 0 && failures !== counts[keyOf(failureOf(job))];
}

/** Returns how many failures are new, if `hasFailed` is true. */
export function failureGrowth({ counts }: Progress, job: string, failures = 0): number {
  const known = counts?.[keyOf(failureOf(job))] ?? 0;
  return failures > known ? failures - known : failures;
}

/** Call this after a gap in the observations, which must not count towards `settleMs`. */
export function interrupt(progress: Progress): void {
  for (const problem of Object.values(progress.problems)) problem.absentSinceMs = undefined;
  progress.restarts = undefined;
}

/** Reports a problem again without waiting for its reminder. */
export function retell({ problems }: Progress, subject: Subject): void {
  const problem = problems[keyOf(subject)];
  if (problem !== undefined) problem.isWorse = true;
}

function noteRepair(problem: Problem, { atMs, details }: FailedAttempt): void {
  const { toldMs, repairs = 0 } = problem;
  // The finding may have reported this failure before the totals counted it.
  if (toldMs === undefined || atMs <= toldMs || repairs >= MAX_REPAIRS) return;
  Object.assign(problem, { isWorse: true, details });
}

/**
 * Returns the keys of the problems that a finding continues or begins. A finding about the cluster
 * is named after the cluster ID, which a restore changes, so only its code identifies its problem.
 * Stored progress may contain such a problem under both IDs.
 */
function keysOf({ problems }: Progress, found: Found): string[] {
  if (found.kind !== "cluster") return [keyOf(found)];
  const open = Object.entries(problems).filter(
    ([, { code, kind, end }]) => code === found.code && kind === "cluster" && end?.isTold !== true,
  );
  return open.length === 0 ? [keyOf(found)] : open.map(([key]) => key);
}

/** Keeps the most severe finding of each problem. A member has two certificates, for example. */
function findingsByKey(progress: Progress, { findings }: Observation): Map<string, Found> {
  const listed = new Map<string, Found>();
  for (const found of findings)
    for (const key of keysOf(progress, found)) if (!listed.has(key)) listed.set(key, found);
  return listed;
}

/** Removes the new findings that a restart can explain. A lasting lag is still reported. */
function dropRestarts(progress: Progress, listed: Map<string, Found>, nowMs: number): void {
  const before = progress.restarts;
  progress.restarts = undefined;
  for (const [key, { mayBeRestart }] of listed) {
    const known = progress.problems[key];
    if (mayBeRestart !== true || (known !== undefined && known.end === undefined)) continue;
    const sinceMs = before?.[key] ?? nowMs;
    if (nowMs - sinceMs >= RESTART_MS) continue;
    progress.restarts = Object.assign(progress.restarts ?? {}, { [key]: sinceMs });
    listed.delete(key);
  }
}

/** Returns the job of each problem that has one. Stored names may be shortened. */
function jobsByName({ jobs }: Observation): (subject: Subject) => JobFacts | undefined {
  const long = [...jobs].filter(([name]) => name.length * 6 > MAX_NAME_BYTES);
  const shortened = new Map(long.map(([name, job]) => [within(name, MAX_NAME_BYTES), job]));
  return ({ kind, name }) => (kind === "job" ? (jobs.get(name) ?? shortened.get(name)) : undefined);
}

export function observe(progress: Progress, seen: Observation, rules: Rules): void {
  const { problems } = progress;
  for (const [key, { end }] of Object.entries(problems))
    if (end?.isTold === true && Math.abs(seen.wallMs - end.atMs) > rules.settleMs)
      delete problems[key];
  const listed = findingsByKey(progress, seen);
  dropRestarts(progress, listed, seen.monotonicMs);
  const failed = newFailures(progress, seen);
  const present = new Map(listed);
  for (const [key, found] of failed) if (!listed.has(key)) present.set(key, found);
  const untracked = admit(progress, present, seen, rules);
  if (untracked > 0 || seen.isCutOff) {
    const more = moreProblems(seen.isCutOff ? null : untracked);
    listed.set(keyOf(more), more);
    admit(progress, new Map([[keyOf(more), more]]), seen, rules);
  }
  const jobOf = jobsByName(seen);
  for (const [key, problem] of Object.entries(problems)) {
    const job = jobOf(problem);
    if (job !== undefined && failed.has(key)) {
      problem.successAfterMs = job.failure?.atMs ?? job.lastSuccessMs;
      problem.absentSinceMs = undefined;
      problem.wasListed = false;
      if (job.repair !== undefined) noteRepair(problem, job.repair);
    } else if (job !== undefined) problem.successAfterMs ??= job.lastSuccessMs;
    if (listed.has(key)) {
      problem.wasListed = true;
      noteObserved(problem, listed.get(key)?.details ?? {}, seen.wallMs);
      if (job !== undefined && seen.wallMs - job.lastSuccessMs > FINDING_LAG_MS)
        problem.successAfterMs = Math.max(problem.successAfterMs ?? 0, job.lastSuccessMs);
    }
    // The node that answers may never have seen the last findings of an unreachable member.
    const isUnknown = seen.isCutOff || (problem.kind === "member" && isAway(problem, listed));
    if (listed.has(key) || isUnknown) problem.absentSinceMs = undefined;
    else if (problem.end === undefined) endIfOver(problem, job, seen, rules);
  }
}

const isAway = ({ kind, name }: Subject, listed: ReadonlyMap<string, Found>): boolean =>
  ["member-away", "standby-away"].some(code => listed.has(keyOf({ code, kind, name })));

/** Updates the counts, and returns a finding for each job that has failed since the last time. */
function newFailures(progress: Progress, { jobs }: Observation): Map<string, Found> {
  const failed = new Map<string, Found>();
  const counts: Record<string, number> = {};
  const unlisted = new Map(Object.entries(progress.counts ?? {}));
  for (const [name, { failures = 0, failure, isExcused }] of jobs) {
    if (failures === 0 && unlisted.size === 0) continue;
    const key = keyOf(failureOf(name));
    unlisted.delete(key);
    if (failures > 0) counts[key] = failures;
    if (isExcused === true || !hasFailed(progress, name, failures)) continue;
    const details = failure?.details ?? { cause: "A run has failed." };
    failed.set(key, { ...failureOf(name), severity: "warning", details });
  }
  if (unlisted.size <= MAX_UNLISTED_COUNTS) Object.assign(counts, Object.fromEntries(unlisted));
  progress.counts = counts;
  return failed;
}

/** Returns the number of problems for which there is no room. */
function admit(
  progress: Progress,
  present: ReadonlyMap<string, Found>,
  { wallMs }: Observation,
  { token }: Rules,
): number {
  const { problems } = progress;
  let size = Object.keys(problems).length;
  let detailed = Object.values(problems).filter(({ details }) => details !== undefined).length;
  let untracked = 0;
  for (const [key, { code, kind, name, severity, details, isMuted, isRetried }] of present) {
    const known = problems[key];
    if (isMuted === true) {
      if (known?.toldMs === undefined) delete problems[key];
    } else if (known !== undefined && known.end?.isTold !== true) {
      // The receiver has not heard of the end, so the problem simply continues.
      known.end = undefined;
      if (severity === "critical" && known.severity !== severity)
        Object.assign(known, { severity, isWorse: true });
      // The receiver was told to wait for a retry, and must learn that none will come.
      if (known.isRetried === true && isRetried !== true)
        Object.assign(known, { isRetried: undefined, isWorse: true, details });
    } else if (known !== undefined || size < roomFor(code, severity)) {
      if (known === undefined) size++;
      problems[key] = {
        // The time tells clusters apart, whose tokens and even whose IDs can be equal.
        id: `${token}-${++progress.sequence}-${Math.floor(wallMs).toString(36)}`,
        code,
        kind,
        name: within(name, MAX_NAME_BYTES),
        severity,
        beganMs: wallMs,
        isRetried: isRetried || undefined,
        returns: known === undefined ? 0 : known.returns + 1,
        details: detailed++ < MAX_DETAILED || code === MORE_PROBLEMS ? details : undefined,
      };
    } else untracked++;
  }
  return untracked;
}

function roomFor(code: string, severity: Severity): number {
  if (code === MORE_PROBLEMS) return Number.POSITIVE_INFINITY;
  return MAX_PROBLEMS + (severity === "critical" ? RESERVED : 0);
}

const moreProblems = (count: number | null): Found => ({
  code: MORE_PROBLEMS,
  kind: "cluster",
  name: "",
  severity: "warning",
  details: {
    cause: `There are too many problems to report each of them${count === null ? "" : `, and ${count} were left out`}. New problems may go unreported.`,
    advice: "Fix or mute the known problems.",
    command: "holdfast why",
  },
});

function endIfOver(
  problem: Problem,
  job: JobFacts | undefined,
  { wallMs, monotonicMs }: Observation,
  { settleMs }: Rules,
): void {
  problem.absentSinceMs ??= monotonicMs;
  const absentMs = monotonicMs - problem.absentSinceMs;
  // A pause removes the job's findings, whatever has succeeded before.
  const hasSucceeded =
    job?.isPaused === false &&
    ENDED_BY_SUCCESS.test(problem.code) &&
    job.lastSuccessMs > (problem.successAfterMs ?? 0);
  if (absentMs < settleMs && !(hasSucceeded && problem.returns < MAX_RETURNS)) return;
  let ending: Ending = hasSucceeded ? "succeeded" : "cleared";
  if (problem.kind === "job" && job === undefined) ending = "removed";
  else if (job?.isPaused === true) ending = "paused";
  problem.absentSinceMs = undefined;
  problem.end = { atMs: wallMs, ending };
}

/** An outage that is over. The notifier that noticed it may already have told its beginning. */
export interface PastOutage {
  readonly began: Event;
  readonly endedAtMs: number;
  readonly wasTold: boolean;
}

/** Adding the same outage again changes nothing. */
export function addOutage({ problems }: Progress, outage: PastOutage): void {
  const {
    problem: id,
    code,
    kind,
    name,
    severity,
    beganAtMs,
    cause = "",
    advice = "",
  } = outage.began;
  if (!outage.wasTold && Object.keys(problems).length >= MAX_PROBLEMS + RESERVED) return;
  problems[hashOf(id)] ??= {
    id,
    code,
    kind,
    name,
    severity,
    beganMs: beganAtMs,
    returns: 0,
    ...(outage.wasTold ? { toldMs: beganAtMs } : { details: { cause, advice } }),
    end: { atMs: outage.endedAtMs, ending: "cleared" },
  };
}

const urgencyOf = ({ code, severity }: Problem): number =>
  severity === "critical" ? 0 : code === MORE_PROBLEMS ? 1 : 2;

/** Fills `sending` with the untold events, unless a message is still being delivered. */
export function composeMessage(progress: Progress, seen: Observation, rules: Rules): void {
  if (progress.sending.length > 0) return;
  const listed = findingsByKey(progress, seen);
  const jobOf = jobsByName(seen);
  const sending: Event[] = [];
  let bytes = 0;
  const byUrgency = Object.entries(progress.problems).sort(
    ([, a], [, b]) => urgencyOf(a) - urgencyOf(b) || a.beganMs - b.beganMs,
  );
  for (const [key, problem] of byUrgency) {
    if (sending.length >= MAX_EVENTS - 1 || bytes >= MAX_MESSAGE_BYTES) break;
    const events = tell(problem, listed.get(key), seen.wallMs, rules);
    for (const event of events) {
      sending.push({ ...event, createdAtMs: seen.wallMs, ...jobOf(problem)?.label });
      bytes += Buffer.byteLength(JSON.stringify(sending.at(-1)));
    }
  }
  progress.sending = sending;
}

/** Returns the problem's untold events, and marks them as told. */
function tell(problem: Problem, found: Found | undefined, wallMs: number, rules: Rules): Event[] {
  const { id, code, kind, name, severity, beganMs: beganAtMs, toldMs, end } = problem;
  const { remindMs = Number.POSITIVE_INFINITY } = rules;
  const common = { problem: id, code, kind, name, severity, beganAtMs };
  const events: Event[] = [];
  const needsNoFinding = code === MORE_PROBLEMS || problem.details !== undefined;
  const isOpen = found === undefined ? needsNoFinding && !end : found.isMuted !== true;
  // A loss of data is a single event, which is neither gone nor resolved afterwards.
  const isSingle = code === CLUSTER_REPLACED || code === CLUSTER_RESTORED;
  const growth = growthOf(problem, found?.details ?? {}, wallMs);
  const isWorse = problem.isWorse === true || growth !== null;
  if (toldMs === undefined) {
    const details = found?.details ?? problem.details;
    const isGone =
      end !== undefined || (problem.wasListed === true && problem.absentSinceMs !== undefined);
    const { advice, command, ...facts } = details ?? {};
    const texts = isGone && !isSingle ? { ...facts, gone: true as const } : details;
    events.push({ id: `${id}-began`, event: "began", ...common, ...texts });
  } else if (isOpen && (isWorse || Math.abs(wallMs - toldMs) >= remindMs)) {
    problem.reminders = (problem.reminders ?? 0) + 1;
    // The token keeps the ID unique if a restore has reset the count.
    const number = `${rules.token}-${problem.reminders}`;
    // A problem that has been told has details of its own only after a failed repair.
    const details = problem.details ?? (found ?? moreProblems(null)).details;
    problem.repairs = problem.details === undefined ? 0 : (problem.repairs ?? 0) + 1;
    events.push({
      id: `${id}-reminder-${number}`,
      event: "reminder",
      ...common,
      ...details,
      ...growth,
    });
  }
  if (events.length > 0)
    Object.assign(problem, { toldMs: wallMs, details: undefined, isWorse: undefined });
  noteTold(problem, events[0] ?? {}, wallMs);
  if (end !== undefined && end.isTold !== true) {
    end.isTold = true;
    const { atMs: endedAtMs, ending } = end;
    if (!isSingle) events.push({ id: `${id}-ended`, event: "ended", ...common, endedAtMs, ending });
  }
  return events;
}
