/**
 * Follows how the workers of queues fare. giving-way.ts and faults.ts draw the conclusions. Every
 * node derives the records from the entries that it applies, so nothing is replicated. A node that
 * has missed entries knows less, and then suspects no worker.
 */
import { errorSummary } from "holdfast-protocol";
import type { AttemptEnd, StateMachine } from "../../../state/index.js";
import { type Claim, PeerRanking } from "./peer-ranking.js";
import { RecentCounts } from "./recent-counts.js";

export const MAX_WORKERS = 5_000;
export const MAX_FAILED_ITEMS = 20_000;
/** A full table drops its oldest part at once, because finding the oldest entry is slow. */
const KEPT_SHARE = 0.9;
/** A worker that restarts with the same owner within this time keeps its record. */
const EXITED_KEPT_MS = 3_600_000;
const SWEEP_EVERY_MS = 60_000;
/** Later attempts are not told apart. */
const MAX_ATTEMPT = 10;
/** Retries are claimed oldest first, so a worker's first failures are the likeliest evidence. */
const MAX_ITEMS_PER_WORKER = 200;
/** Fewer failures in a row are more likely bad items than a bad worker. */
const MIN_SERIES = 5;
/** The number of successes over which `usualFailures` is averaged. */
const AVERAGED_SUCCESSES = 16;

const NEVER = Number.POSITIVE_INFINITY;
const NO_FAILURES = { failures: 0, contrasts: 0, evidence: 0, refutedAt: NEVER, items: 0 };

/** The failures of a worker since its last success. */
export interface Series {
  readonly sinceMs: number;
  /** The position of the first failure in the order of all attempts. */
  readonly beganAt: number;
  failures: number;
  /** How often another worker has succeeded between two of the failures. */
  contrasts: number;
  /** The number of its items with which other workers have succeeded. */
  evidence: number;
  /** The position at which the first of those items succeeded. */
  refutedAt: number;
  /** The number of its items that are remembered. */
  items: number;
}

export interface WorkerRecord {
  readonly queue: QueueRecord;
  readonly key: string;
  /** The owner of the worker's leases, or "". A worker without an owner is a single lease. */
  readonly owner: string;
  readonly counts: RecentCounts;
  /** The lease of the last attempt that has ended. */
  lease: string;
  lastMs: number;
  lastError: string;
  failedAt: number;
  /** The highest attempt that has failed in the latest series. */
  highestAttempt: number;
  /** The number of successes since the last failure. */
  successes: number;
  series: Series | null;
  lastClaim: Claim | null;
}

interface Success {
  readonly worker: WorkerRecord;
  readonly at: number;
  readonly atMs: number;
  readonly claimedMs: number;
}

export interface LastFailure {
  readonly itemId: number;
  readonly atMs: number;
  readonly error: string;
}

export interface QueueRecord {
  readonly name: string;
  readonly workers: Map<string, WorkerRecord>;
  /** The workers that have made a claim. */
  readonly ranking: PeerRanking;
  lastSuccess: Success | null;
  lastFailure: LastFailure | null;
  /** The position of the last success in a first attempt, a second attempt, and so on. */
  readonly succeededAt: number[];
  /** A moving average of the number of failures that a worker has between two successes. */
  usualFailures: number;
}

interface RecordsCore {
  readonly machine: StateMachine;
}

interface FailedItem {
  readonly worker: WorkerRecord;
  readonly series: Series;
  readonly at: number;
}

/** The prefix keeps an owner's name apart from the ID of a lease. */
const keyOf = (owner: string, lease: string): string => (owner === "" ? lease : ` ${owner}`);

/**
 * Returns the length from which a series is unusual, if `usualFailures` precede a success.
 * If attempts fail at random, very few series get that long.
 */
const unusualLength = (usualFailures: number): number =>
  MIN_SERIES + Math.floor(10 * usualFailures);

/** Whether the worker's series is unusually long for its queue, and beside a peer's series. */
export const hasUnusualSeries = ({ series, queue }: WorkerRecord, peerFailures = 0): boolean =>
  series !== null && series.failures >= unusualLength(Math.max(queue.usualFailures, peerFailures));

export class WorkerRecords {
  readonly #core: RecordsCore;
  readonly #queues = new Map<string, QueueRecord>();
  /** All workers, the least recently active first. */
  readonly #workers = new Set<WorkerRecord>();
  /** The last failure of each item that awaits a retry, by the item's ID. */
  readonly #failed = new Map<number, FailedItem>();
  #attempts = 0;
  #sweptMs = 0;

  constructor(core: RecordsCore) {
    this.#core = core;
  }

  get size(): { readonly workers: number; readonly items: number } {
    return { workers: this.#workers.size, items: this.#failed.size };
  }

  of(queue: string): Iterable<WorkerRecord> {
    return this.#queues.get(queue)?.workers.values() ?? [];
  }

  lastFailure(queue: string): LastFailure | null {
    return this.#queues.get(queue)?.lastFailure ?? null;
  }

  find(name: string, lease: string): WorkerRecord | undefined {
    const owner = this.#core.machine.state.leases.get(lease)?.owner;
    return owner === undefined ? owner : this.#queues.get(name)?.workers.get(keyOf(owner, lease));
  }

  /** Returns the queues that can have a worker at fault. The state forgets an empty queue. */
  failingQueues(): Set<string> {
    const failed = [...this.#workers].filter(one => one.failedAt > 0 && one.queue.workers.size > 1);
    return new Set(failed.map(({ queue }) => queue.name));
  }

  itemsClaimed(queue: string, lease: string, token: number): void {
    // An empty claim reveals a peer that loses every race. An idle queue needs no records.
    if (token === 0 && !this.#queues.has(queue)) return;
    const worker = this.#recordOf(queue, lease);
    if (worker === null) return;
    const { state, clusterTimeMs: nowMs } = this.#core.machine;
    const { lastClaim: last } = worker;
    // An empty claim must not hide the item that the worker holds.
    if (token === 0 && last !== null && state.leases.has(last.lease)) last.askedMs = nowMs;
    else worker.lastClaim = { lease, token, atMs: nowMs, askedMs: nowMs };
    updateRank(worker);
  }

  attemptEnded({ queue, id, attempt, lease, claimedMs, outcome, error }: AttemptEnd): void {
    const nowMs = this.#core.machine.clusterTimeMs;
    const earlier = this.#failed.get(id);
    if (earlier !== undefined) this.#forgetItem(id, earlier);
    const worker = outcome === "deleted" ? null : this.#recordOf(queue, lease);
    if (worker === null) return;
    this.#touch(worker, lease, nowMs);
    const at = ++this.#attempts;
    if (outcome === "done") {
      const success = { worker, at, atMs: nowMs, claimedMs };
      noteSuccess(success, attempt);
      if (earlier !== undefined && earlier.worker !== worker) noteEvidence(earlier, success);
      return;
    }
    const series = noteFailure(worker, attempt, at, nowMs);
    // A stack trace would bury the rest of a finding or a table.
    worker.lastError = errorSummary(error).split("\n", 1)[0] ?? "";
    worker.queue.lastFailure = { itemId: id, atMs: nowMs, error: worker.lastError };
    if (outcome === "failed") this.#rememberItem(id, { worker, series, at });
  }

  /** Called after a snapshot was installed, which may hide successes. */
  restored(): void {
    for (const table of [this.#queues, this.#workers, this.#failed]) table.clear();
  }

  #rememberItem(id: number, item: FailedItem): void {
    if (item.series.items >= MAX_ITEMS_PER_WORKER) return;
    item.series.items++;
    this.#failed.set(id, item);
    if (this.#failed.size <= MAX_FAILED_ITEMS) return;
    for (const [oldest, failed] of this.#failed) {
      this.#forgetItem(oldest, failed);
      if (this.#failed.size <= MAX_FAILED_ITEMS * KEPT_SHARE) return;
    }
  }

  #forgetItem(id: number, { series }: FailedItem): void {
    this.#failed.delete(id);
    series.items--;
  }

  /** Returns null if the lease has ended. */
  #recordOf(name: string, lease: string): WorkerRecord | null {
    const owner = this.#core.machine.state.leases.get(lease)?.owner;
    if (owner === undefined) return null;
    const key = keyOf(owner, lease);
    return this.#queues.get(name)?.workers.get(key) ?? this.#add(name, key, owner);
  }

  #touch(worker: WorkerRecord, lease: string, nowMs: number): void {
    // Sorting the workers on every attempt would cost more than all the rest.
    if (Math.floor(nowMs / 1_000) > Math.floor(worker.lastMs / 1_000)) {
      this.#workers.delete(worker);
      this.#workers.add(worker);
    }
    worker.lease = lease;
    worker.lastMs = nowMs;
  }

  #add(name: string, key: string, owner: string): WorkerRecord {
    this.#dropExitedWorkers();
    if (this.#workers.size >= MAX_WORKERS) this.#dropOldWorkers();
    const queue = this.#queues.get(name) ?? {
      name,
      workers: new Map(),
      ranking: new PeerRanking(),
      lastSuccess: null,
      lastFailure: null,
      succeededAt: [],
      usualFailures: 0,
    };
    this.#queues.set(name, queue);
    const worker: WorkerRecord = {
      queue,
      key,
      owner,
      counts: new RecentCounts(),
      lease: "",
      lastMs: 0,
      lastError: "",
      failedAt: 0,
      highestAttempt: 0,
      successes: 0,
      series: null,
      lastClaim: null,
    };
    queue.workers.set(key, worker);
    this.#workers.add(worker);
    return worker;
  }

  #dropOldWorkers(): void {
    for (const worker of this.#workers) {
      this.#drop(worker);
      if (this.#workers.size <= MAX_WORKERS * KEPT_SHARE) return;
    }
  }

  /** The default owner changes with each restart, so every deployment leaves records behind. */
  #dropExitedWorkers(): void {
    const { state, clusterTimeMs: nowMs } = this.#core.machine;
    if (nowMs - this.#sweptMs < SWEEP_EVERY_MS) return;
    this.#sweptMs = nowMs;
    for (const worker of this.#workers) {
      const { lease, lastMs, lastClaim, queue } = worker;
      if (nowMs - Math.max(lastMs, lastClaim?.askedMs ?? 0) < EXITED_KEPT_MS) continue;
      // A failing worker is reported only while its queue has another record.
      if (worker === queue.lastSuccess?.worker) continue;
      if (!state.leases.has(lastClaim?.lease ?? lease)) this.#drop(worker);
    }
  }

  #drop(worker: WorkerRecord): void {
    const { queue, key } = worker;
    this.#workers.delete(worker);
    queue.workers.delete(key);
    queue.ranking.delete(key);
    if (queue.workers.size === 0) this.#queues.delete(queue.name);
  }
}

function updateRank({ queue, key, series, lastClaim }: WorkerRecord): void {
  if (lastClaim !== null) queue.ranking.update(key, series?.failures ?? 0, lastClaim);
}

function noteSuccess(success: Success, attempt: number): void {
  const { worker, at, atMs } = success;
  const { queue } = worker;
  // One outage or one repaired host must not make long series look usual.
  const failures = Math.min(worker.series?.failures ?? 0, MIN_SERIES + 2 * queue.usualFailures);
  queue.usualFailures += (failures - queue.usualFailures) / AVERAGED_SUCCESSES;
  queue.lastSuccess = success;
  queue.succeededAt[Math.min(attempt, MAX_ATTEMPT)] = at;
  worker.counts.add(atMs, "done");
  worker.successes++;
  worker.series = null;
  updateRank(worker);
}

function noteFailure(worker: WorkerRecord, attempt: number, at: number, nowMs: number): Series {
  if (worker.series === null) {
    worker.series = { ...NO_FAILURES, sinceMs: nowMs, beganAt: at };
    worker.highestAttempt = 0;
  } else if ((worker.queue.lastSuccess?.at ?? 0) > worker.failedAt) {
    worker.series.contrasts++;
  }
  worker.series.failures++;
  worker.counts.add(nowMs, "failed");
  worker.successes = 0;
  worker.failedAt = at;
  worker.highestAttempt = Math.max(worker.highestAttempt, attempt);
  updateRank(worker);
  return worker.series;
}

/** Records that another worker has succeeded with an item that a worker had failed. */
function noteEvidence({ worker, series, at: failedAt }: FailedItem, success: Success): void {
  worker.counts.add(success.atMs, "evidence");
  // If the other worker has failed since then too, both may have met the same outage. That cannot
  // explain an item that failed after the other workers were already completing such items.
  if (success.worker.failedAt < failedAt || failedAt > series.refutedAt) series.evidence++;
  series.refutedAt = Math.min(series.refutedAt, success.at);
}
