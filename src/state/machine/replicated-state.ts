/**
 * Holds all data of the state machine. Snapshots contain the replicated state, and the snapshot
 * loader rebuilds the indexes over that state. The rules for changing the data are in the feature
 * folders.
 */

import { assert } from "../../base/assert.js";
import { DeadlineHeap } from "../../base/deadline-heap.js";
import type { Bytes } from "../../base/ports.js";
import { Access } from "../core/access/access.js";
import { DedupTable } from "../core/dedup/dedup-table.js";
import type { Clearing } from "../core/kv/clearing.js";
import { KeyMap } from "../core/kv/key-map.js";
import { type KvRecord, SINGLE_LOCK } from "../core/kv/record.js";
import { SequencedKeys } from "../core/kv/sequence.js";
import { EndedLeases } from "../core/lease/lease.js";
import { LeaseKeys } from "../core/lease/lease-keys.js";
import { LiveLeases } from "../core/lease/live-leases.js";
import { TimedHolds } from "../core/lease/timed-holds.js";
import { EndedRequests } from "../core/lock/ended.js";
import type { LockQueue } from "../core/lock/lock-queue.js";
import { LockQueues } from "../core/lock/lock-queues.js";
import type { LockSettings } from "../core/lock/settings.js";
import { WaitGraph } from "../core/lock/wait-graph.js";
import { History } from "../core/watch/history.js";
import { DurationTable } from "../features/diagnosis/durations.js";
import type { Expectation } from "../features/diagnosis/expectations.js";
import type { Mute } from "../features/diagnosis/mutes.js";
import { Jobs } from "../features/jobs/jobs.js";
import { Descriptions } from "../features/jobs/output/descriptions.js";
import { Outputs } from "../features/jobs/output/outputs.js";
import { Reports } from "../features/jobs/reports/reports.js";
import { RunLedger } from "../features/jobs/run-history/ledger.js";
import { Slots } from "../features/jobs/slots/slots.js";
import { PartitionSets } from "../features/partitions/sets.js";
import { markLostKeys } from "../features/queues/lost-keys.js";
import type { QueueObserver } from "../features/queues/observer.js";
import { SequenceKeys } from "../features/queues/sequences/keys.js";
import { Sequences } from "../features/queues/sequences/sequences.js";
import { WorkQueues } from "../features/queues/work-queues.js";
import { ApplyContext } from "../kernel/apply-context.js";
import { FIRST_ENTRY_FORMAT } from "../kernel/command/number.js";
import { SINCE } from "../kernel/formats.js";
import { raised, rememberedForDay, type StateLimits } from "../kernel/limits.js";
import { SnapshotQueue } from "../kernel/snapshot-queue.js";
import { NEVER, Timestamp } from "../kernel/timestamp.js";
import { FEATURE_HOOKS } from "./feature-hooks.js";
import { NOTHING_POSTPONED } from "./skipping.js";
import { CLUSTER_ID } from "./system/cluster-id.js";
import type { PendingJump } from "./system/jump.js";
import { QuietTime } from "./system/quiet-time.js";
import type { Restore } from "./system/recovery.js";

export class ReplicatedState {
  // The replicated state.
  limits: StateLimits;
  /** The newest log entry format applied so far. Every member can read it. */
  entryFormat = FIRST_ENTRY_FORMAT;
  /** The size at which the reserve begins if that is above the limit, or 0. See `budget/`. */
  admittedBytes = 0;
  appliedIndex = 0;
  revision = 1;
  clusterTimeMs = 0;
  wallTimeMs = 0;
  readonly kv = new KeyMap<KvRecord>();
  readonly leases = new LiveLeases();
  readonly endedLeases = new EndedLeases();
  readonly endedRequests = new EndedRequests();
  readonly history = new History();
  /** The revision of the last `kv.compact`, or 0. */
  compactRevision = 0;
  readonly dedup = new DedupTable();
  /** Configured lock settings, by lock name. */
  readonly lockSettings = new KeyMap<LockSettings>();
  readonly slots: Slots;
  readonly jobs: Jobs;
  readonly descriptions = new Descriptions();
  readonly outputs = new Outputs();
  readonly reports = new Reports();
  readonly partitions = new PartitionSets();
  readonly quietTime = new QuietTime();
  /** See `core/lease/longest-ttl.ts`. */
  longestTtlMs = 0;
  /** 16 hex digits, or a value of `CLUSTER_ID`. */
  clusterId: string = CLUSTER_ID.derived;
  /** Set from a restore until the next entry. */
  pendingJump: PendingJump | null = null;
  /** The last restore since format 8, if there was one. */
  restore: Restore | null = null;
  readonly workQueues: WorkQueues;
  readonly sequences = new Sequences();
  readonly sequenceKeys = new SequenceKeys();
  readonly access = new Access();
  /** The data of the diagnosis. These tables have their own limits and are not part of `bytes`. */
  readonly expectations = { lock: new KeyMap<Expectation>(), queue: new KeyMap<Expectation>() };
  readonly mutes = new KeyMap<Mute>();
  readonly durations = {
    hold: new DurationTable(),
    claim: new DurationTable(),
    wait: new DurationTable(),
  };
  /** The commands that were skipped, in log order. See `skipping.ts`. */
  skipped: readonly string[] = [];
  postponed = NOTHING_POSTPONED;
  /** The directories that remain to be cleared, oldest first. */
  readonly clearings = new SnapshotQueue<Clearing>();

  // Indexes over the replicated state.
  readonly leaseKeys = new LeaseKeys();
  readonly lockQueues = new LockQueues();
  readonly waitGraph = new WaitGraph();
  readonly runLedger = new RunLedger();
  /** Keys of requests that have a deadline. */
  readonly deadlines = new DeadlineHeap<string>();
  /** Keys of grants that have a deadline, by lease. */
  readonly timedGrants = new TimedHolds<string>();
  /** Maps the original key of each requeued request to its current key. */
  readonly moved = new Map<string, string>();
  /**
   * The total size of records, leases, lock settings and `clearings`. The other tables track their
   * own sizes.
   */
  bytes = 0;
  /** The surcharges of lock requests and expectations. */
  surcharge = 0;

  readonly applying = new ApplyContext();
  #now = NEVER;

  // Not part of the state.
  readonly keys: SequencedKeys;
  readonly hooks = FEATURE_HOOKS;

  constructor(bytes: Bytes, limits: StateLimits, queueObserver: QueueObserver) {
    this.limits = limits;
    this.workQueues = new WorkQueues(queueObserver, this);
    this.slots = new Slots(this.runLedger);
    this.jobs = new Jobs(this.runLedger);
    this.keys = new SequencedKeys(bytes);
  }

  /** Whether the quiet time after a restore is in progress, during which nothing is granted. */
  get isQuiet(): boolean {
    return this.quietTime.untilMs > this.clusterTimeMs;
  }

  /**
   * Whether the cluster has written no entry yet. An empty state has the format of the first
   * release, but that release's entries carry a time.
   */
  get isEmpty(): boolean {
    return this.entryFormat === FIRST_ENTRY_FORMAT && this.wallTimeMs === 0;
  }

  /**
   * Switches to a newer format. Called for the first entry of that format. The leader writes such
   * an entry only after every member has reported that it can read the format.
   */
  upgrade(format: number): void {
    if (this.entryFormat < SINCE.raisedLimits && format >= SINCE.raisedLimits)
      this.limits = raised(this.limits);
    if (this.entryFormat < SINCE.endedGrantsForDay && format >= SINCE.endedGrantsForDay)
      this.limits = rememberedForDay(this.limits);
    if (this.isEmpty && format >= SINCE.randomClusterIds) this.clusterId = CLUSTER_ID.pending;
    if (this.entryFormat < SINCE.requeueChecksKeys && format >= SINCE.requeueChecksKeys)
      markLostKeys(this);
    const startsBlocking =
      this.entryFormat < SINCE.groupsWaitForDead && format >= SINCE.groupsWaitForDead;
    this.entryFormat = format;
    if (startsBlocking) this.workQueues.turnOnBlockOnDead();
  }

  /** The time of the current entry, as one object that all its changes share. */
  get now(): Timestamp {
    const { clusterTimeMs, wallTimeMs, appliedIndex } = this;
    const now = this.#now;
    if (now.index === appliedIndex && now.ms === clusterTimeMs && now.wallMs === wallTimeMs)
      return now;
    this.#now = new Timestamp(clusterTimeMs, wallTimeMs, appliedIndex);
    return this.#now;
  }

  /** Begins a write. Every change until the next call belongs to the returned revision. */
  beginWrite(): number {
    this.revision++;
    this.applying.sub = 0;
    return this.revision;
  }

  /** Returns the current key of a request, given its original or current key. */
  movedKey(key: string): string {
    return this.moved.size === 0 ? key : (this.moved.get(key) ?? key);
  }

  /** Returns the keys of a multi-lock's requests in order, or an empty list for a single lock. */
  multiLockKeysOf({ request }: KvRecord): readonly string[] {
    const multiLockKeys = request === null ? SINGLE_LOCK : request.extra.multiLockKeys;
    const [first] = multiLockKeys;
    if (first === undefined || multiLockKeys.length > 1) return multiLockKeys;
    const leading = this.kv.get(first);
    assert(
      leading !== undefined && leading.request !== null,
      "the requests of one acquire go together",
    );
    return leading.request.extra.multiLockKeys;
  }

  /** Returns the lock names of a multi-lock's requests. */
  namesOf(multiLockKeys: readonly string[]): string[] {
    return multiLockKeys.map(key => this.kv.get(key)?.request?.name ?? "");
  }

  /** Returns the configured settings of a lock. */
  settingsOf(name: string): LockSettings | undefined {
    return this.lockSettings.size === 0 ? undefined : this.lockSettings.get(name);
  }

  touch(queue: LockQueue): void {
    if (queue.touched) return;
    queue.touched = true;
    this.applying.touched.push(queue);
  }
}

/** The members through which the state and its tables are modified. */
type Mutator =
  | "add"
  | "applying"
  | "beginWrite"
  | "compact"
  | "delete"
  | "edit"
  | "enter"
  | "forget"
  | "getOrCreate"
  | "hooks"
  | "leave"
  | "push"
  | "put"
  | "raiseFloor"
  | "remember"
  | "set"
  | "shift"
  | "touch"
  | "upgrade";
type Table =
  | "descriptions"
  | "endedLeases"
  | "endedRequests"
  | "history"
  | "jobs"
  | "leaseKeys"
  | "leases"
  | "lockSettings"
  | "lockQueues"
  | "mutes"
  | "outputs"
  | "partitions"
  | "reports"
  | "runLedger"
  | "sequenceKeys"
  | "sequences"
  | "slots"
  | "timedGrants"
  | "workQueues";
type View<T> = Readonly<Omit<T, Mutator>>;

/**
 * A read-only view of the state, for read functions. The compiler rejects assignments and calls to
 * the usual modifying methods.
 */
export type ReadonlyState = View<Omit<ReplicatedState, Table>> & {
  readonly [Name in Table]: View<ReplicatedState[Name]>;
};
