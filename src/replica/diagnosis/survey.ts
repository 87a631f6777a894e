/**
 * Examines all locks, sets, work queues and jobs in small steps. Examining 10,000 locks takes a few
 * milliseconds, spread over many event-loop iterations. Lists, findings and searches use the
 * resulting survey. All requests within one second share a single survey.
 *
 * Nothing accounts for a survey's memory, and the previous survey is kept while the next survey is
 * taken. The limits below therefore keep each table to a few MiB.
 */

import {
  holdingsOf,
  type LockFacts,
  listJobNames,
  listWorkQueues,
  lockFacts,
  type QueueItem,
  type ReadonlyState,
  type StateMachine,
  scanLocks,
  viewWorkQueue,
  type WorkQueueView,
} from "../../state/index.js";
import { MAX_SILENT, type SilentLease } from "../features/leases/last-keepalives.js";
import { emptyQueues } from "../features/queues/empty-queues.js";
import { byUrgency, type Finding, type Moment, needsPerson } from "./findings/finding.js";
import { examineJob } from "./jobs/examine-job.js";
import type { Observation, Observations } from "./jobs/job-observation.js";
import { crashLoop } from "./locks/crash-loop.js";
import { type Cycle, deadlockFinding, WaitCycles } from "./locks/deadlocks.js";
import {
  isElection,
  lockFinding,
  missingHolder,
  restoredHolder,
  silentHolder,
} from "./locks/lock-findings.js";
import type { WaitingWorker } from "./members/node-report.js";
import { type ExaminedSet, examineSet, isJudgedAsSet } from "./partitions/set-findings.js";
import { failingWorker } from "./queues/failing-worker.js";
import { queueFindings } from "./queues/queue-findings.js";
import { silentWorker } from "./queues/silent-worker.js";
import { tenantFindings, tenantsOf } from "./queues/tenant-findings.js";
import { type Claims, workerFindings } from "./queues/worker-findings.js";
import { type Consumers, findConsumers } from "./state/consumers.js";

/** Limits on how much is examined in one step. */
const LOCKS_A_STEP = 100;
const OTHERS_A_STEP = 20;
/** Limits on how much is examined in a whole survey. */
const MAX_LOCKS = 100_000;
const MAX_OTHERS = 20_000;
/** Notices have their own limit, so that they cannot displace more severe findings. */
const MAX_FINDING_BYTES = 3 * 1024 * 1024;
/** The heap that a finding and its entry in the history use, apart from their text. */
const FINDING_BYTES = 700;
/** The maximum number of listed locks with waiters, of partitions, and of other locks. */
const MAX_ROWS = 20_000;
/** The maximum number of queues whose claims and workers are collected. */
const MAX_CLAIMED_QUEUES = 10_000;
/** The maximum number of recently released locks. These locks appear only in search results. */
const MAX_FREE = 20_000;
const MAX_CYCLES = 100;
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
  readonly kind: "queue" | "job" | "partitions";
  readonly name: string;
}

/** The owners of a queue's workers, by lease. */
export type Workers = ReadonlyMap<string, string>;

export interface Survey {
  /** Sorted most severe first. */
  readonly findings: readonly Finding[];
  /** Sorted by longest wait, then by oldest grant. Partitions without waiters come last. */
  readonly locks: readonly LockRow[];
  /** The names of locks that were held recently and are now free. */
  readonly free: readonly string[];
  readonly others: readonly NamedRow[];
  readonly workers: ReadonlyMap<string, Workers>;
  /** The claims of each queue whose workers all send keep-alives. */
  readonly claims: ReadonlyMap<string, Claims>;
  /** The cycles behind the `deadlock` findings, which show names that a caller may not see. */
  readonly cycles: readonly Cycle[];
  readonly consumers: Consumers;
  readonly observations: Observations;
  readonly sets: readonly ExaminedSet[];
  readonly silent: ReadonlyMap<string, SilentLease>;
  /** True if the survey reached a limit and did not examine everything. */
  readonly isPartial: boolean;
}

export interface SurveyInput {
  /** A getter, because a snapshot may replace the state machine during the survey. */
  readonly machine: () => StateMachine;
  readonly moment: Moment;
  readonly silent: readonly SilentLease[];
  readonly waiting: readonly WaitingWorker[];
  /** The queues in which a worker may be at fault. */
  readonly failingQueues?: Iterable<string>;
  /** The queues that have had items in the last hour. */
  readonly activeQueues?: readonly string[];
  /** The observations of the previous survey, if there was one. */
  readonly observations?: Observations | undefined;
  readonly sets?: readonly ExaminedSet[] | undefined;
  /** Whether the time of the current event-loop iteration is used up. */
  readonly mustYield: () => boolean;
}

/** The summary and the details are parts of the cause, and share its memory. */
const textBytes = ({ name, cause, advice = "", command = "" }: Finding): number =>
  name.length + cause.length + advice.length + command.length;

class Collected {
  findings: Finding[] = [];
  readonly awaited: LockRow[] = [];
  readonly idle: LockRow[] = [];
  readonly partitions: LockRow[] = [];
  readonly free: string[] = [];
  readonly others: NamedRow[] = [];
  readonly workers = new Map<string, Map<string, string>>();
  /** The locks that already have a finding. */
  readonly explained = new Set<string>();
  readonly silentQueues = new Set<string>();
  readonly claims = new Map<string, Claims>();
  readonly waits = new WaitCycles();
  readonly observations = new Map<string, Observation>();
  isPartial = false;
  readonly #bytes = { notices: 0, severe: 0 };

  add(finding: Finding | null): void {
    if (finding === null) return;
    const kind = needsPerson(finding) ? "severe" : "notices";
    if (this.#bytes[kind] >= MAX_FINDING_BYTES) {
      this.isPartial = true;
      return;
    }
    this.#bytes[kind] += FINDING_BYTES + textBytes(finding);
    this.findings.push(finding);
  }

  claim(queue: string, item: QueueItem): void {
    if (this.silentQueues.has(queue)) return;
    const found: Claims = this.claims.get(queue) ?? {
      oldest: item,
      startsMs: [],
      oldestByTenant: new Map(),
    };
    if (item.sinceMs < found.oldest.sinceMs) found.oldest = item;
    found.startsMs.push(item.sinceMs);
    const { tenant, sinceMs } = item;
    if (tenant !== undefined && sinceMs <= (found.oldestByTenant.get(tenant) ?? sinceMs))
      found.oldestByTenant.set(tenant, sinceMs);
    this.claims.set(queue, found);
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
  state.partitions.sets.size > 0 ||
  listJobNames(state, "", "", 1).names.length > 0;

/** Each call of the generator's `next` performs one step of the survey. */
export function* takeSurvey(input: SurveyInput): Generator<void, Survey, undefined> {
  const all = new Collected();
  yield* silentLeases(input, all);
  yield* locks(input, all);
  const cycles = yield* deadlocks(input, all);
  yield* permanentLocks(input, all);
  yield* failingElections(input, all);
  const silent = new Map(input.silent.map(one => [one.lease, one]));
  const sets = yield* partitionSets(input, all, silent);
  yield* workers(input, all);
  yield* failingWorkers(input, all);
  yield* queues(input, all);
  yield* jobs(input, all);
  const consumers = yield* findConsumers(() => input.machine().state);
  const bySince = (a: LockRow, b: LockRow): number =>
    a.waitingSinceMs - b.waitingSinceMs || a.heldSinceMs - b.heldSinceMs;
  all.awaited.sort(bySince);
  yield;
  all.idle.sort((a, b) => a.heldSinceMs - b.heldSinceMs);
  yield;
  return {
    findings: all.findings.sort(byUrgency),
    locks: [...all.awaited, ...all.idle, ...all.partitions],
    free: all.free,
    others: all.others,
    workers: all.workers,
    claims: all.claims,
    cycles,
    consumers,
    sets,
    silent,
    observations: all.observations,
    isPartial: all.isPartial,
  };
}

function* silentLeases({ machine, moment, silent }: SurveyInput, all: Collected) {
  if (silent.length >= MAX_SILENT) all.isPartial = true;
  for (const lastKeepAlive of silent) {
    const queues = new Map<string, number>();
    for (const { request, name, isHeld } of holdingsOf(
      machine().state,
      lastKeepAlive.lease,
      MAX_HELD,
    )) {
      if (!isHeld) continue;
      if (request === null) queues.set(name, (queues.get(name) ?? 0) + 1);
      else if (!isJudgedAsSet(machine().state, request.request.name)) {
        const lock = request.request.name;
        all.explained.add(lock);
        const facts = { ...lockFacts(machine().state, lock), holder: request };
        const restored = restoredHolder(machine().state, moment, facts);
        all.add(restored ?? silentHolder(moment, facts, lastKeepAlive));
      }
    }
    const owner = machine().state.leases.get(lastKeepAlive.lease)?.owner ?? "";
    for (const [queue, items] of queues) {
      all.silentQueues.add(queue);
      all.add(silentWorker(moment, { queue, items, owner, lastKeepAlive }));
    }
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
  const isPartition = isJudgedAsSet(machine.state, name);
  const unawaited = isPartition ? all.partitions : all.idle;
  const rows = isAwaited ? all.awaited : unawaited;
  if (rows.length < MAX_ROWS) rows.push(row);
  else all.isPartial = true;
  if (holderCount === 0 || isPartition || all.explained.has(name)) return;
  all.add(lockFinding(machine.state, moment, facts));
  if (!isAwaited) return;
  if (all.waits.isFull) all.isPartial = true;
  else all.waits.add(machine.state, moment, facts);
}

/**
 * Reports each cycle once. The cycle replaces the findings about its individual locks, except that
 * a cycle that is only a notice leaves their warnings.
 */
function* deadlocks({ machine, moment }: SurveyInput, all: Collected) {
  const cycles = yield* all.waits.find();
  if (cycles.length === 0) return cycles;
  const keys = new Set(cycles.flat().map(({ holds }) => holds.key));
  const uncertain = new Set<string>();
  const found: Finding[] = [];
  if (cycles.length > MAX_CYCLES) all.isPartial = true;
  const shown = cycles.slice(0, MAX_CYCLES);
  for (const cycle of shown) {
    const finding = deadlockFinding(machine().state, moment, cycle, () => true);
    if (finding !== null) found.push(finding);
    if (finding?.severity === "notice") for (const { holds } of cycle) uncertain.add(holds.key);
    yield;
  }
  all.findings = all.findings.filter(
    ({ key = "", severity }) => !keys.has(key) || (uncertain.has(key) && severity !== "notice"),
  );
  for (const finding of found) all.add(finding);
  return shown;
}

function* permanentLocks({ machine, moment }: SurveyInput, all: Collected) {
  for (let from: string | null = ""; from !== null; ) {
    const { state } = machine();
    const names: string[] = [];
    state.expectations.lock.scan(from, null, name => names.push(name) <= LOCKS_A_STEP);
    from = names[LOCKS_A_STEP] ?? null;
    for (const name of names.slice(0, LOCKS_A_STEP)) {
      const facts = lockFacts(state, name);
      all.add(missingHolder(state, moment, facts) ?? crashLoop(state, moment, facts));
    }
    if (from !== null) yield;
  }
}

function* failingElections({ machine, moment }: SurveyInput, all: Collected) {
  let seen = 0;
  for (const name of moment.failures?.failingElections(moment.nowMs) ?? []) {
    if (++seen % LOCKS_A_STEP === 0) yield;
    const { state } = machine();
    if (state.expectations.lock.get(name)?.permanent !== true)
      all.add(crashLoop(state, moment, lockFacts(state, name)));
  }
}

function* partitionSets(
  { machine, moment, sets = [] }: SurveyInput,
  all: Collected,
  silent: Survey["silent"],
) {
  const before = new Map(sets.map(one => [one.name, one]));
  const examined: ExaminedSet[] = [];
  for (const { name } of machine().state.partitions.sets.values("", null)) {
    yield;
    const { state } = machine();
    const set = state.partitions.get(name);
    if (set === undefined) continue;
    const found = examineSet(state, moment, set, silent, before.get(name));
    examined.push(found);
    all.others.push({ kind: "partitions", name });
    all.add(found.finding);
  }
  return examined;
}

function* workers({ machine, waiting }: SurveyInput, all: Collected) {
  waiting.forEach(({ queue, lease, owner }, at) => {
    all.worker(queue, lease === "" ? `waits ${at}` : lease, owner);
  });
  let seen = 0;
  for (const [queue, item] of machine().state.workQueues.claims()) {
    if (++seen % LOCKS_A_STEP === 0) yield;
    if (seen > MAX_LOCKS) break;
    if (all.workers.size >= MAX_CLAIMED_QUEUES && !all.workers.has(queue)) {
      all.isPartial = true;
      continue;
    }
    const { lease } = item;
    all.claim(queue, item);
    if (!(all.workers.get(queue)?.has(lease) ?? false))
      all.worker(queue, lease, machine().state.leases.get(lease)?.owner ?? "");
  }
}

function* failingWorkers({ machine, moment, failingQueues = [] }: SurveyInput, all: Collected) {
  for (const name of failingQueues) {
    const { state } = machine();
    // A worker that pauses neither holds an item nor waits for one.
    for (const { owner, fault } of moment.workersOf?.(name) ?? [])
      if (fault !== undefined && state.leases.has(fault.lease))
        all.worker(name, fault.lease, owner);
    for (const one of failingWorker(moment, viewWorkQueue(state, name))) all.add(one);
    yield;
  }
}

function* queues({ machine, moment, activeQueues = [] }: SurveyInput, all: Collected) {
  const empty = new Set(emptyQueues(machine().state, all.workers, activeQueues));
  for (const name of empty) all.others.push({ kind: "queue", name });
  let after = "";
  for (let seen = 0; seen < MAX_OTHERS; seen += OTHERS_A_STEP) {
    const { queues: found, more } = listWorkQueues(machine().state, "", after, OTHERS_A_STEP);
    for (const queue of found) {
      if (!empty.has(queue.name)) all.others.push({ kind: "queue", name: queue.name });
      const claims = all.claims.get(queue.name);
      for (const one of yield* findingsOfQueue(machine, moment, queue, claims)) all.add(one);
    }
    yield;
    if (!more) return;
    after = found.at(-1)?.name ?? after;
  }
  all.isPartial = true;
}

export function* findingsOfQueue(
  machine: () => StateMachine,
  moment: Moment,
  listed: WorkQueueView,
  claims: Claims | undefined,
): Generator<void, Finding[], undefined> {
  const tenants =
    listed.tenantConfig &&
    (yield* tenantsOf(machine().state, moment, listed.name, claims?.oldestByTenant));
  const { state } = machine();
  const queue = tenants === null ? listed : viewWorkQueue(state, listed.name);
  return [
    ...workerFindings(state, moment, queue, claims, tenants),
    ...queueFindings(state, moment, queue, tenants),
    ...(tenants === null ? [] : tenantFindings(state, moment, queue, tenants)),
  ];
}

function* jobs(input: SurveyInput, all: Collected) {
  const { machine, moment, mustYield, observations } = input;
  const lostHosts = new Set<string>();
  let after = "";
  for (let seen = 0; seen < MAX_OTHERS; seen += OTHERS_A_STEP) {
    const { names, more } = listJobNames(machine().state, "", after, OTHERS_A_STEP);
    for (const name of names) {
      // The cost of a job depends on its schedule and on the length of its history.
      if (mustYield()) yield;
      const { state } = machine();
      all.others.push({ kind: "job", name });
      const { findings, seen } = examineJob(state, moment, name, observations?.get(name));
      if (seen !== null) all.observations.set(name, seen);
      for (const one of findings) {
        if (!lostHosts.has(one.cause)) all.add(one);
        if (one.code === "host-lost") lostHosts.add(one.cause);
      }
    }
    yield;
    if (!more) return;
    after = names.at(-1) ?? after;
  }
  all.isPartial = true;
}
