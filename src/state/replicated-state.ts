/**
 * All data of the state machine: what belongs to the state and is part of a snapshot, and the
 * indexes over it, which a loader rebuilds. It has no rules; those are in the modules beside it.
 */
import { assert } from "../base/assert.js";
import { DeadlineHeap } from "../base/deadline-heap.js";
import type { Bytes } from "../base/ports.js";
import { Access } from "./access/access.js";
import { ApplyContext } from "./apply-context.js";
import { FIRST_ENTRY_FORMAT } from "./command/number.js";
import { DedupTable } from "./dedup/dedup-table.js";
import type { Clearing } from "./kv/clearing.js";
import { KeyMap } from "./kv/key-map.js";
import { type KvRecord, NO_GROUP } from "./kv/record.js";
import { SequencedKeys } from "./kv/sequence.js";
import { EndedLeases, LeaseKeys } from "./lease/lease.js";
import { LiveLeases } from "./lease/live-leases.js";
import { raised, rememberedForDay, type StateLimits } from "./limits.js";
import { EndedRequests } from "./lock/ended.js";
import type { LockQueue } from "./lock/lock-queue.js";
import { LockQueues } from "./lock/lock-queues.js";
import type { LockSettings } from "./lock/settings.js";
import { WaitGraph } from "./lock/wait-graph.js";
import { NOTHING_POSTPONED } from "./skipping.js";
import { Slots } from "./slot/slots.js";
import { SnapshotQueue } from "./snapshot-queue.js";
import { QuietTime } from "./system/quiet-time.js";
import { NEVER, Timestamp } from "./timestamp.js";
import { History } from "./watch/history.js";
import { WorkQueues } from "./work-queue/work-queues.js";

export class ReplicatedState {
  // State.
  limits: StateLimits;
  /** The newest format of the log entries applied so far; every member reads it. */
  entryFormat = FIRST_ENTRY_FORMAT;
  appliedIndex = 0;
  revision = 1;
  clusterTimeMs = 0;
  wallTimeMs = 0;
  readonly kv = new KeyMap<KvRecord>();
  readonly leases = new LiveLeases();
  readonly endedLeases = new EndedLeases();
  readonly endedRequests = new EndedRequests();
  readonly history = new History();
  /** The revision of the last `kv.compact`; 0: there was none. */
  compactRevision = 0;
  readonly dedup = new DedupTable();
  /** Configured lock settings, by queue name. */
  readonly lockSettings = new KeyMap<LockSettings>();
  readonly slots = new Slots();
  readonly quietTime = new QuietTime();
  readonly workQueues = new WorkQueues();
  readonly access = new Access();
  /** The commands that were skipped, in the order of the log: `skipping.ts`. */
  skipped: readonly string[] = [];
  postponed = NOTHING_POSTPONED;
  /** What is left to delete below directories, oldest first. */
  readonly clearings = new SnapshotQueue<Clearing>();

  // Indexes over it.
  readonly leaseKeys = new LeaseKeys();
  readonly lockQueues = new LockQueues();
  readonly waitGraph = new WaitGraph();
  /** Keys of requests that have a deadline. */
  readonly deadlines = new DeadlineHeap<string>();
  /** Requeued requests: the present key, by the first one. */
  readonly moved = new Map<string, string>();
  /** Of records, leases and stored responses; the history has its own count. */
  bytes = 0;

  readonly applying = new ApplyContext();
  #now = NEVER;

  // Not part of the state.
  readonly keys: SequencedKeys;

  constructor(bytes: Bytes, limits: StateLimits) {
    this.limits = limits;
    this.keys = new SequencedKeys(bytes);
  }

  /** A copy was restored, and clients may still hold what it does not know: nothing is granted. */
  get isQuiet(): boolean {
    return this.quietTime.untilMs > this.clusterTimeMs;
  }

  /** Called for an entry of a newer format than before, which shows that every member reads it. */
  upgrade(format: number): void {
    if (this.entryFormat < 3 && format >= 3) this.limits = raised(this.limits);
    if (this.entryFormat < 4 && format >= 4) this.limits = rememberedForDay(this.limits);
    this.entryFormat = format;
  }

  /** The present entry's time, shared by all that the entry does. */
  get now(): Timestamp {
    const { clusterTimeMs, wallTimeMs } = this;
    const now = this.#now;
    if (now.ms === clusterTimeMs && now.wallMs === wallTimeMs) return now;
    this.#now = new Timestamp(clusterTimeMs, wallTimeMs);
    return this.#now;
  }

  /** Begins a write: every change until the next call belongs to this revision. */
  beginWrite(): number {
    this.revision++;
    this.applying.sub = 0;
    return this.revision;
  }

  /** The present key of a request, given its first or present one. */
  movedKey(key: string): string {
    return this.moved.size === 0 ? key : (this.moved.get(key) ?? key);
  }

  /** Keys of all requests of a multi-lock, in their order; empty for any other request. */
  groupOf({ request }: KvRecord): readonly string[] {
    const group = request === null ? NO_GROUP : request.extra.group;
    const [first] = group;
    if (first === undefined || group.length > 1) return group;
    const leading = this.kv.get(first);
    assert(
      leading !== undefined && leading.request !== null,
      "the requests of one acquire go together",
    );
    return leading.request.extra.group;
  }

  /** The locks that a group of requests is for. */
  namesOf(group: readonly string[]): string[] {
    return group.map(key => this.kv.get(key)?.request?.name ?? "");
  }

  /** The configured settings of the queue of that name. */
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
  | "enter"
  | "forget"
  | "getOrMake"
  | "leave"
  | "push"
  | "put"
  | "remember"
  | "set"
  | "shift"
  | "touch"
  | "upgrade";
type Table =
  | "endedLeases"
  | "endedRequests"
  | "history"
  | "leaseKeys"
  | "leases"
  | "lockSettings"
  | "lockQueues"
  | "slots"
  | "workQueues";
type View<T> = Readonly<Omit<T, Mutator>>;

/** The state as reads see it. The compiler rejects assignments and the usual modifying methods. */
export type ReadonlyState = View<Omit<ReplicatedState, Table>> & {
  readonly [Name in Table]: View<ReplicatedState[Name]>;
};
