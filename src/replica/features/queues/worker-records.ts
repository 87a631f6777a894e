/**
 * Follows how the workers of queues fare, and finds the workers that are at fault. A worker is at
 * fault only if other workers have succeeded with items that it failed. Every node derives this
 * from the entries that it applies, so nothing is replicated. A node that has missed entries knows
 * less, and then blames no worker.
 */
import type { AttemptEnd, StateMachine } from "../../../state/index.js";
import { RecentCounts } from "./recent-counts.js";

export const MAX_WORKERS = 5_000;
export const MAX_FAILED_ITEMS = 20_000;
/** A full table drops its oldest part at once, because finding the oldest entry is slow. */
const KEPT_SHARE = 0.9;
/** Later attempts are not told apart. */
const MAX_ATTEMPT = 10;
const NEVER = Number.POSITIVE_INFINITY;
/** Retries are claimed oldest first, so a worker's first failures are the likeliest evidence. */
const MAX_ITEMS_PER_WORKER = 200;
/** With fewer failures or less evidence, an unreliable service could make any worker look broken. */
const MIN_FAILURES = 5;
const MIN_EVIDENCE = 3;
/** Other workers count as active for this long after a success, or after one while they are busy. */
const IDLE_OTHERS_MS = 2 * 60_000;
const BUSY_OTHERS_MS = 3_600_000;

const NO_FAILURES = { failures: 0, highestAttempt: 0, evidence: 0, refutedAt: NEVER, items: 0 };

/** The failures of a worker since its last success. */
export interface Series {
  readonly sinceMs: number;
  /** The position of the first failure in the order of all attempts. */
  readonly beganAt: number;
  failures: number;
  highestAttempt: number;
  /** The number of its items with which other workers have succeeded. */
  evidence: number;
  /** The position at which the first of those items succeeded. */
  refutedAt: number;
  /** The number of its items that are remembered. */
  items: number;
}

export interface WorkerRecord {
  readonly queue: QueueRecord;
  /** The owner of the worker's leases, or "". A worker without an owner is a single lease. */
  readonly owner: string;
  readonly counts: RecentCounts;
  lease: string;
  lastMs: number;
  lastError: string;
  failedAt: number;
  series: Series | null;
}

interface RecordsCore {
  readonly machine: StateMachine;
  clusterNowMs(): number;
}

interface QueueRecord {
  readonly name: string;
  readonly workers: Map<string, WorkerRecord>;
  succeededMs: number;
  /** The position of the last success in a first attempt, a second attempt, and so on. */
  readonly succeededAt: number[];
}

interface FailedItem {
  readonly worker: WorkerRecord;
  readonly series: Series;
  readonly at: number;
}

/** The prefix keeps an owner's name apart from the ID of a lease. */
const keyOf = (owner: string, lease: string): string => (owner === "" ? lease : ` ${owner}`);

/** A worker that has not failed since the first evidence may just have seen the end of an outage. */
const isSuspect = ({ series, failedAt }: WorkerRecord): boolean =>
  series !== null &&
  series.failures >= MIN_FAILURES &&
  series.evidence >= MIN_EVIDENCE &&
  failedAt > series.refutedAt;

/**
 * Some items never succeed in their first attempts, and workers that take turns may share the
 * attempts unevenly. Another worker must therefore have succeeded in an attempt that is as early.
 */
const isComparable = ({ series, queue }: WorkerRecord): boolean =>
  series !== null &&
  queue.succeededAt.some((at, attempt) => attempt <= series.highestAttempt && at > series.beganAt);

export const isAtFault = (worker: WorkerRecord): boolean =>
  isSuspect(worker) && isComparable(worker);

export class WorkerRecords {
  readonly #core: RecordsCore;
  readonly #queues = new Map<string, QueueRecord>();
  /** All workers, the least recently active first. */
  readonly #workers = new Set<WorkerRecord>();
  /** The last failure of each item that awaits a retry, by the item's ID. */
  readonly #failed = new Map<number, FailedItem>();
  #attempts = 0;

  constructor(core: RecordsCore) {
    this.#core = core;
  }

  get size(): { readonly workers: number; readonly items: number } {
    return { workers: this.#workers.size, items: this.#failed.size };
  }

  of(queue: string): Iterable<WorkerRecord> {
    return this.#queues.get(queue)?.workers.values() ?? [];
  }

  /** Returns the queues that have a worker at fault. The state forgets a queue while it is empty. */
  failingQueues(): Set<string> {
    return new Set([...this.#workers].filter(isAtFault).map(({ queue }) => queue.name));
  }

  /** Whether other workers should get the next items, so that they can be compared with this one. */
  needsComparison(name: string, lease: string): boolean {
    const worker = this.#find(name, lease);
    return worker !== undefined && isSuspect(worker) && !isComparable(worker);
  }

  /** Whether the worker is at fault, and other workers are there to take its items. */
  mustGiveWay(name: string, lease: string): boolean {
    const worker = this.#find(name, lease);
    if (worker === undefined || !isAtFault(worker)) return false;
    const { state } = this.#core.machine;
    const claimed = state.workQueues.get(name)?.counts.claimed ?? 0;
    const areOthersBusy = claimed > state.workQueues.countClaims(lease);
    const idleMs = this.#core.clusterNowMs() - worker.queue.succeededMs;
    return idleMs < (areOthersBusy ? BUSY_OTHERS_MS : IDLE_OTHERS_MS);
  }

  attemptEnded({ queue, id, attempt, lease, outcome, error }: AttemptEnd): void {
    const { state, clusterTimeMs: nowMs } = this.#core.machine;
    const earlier = this.#failed.get(id);
    if (earlier !== undefined) this.#forgetItem(id, earlier);
    const owner = state.leases.get(lease)?.owner;
    if (outcome === "deleted" || owner === undefined) return;
    const worker = this.#recordOf(queue, lease, owner, nowMs);
    const at = ++this.#attempts;
    worker.counts.add(nowMs, outcome === "done");
    if (outcome === "done") {
      worker.series = null;
      worker.queue.succeededMs = nowMs;
      worker.queue.succeededAt[Math.min(attempt, MAX_ATTEMPT)] = at;
      if (earlier !== undefined) refute(earlier, worker, at);
      return;
    }
    worker.failedAt = at;
    // A stack trace would bury the rest of a finding or a table.
    worker.lastError = error.split("\n", 1)[0] ?? "";
    worker.series ??= { ...NO_FAILURES, sinceMs: nowMs, beganAt: at };
    worker.series.failures++;
    worker.series.highestAttempt = Math.max(worker.series.highestAttempt, attempt);
    if (outcome === "failed") this.#rememberItem(id, { worker, series: worker.series, at });
  }

  /** Called after a snapshot was installed, which may hide successes. */
  restored(): void {
    for (const table of [this.#queues, this.#workers, this.#failed]) table.clear();
  }

  #find(name: string, lease: string): WorkerRecord | undefined {
    const owner = this.#core.machine.state.leases.get(lease)?.owner;
    return owner === undefined ? owner : this.#queues.get(name)?.workers.get(keyOf(owner, lease));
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

  #recordOf(name: string, lease: string, owner: string, nowMs: number): WorkerRecord {
    const key = keyOf(owner, lease);
    const worker = this.#queues.get(name)?.workers.get(key) ?? this.#add(name, key, owner);
    // Sorting the workers on every attempt would cost more than all the rest.
    if (Math.floor(nowMs / 1_000) > Math.floor(worker.lastMs / 1_000)) {
      this.#workers.delete(worker);
      this.#workers.add(worker);
    }
    worker.lease = lease;
    worker.lastMs = nowMs;
    return worker;
  }

  #add(name: string, key: string, owner: string): WorkerRecord {
    if (this.#workers.size >= MAX_WORKERS) this.#dropOldWorkers();
    const queue = this.#queues.get(name) ?? {
      name,
      workers: new Map(),
      succeededMs: -NEVER,
      succeededAt: [],
    };
    this.#queues.set(name, queue);
    const history = { lease: "", lastMs: 0, lastError: "", failedAt: 0, series: null };
    const worker: WorkerRecord = { queue, owner, counts: new RecentCounts(), ...history };
    queue.workers.set(key, worker);
    this.#workers.add(worker);
    return worker;
  }

  #dropOldWorkers(): void {
    for (const worker of this.#workers) {
      const { queue, owner, lease } = worker;
      this.#workers.delete(worker);
      queue.workers.delete(keyOf(owner, lease));
      if (queue.workers.size === 0) this.#queues.delete(queue.name);
      if (this.#workers.size <= MAX_WORKERS * KEPT_SHARE) return;
    }
  }
}

/** Records that `other` has succeeded with an item that a worker had failed. */
function refute({ series, at: failedAt }: FailedItem, other: WorkerRecord, at: number): void {
  // If the other worker has failed since then too, both may have met the same outage. That cannot
  // explain an item that failed after the other workers were already succeeding again.
  if (other.failedAt < failedAt || failedAt > series.refutedAt) series.evidence++;
  series.refutedAt = Math.min(series.refutedAt, at);
}
