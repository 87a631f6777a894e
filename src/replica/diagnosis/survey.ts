/**
 * Examines all locks, work queues and jobs in small steps. Examining 10,000 locks takes a few
 * milliseconds, spread over many event-loop iterations. Lists, findings and searches use the
 * resulting survey. All requests within one second share a single survey.
 */
import {
  holdingsOf,
  type LockFacts,
  listJobs,
  listQueueItems,
  listSlotRuns,
  listWorkQueues,
  lockFacts,
  type ReadonlyState,
  type StateMachine,
  scanLocks,
  usualHoldMs,
  type WorkQueueView,
} from "../../state/index.js";
import type { SilentLease } from "../leases/last-keepalives.js";
import { byUrgency, type Finding, type Moment } from "./finding.js";
import { jobFindings } from "./job-findings.js";
import { isElection, longWait, mayWaitLong, silentHolder, stuckProgress } from "./lock-findings.js";
import type { WaitingWorker } from "./node-report.js";
import { queueFindings } from "./queue-findings.js";
import { silentWorker } from "./silent-worker.js";

/** Limits on how much is examined in one step. */
const LOCKS_A_STEP = 100;
const OTHERS_A_STEP = 20;
/** Limits on how much is examined in a whole survey. */
const MAX_LOCKS = 100_000;
const MAX_OTHERS = 20_000;
const MAX_FINDINGS = 5_000;
/** The maximum number of locks without waiters that the survey lists. */
const MAX_IDLE = 20_000;
/** The maximum number of recently released locks. These locks appear only in search results. */
const MAX_FREE = 20_000;
const MAX_DEAD = 100;
const MAX_HELD = 100;

export interface LockRow {
  readonly name: string;
  readonly kind: "lock" | "election";
  /** The cluster time at which the first waiter was queued, or Infinity if there is none. */
  readonly waitingSinceMs: number;
  /** The cluster time at which the lock was granted, or Infinity if it is free. */
  readonly heldSinceMs: number;
}

export interface NamedRow {
  readonly kind: "queue" | "job";
  readonly name: string;
}

/** The owners of a queue's workers, by lease. */
export type Workers = ReadonlyMap<string, string>;

export interface Survey {
  /** Sorted most severe first. */
  readonly findings: readonly Finding[];
  /** Locks with the longest wait come first, followed by held locks, oldest grant first. */
  readonly locks: readonly LockRow[];
  /** The names of locks that were held recently and are now free. */
  readonly free: readonly string[];
  readonly others: readonly NamedRow[];
  readonly workers: ReadonlyMap<string, Workers>;
  /** True if the survey reached a limit and did not examine everything. */
  readonly isPartial: boolean;
}

export interface SurveyInput {
  /** A getter, because a snapshot may replace the state machine during the survey. */
  readonly machine: () => StateMachine;
  readonly moment: Moment;
  readonly silent: readonly SilentLease[];
  readonly waiting: readonly WaitingWorker[];
}

class Collected {
  readonly findings: Finding[] = [];
  readonly awaited: LockRow[] = [];
  readonly idle: LockRow[] = [];
  readonly free: string[] = [];
  readonly others: NamedRow[] = [];
  readonly workers = new Map<string, Map<string, string>>();
  /** The locks that already have a finding. */
  readonly explained = new Set<string>();
  isPartial = false;

  add(finding: Finding | null): void {
    if (finding === null) return;
    if (this.findings.length < MAX_FINDINGS) this.findings.push(finding);
    else this.isPartial = true;
  }

  worker(queue: string, lease: string, owner: string): void {
    const found = this.workers.get(queue);
    if (found === undefined) this.workers.set(queue, new Map([[lease, owner]]));
    else if (owner !== "" || !found.has(lease)) found.set(lease, owner);
  }
}

/** Whether a survey could find anything. */
export const hasSubjects = (state: ReadonlyState): boolean =>
  state.lockQueues.occupied + state.workQueues.records.size + state.expectations.lock.size > 0 ||
  listJobs(state, "", "", 1).jobs.length > 0;

/** Each call of the generator's `next` performs one step of the survey. */
export function* takeSurvey(input: SurveyInput): Generator<void, Survey, undefined> {
  const all = new Collected();
  yield* silentLeases(input, all);
  yield* locks(input, all);
  yield* workers(input, all);
  yield* queues(input, all);
  yield* jobs(input, all);
  const bySince = (a: LockRow, b: LockRow): number =>
    a.waitingSinceMs - b.waitingSinceMs || a.heldSinceMs - b.heldSinceMs;
  all.awaited.sort(bySince);
  yield;
  all.idle.sort((a, b) => a.heldSinceMs - b.heldSinceMs);
  yield;
  return {
    findings: all.findings.sort(byUrgency),
    locks: [...all.awaited, ...all.idle],
    free: all.free,
    others: all.others,
    workers: all.workers,
    isPartial: all.isPartial,
  };
}

function* silentLeases({ machine, moment, silent }: SurveyInput, all: Collected) {
  for (const lastKeepAlive of silent) {
    const queues = new Map<string, number>();
    for (const { request, name, isHeld } of holdingsOf(
      machine().state,
      lastKeepAlive.lease,
      MAX_HELD,
    )) {
      if (!isHeld) continue;
      if (request === null) queues.set(name, (queues.get(name) ?? 0) + 1);
      else {
        const lock = request.request.name;
        all.explained.add(lock);
        const facts = { ...lockFacts(machine().state, lock), holder: request };
        all.add(silentHolder(moment, facts, lastKeepAlive));
      }
    }
    const owner = machine().state.leases.get(lastKeepAlive.lease)?.owner ?? "";
    for (const [queue, items] of queues)
      all.add(silentWorker(moment, { queue, items, owner, lastKeepAlive }));
    yield;
  }
}

function* locks({ machine, moment }: SurveyInput, all: Collected) {
  let after: string | null = "";
  for (let seen = 0; after !== null && seen < MAX_LOCKS; seen += LOCKS_A_STEP) {
    after = scanLocks(machine().state, after, LOCKS_A_STEP, facts =>
      lock(machine(), moment, facts, all),
    );
    yield;
  }
  if (after !== null) all.isPartial = true;
}

function lock(machine: StateMachine, moment: Moment, facts: LockFacts, all: Collected): void {
  const { name, waiter, holder, holderCount, waiterCount } = facts;
  if (holderCount + waiterCount === 0) {
    if (all.free.length < MAX_FREE) all.free.push(name);
    return;
  }
  const isAwaited = waiterCount > 0;
  const row: LockRow = {
    name,
    kind: isElection(facts) ? "election" : "lock",
    waitingSinceMs: waiter?.request?.enteredMs ?? Number.POSITIVE_INFINITY,
    heldSinceMs: holder?.request?.grantedMs ?? Number.POSITIVE_INFINITY,
  };
  if (isAwaited) all.awaited.push(row);
  else if (all.idle.length < MAX_IDLE) all.idle.push(row);
  else all.isPartial = true;
  if (holderCount === 0 || all.explained.has(name)) return;
  all.add(lockFinding(machine, moment, facts));
}

/** Returns the finding, if any, about a lock whose holder is alive. */
export function lockFinding(
  machine: StateMachine,
  moment: Moment,
  facts: LockFacts,
): Finding | null {
  const stuck = stuckProgress(moment, facts);
  if (stuck !== null || !mayWaitLong(moment, facts)) return stuck;
  return longWait(moment, facts, usualHoldMs(machine.state, facts.name));
}

function* workers({ machine, waiting }: SurveyInput, all: Collected) {
  waiting.forEach(({ queue, lease, owner }, at) => {
    all.worker(queue, lease === "" ? `waits ${at}` : lease, owner);
  });
  let seen = 0;
  for (const [queue, lease] of machine().state.workQueues.claims()) {
    if (!(all.workers.get(queue)?.has(lease) ?? false))
      all.worker(queue, lease, machine().state.leases.get(lease)?.owner ?? "");
    if (++seen % LOCKS_A_STEP === 0) yield;
    if (seen >= MAX_LOCKS) break;
  }
}

function* queues({ machine, moment }: SurveyInput, all: Collected) {
  let after = "";
  for (let seen = 0; seen < MAX_OTHERS; seen += OTHERS_A_STEP) {
    const { queues: found, more } = listWorkQueues(machine().state, "", after, OTHERS_A_STEP);
    for (const queue of found) {
      all.others.push({ kind: "queue", name: queue.name });
      for (const one of findingsOfQueue(machine(), moment, queue)) all.add(one);
    }
    yield;
    if (!more) return;
    after = found.at(-1)?.name ?? after;
  }
  all.isPartial = true;
}

export function findingsOfQueue(
  machine: StateMachine,
  moment: Moment,
  queue: WorkQueueView,
): Finding[] {
  const { name, counts, settings } = queue;
  const mayBlock = counts.dead > 0 && settings.blockOnDead;
  const dead = mayBlock ? listQueueItems(machine.state, name, 0, MAX_DEAD, true).items : [];
  return queueFindings(
    moment,
    queue,
    dead.find(({ blocks }) => blocks),
  );
}

function* jobs({ machine, moment }: SurveyInput, all: Collected) {
  let after = "";
  for (let seen = 0; seen < MAX_OTHERS; seen += OTHERS_A_STEP) {
    const { jobs: found, more } = listJobs(machine().state, "", after, OTHERS_A_STEP);
    for (const { name } of found) {
      all.others.push({ kind: "job", name });
      for (const one of findingsOfJob(machine(), moment, name)) all.add(one);
    }
    yield;
    if (!more) return;
    after = found.at(-1)?.name ?? after;
  }
  all.isPartial = true;
}

export const findingsOfJob = (machine: StateMachine, moment: Moment, name: string): Finding[] =>
  jobFindings(moment, name, limit => listSlotRuns(machine.state, name, null, limit).runs);
