/**
 * The coordinator is the interface of the replica. It accepts validated operations in the form that
 * the protocol declares, and produces results and events. It knows nothing about HTTP, WebSocket or
 * frames.
 *
 * Strings here are *byte strings* (code units 0–255, see base/ports): keys, values, names, owners,
 * labels, actors. The API converts between text and its UTF-8 form, including every string in a
 * result, an event, or a failure's message or details. Callbacks never run inside the call that
 * registered them.
 */
import type {
  EndReason,
  ErrorCode,
  OperationName,
  ParamsOf,
  PushedEvent,
  ResultOf,
} from "holdfast-protocol";
import type { BackupHeader } from "../../base/backup-format.js";
import type { Source } from "../../base/fair-queue.js";
import type { LogStatus } from "../../log/port/index.js";

/**
 * Identifies a request for at-most-once execution. Retries with the same identity take effect once.
 */
export interface RequestIdentity {
  /** The client process's id: 64 random bits as 16 hex digits. */
  readonly client: string;
  /** The request's sequence number within the client process, starting at 1. */
  readonly number: number;
  /**
   * The lowest request number for which the client has no response yet. Stored responses with lower
   * numbers may be discarded.
   */
  readonly low: number;
}

/** The credentials that a client presents. */
export type Proof =
  /** An API token or a session token. */
  | { readonly token: string }
  | { readonly user: string; readonly password: string }
  /** The common name of a verified client certificate. */
  | { readonly certificate: string };

/** The caller's identity, as determined by this node. Permissions are checked for each call. */
export interface Caller {
  /** The user's number, which is never reused. 0 if the caller is unauthenticated. */
  readonly user: number;
  /** The credential that the caller presented. See `Caller` in the state. */
  readonly credential: number;
  /** Empty if the caller is unauthenticated. */
  readonly name: string;
  /** The caller's network address. */
  readonly address: string;
  /** Why the caller's credentials were rejected. */
  readonly failure?: Failure;
  /** The revision of the users and roles at which the caller was identified. */
  readonly revision: number;
}

/** A client's account in the node's memory budget. */
export interface ClientAccount {
  /** True once the client has disconnected or been evicted. */
  readonly isGone: boolean;
  /** Adds to the account, or releases memory if `bytes` is negative. */
  charge(bytes: number): void;
}

/**
 * A call's share of the node's memory budget. It stays counted between each `keep` and the matching
 * `drop`, even if the client disconnects or cancels the call.
 */
export interface CallMemory {
  keep(): void;
  drop(): void;
}

/** The client's connection, with its account if the connection is charged to the memory budget. */
export interface ReadSource extends Source {
  readonly account?: ClientAccount;
}

/** Filled in when a write that consists of one command is applied, even if the write fails. */
export interface Receipt {
  /** The time that this node spent on applying the command, or null if it has not been applied. */
  applyMs: number | null;
}

/** The context of a call, in addition to its parameters. */
export interface CallContext {
  /** Defaults to the connection's caller. */
  readonly caller?: Caller;
  /**
   * The prefix of the caller's namespace, with its slash. The parameters already have full names.
   * Lists, findings and searches omit everything outside.
   */
  readonly namespace?: string;
  /**
   * The number by which pushed events (`position`, `watch`, `observe`, `end`) refer to this call.
   * It is unique among the connection's calls in progress, and defaults to 0.
   */
  readonly id?: number;
  /**
   * True if the caller splits large `watch` events into several messages. A higher limit then
   * applies to the total size of the previous records in one event.
   */
  readonly splitsEvents?: boolean;
  /**
   * True if a `watch` event may contain several whole revisions, of up to 64 KiB together. The
   * event's `revision` is then the last of them.
   */
  readonly takesBatches?: boolean;
  /** If absent, the write is never retried, and a lost response is `OUTCOME_UNKNOWN`. */
  readonly request?: RequestIdentity;
  /** The identity of an HTTP request without a number (1 … 255 bytes). Cannot be combined with `request`. */
  readonly idempotencyKey?: string;
  /**
   * A lease that identifies the caller's cluster. The call fails with `NO_SUCH_LEASE` if the
   * cluster has neither a record of this lease nor a stored response to the request.
   */
  readonly knownLease?: string;
  /** The replica keeps this memory counted for as long as it keeps the call. */
  readonly memory?: CallMemory | undefined;
  /** The account that is charged for a large result until the result has been delivered. */
  readonly account?: ClientAccount;
  /**
   * The client's request. Once it is over, a write that consists of one command is no longer
   * submitted to a leader, neither for the first time nor again. An expensive read is skipped.
   */
  readonly onlyDuring?: { readonly isOver: boolean };
  /**
   * For `kv.delete` of one key. The call fails with `CONDITION_FAILED` if the key was written after
   * this revision. This condition needs no `read` permission, so the failure must not reach the
   * client. The condition is ignored until the log uses format 7.
   */
  readonly unchangedSince?: number;
  /** Marks an expensive read, which takes turns with the expensive reads of other sources. */
  readonly source?: ReadSource;
  readonly receipt?: Receipt;
}

/** An operation's failure, as the error table of the protocol declares it. */
export interface Failure {
  readonly code: ErrorCode;
  /** Describes what was wrong, where, and what to do about it. */
  readonly message: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

export type Outcome<Name extends OperationName = OperationName> =
  | { readonly ok: true; readonly result: ResultOf<Name> }
  | { readonly ok: false; readonly failure: Failure };

/** A call in progress. */
export interface Call {
  /**
   * Cancels the call. A queued lock request is cancelled through the log, and `done` still receives
   * the final outcome, which is a grant if the lock was granted first. An open stream receives a
   * final `end` event. Has no effect if it is too late to cancel.
   */
  cancel(): void;
}

/** Contains `ended` if the lease has ended, and otherwise `remainingMs`. */
export interface LeaseStatus {
  readonly lease: string;
  /** A lease from before a restore has ended for its client, but its keys have this time left. */
  readonly remainingMs?: number;
  readonly ended?: { readonly reason: EndReason };
}

/**
 * One connection or HTTP request, with its calls in progress, its watches and its attached leases.
 * Events (`lost`, `position`, `watch`, …) go to `onEvent`.
 */
export interface Connection {
  /**
   * The caller, if the connection belongs to one client. The connection is unauthenticated until
   * this field is set.
   */
  caller: Caller | null;
  /** Starts an operation. `done` is called exactly once, unless the connection is closed first. */
  call<Name extends OperationName>(
    operation: Name,
    params: ParamsOf<Name>,
    context: CallContext,
    done: (outcome: Outcome<Name>) => void,
  ): Call;
  /**
   * Subscribes this connection to notifications about lost grants on these leases. Has no effect on
   * a connection that does not receive events.
   */
  attachLeases(leases: readonly string[]): void;
  /**
   * Reports the status of these leases in the given order, using a single read. Reports null if no
   * leader answered in time. The request does not count as a call and cannot be cancelled, so
   * `memory` is kept until the read has finished.
   */
  leaseStatuses(
    leases: readonly string[],
    done: (standings: readonly LeaseStatus[] | null) => void,
    memory?: CallMemory,
  ): void;
  /**
   * Call this when the connection has too much unsent data. The connection's streams (`watch`,
   * `observe`) pause at no cost, and continue from the history after `resumeStreams`. Results and
   * events that do not belong to a stream are still delivered.
   */
  holdStreams(): void;
  resumeStreams(): void;
  /**
   * Reports the revision up to which all watches of this connection have delivered their events.
   * The report is delivered in order with those events. `revision` is null while any watch is
   * lagging or starts at a later revision. `delivered` is the revision that the slowest watch has
   * reached, even if that watch is lagging.
   */
  watchProgress(done: (revision: number | null, delivered: number) => void): void;
  /**
   * Closes the connection. No callbacks run afterwards.
   *
   * `abandon` means that the caller disconnected before the response, as with an aborted HTTP
   * request. The caller's queued lock requests are then cancelled, regardless of their lease. A
   * grant is released if the response that contains the grant was not delivered. On a connection
   * without events, only `close(false)` marks a response as delivered. No lease is revoked, and
   * anything that was requested with an Idempotency-Key is kept.
   *
   * Without `abandon`, lock requests stay queued until their lease expires.
   */
  close(abandon: boolean): void;
}

export interface CoordinatorStatus extends LogStatus {
  /** The ID that clients see, or `NO_CLUSTER_ID`. It replaces the ID that the peers use. */
  readonly clusterId: string;
  /** The leader's client URLs. Absent if the leader or its URLs are unknown. */
  readonly leaderUrls?: readonly string[];
  /** Client URLs of all members, as far as they are known. */
  readonly memberUrls?: readonly string[];
  /**
   * Client URLs of this node and of the members that it has a link to. The address of any other
   * member may have passed to a separate cluster, for example after a lost disk or a takeover.
   */
  readonly linkedUrls?: readonly string[];
  readonly revision: number;
  readonly clusterTimeMs: number;
  /**
   * "ready" means that the node expects to serve linearizable requests. "no-quorum" means that the
   * node knows of no leader.
   */
  readonly state: "starting" | "ready" | "no-quorum" | "stopping";
  /** True if the node serves requests, and is "starting" only until it has a format and an ID. */
  readonly awaitsFirstEntries?: boolean;
  /** True if the leader is known but has not accepted this node's commands for several seconds. */
  readonly isBlocked?: boolean;
  /** Counters for /metrics. The names are stable and include the unit. */
  readonly counters: Readonly<Record<string, number>>;
}

/** The part of the status that is included in every response and costs nothing to compute. */
export interface Position {
  /** The keyspace's revision on this node. */
  readonly revision: number;
  readonly term: number;
  readonly hasLeader: boolean;
}

export interface KeyVersion {
  readonly modRevision: number;
  readonly lease?: string;
}

/** A standby other than this node. */
export interface MeasuredStandby {
  readonly name: string;
  readonly isConnected: boolean;
  /** The age of the oldest committed entry that the standby lacks. Only the leader knows it. */
  readonly behindMs: number | null;
}

/** A histogram of durations. */
export interface Histogram {
  readonly boundsMs: readonly number[];
  /**
   * The number of durations in each bucket (not cumulative). The last bucket has no upper bound.
   */
  readonly counts: ArrayLike<number>;
  readonly sumMs: number;
}

/**
 * Metrics for all locks whose names have the same first segment. The metrics are collected only
 * while this node is the leader.
 */
export interface LockGroupMetrics {
  /**
   * The first segment of the names. Null for the overflow group, which collects all segments beyond
   * the limit on groups.
   */
  readonly group: string | null;
  /** How long granted requests had waited. */
  readonly waited: Histogram;
  readonly held: Histogram;
  /** The number of grants that ended, by reason. */
  readonly ends: ReadonlyMap<EndReason, number>;
}

/** The users who may make a request: all users, administrators, or the readers of a key. */
export type Audience = "users" | "admins" | { readonly readersOf: string };

export interface ConnectOptions {
  /**
   * If true, the node adds a request identity to each write that has no identity, so that the write
   * can be proposed again after a leader change. Use this option only for a connection that belongs
   * to a single client.
   */
  readonly numbersRequests?: boolean;
}

/** An event for the audit log. It contains no secrets and no values. */
export interface AuditEvent {
  /** The name of the operation, or of the command that the operation would have proposed. */
  readonly operation: string;
  readonly caller: Caller;
  /** The names, keys and numbers from the call's parameters. */
  readonly subject: Readonly<Record<string, unknown>>;
  /** `done`, an error code, or `WOULD_BE_DENIED` in report mode. */
  readonly result: ErrorCode | "done" | "WOULD_BE_DENIED";
  /** For a denial, a description of the missing permission. */
  readonly message?: string;
  /** The number of similar denials that were suppressed since the last logged denial. */
  readonly untold?: number;
}

export type KeyRange = Pick<ParamsOf<"kv.range">, "key" | "rangeEnd" | "toEnd" | "prefix">;

/** The number of findings with one code and severity. */
export interface FindingCount extends Pick<Finding, "code" | "severity"> {
  readonly count: number;
}

/** The figures of a job with a definition. Times are in milliseconds since the Unix epoch. */
export interface MeasuredJob {
  readonly name: string;
  /** The number of runs by final outcome. */
  readonly totals: Readonly<Record<string, number>>;
  readonly isPaused: boolean;
  readonly workers: number;
  /** The number of past times that are waiting to run again. */
  readonly requested: number;
  /** 0 if no run has succeeded. */
  readonly lastSuccessMs: number;
  readonly nextRunMs: number | null;
  readonly lastDurationMs: number | null;
}

export type MeasuredQueue = ResultOf<"queue.inspect"> & {
  /** Whether a mute or a declared waiting time replaces the generic alert about waiting items. */
  readonly isWaitAccepted?: boolean;
};

/** The attempts of a work queue that ended while this node was the leader. */
export interface QueueAttempts {
  readonly name: string;
  readonly done: number;
  /** Failed attempts whose item is retried. */
  readonly failed: number;
  readonly dead: number;
}

export interface MeasuredSet {
  readonly name: string;
  readonly unowned: number;
}

export interface JobMetrics {
  /** The number of jobs with a definition, which may exceed the length of `jobs`. */
  readonly defined: number;
  readonly jobs: readonly MeasuredJob[];
  /** The findings about jobs, with or without a definition, that need attention. */
  readonly findings: readonly Pick<Finding, "name" | "code">[];
}
type Finding = ResultOf<"diagnosis.list">["findings"][number];

/**
 * A point-in-time copy of the state for a backup. The copied state stays in memory until the copy
 * is released, or until the node aborts the copy because its heap is nearly full.
 */
export interface StateCopy extends BackupHeader {
  /**
   * Returns the next chunk of at most `maxBytes` bytes, or null at the end. `maxBytes` must be at
   * least 1. Returns a failure if the copy was aborted.
   */
  next(maxBytes: number): Uint8Array | Failure | null;
  /** Must be called when the copy is no longer needed. */
  release(): void;
}

/**
 * A copy of the records at one revision, used to compare nodes. The records stay in memory until
 * the copy is released or aborted, as for a {@link StateCopy}.
 */
export interface KeyspaceCopy {
  readonly revision: number;
  /** The compaction revision when the copy was taken, or 0 if nothing was compacted. */
  readonly compactRevision: number;
  /** The keyspace's revision when the copy was taken. */
  readonly presentRevision: number;
  /**
   * Delivers the next chunk of bytes, which may be empty, or null at the end. Each chunk is read as
   * a long read, which gives priority to other calls. The bytes are identical on all nodes.
   */
  next(done: (part: Uint8Array | Failure | null) => void): void;
  /** Must be called when the copy is no longer needed. */
  release(): void;
}

export interface Coordinator {
  /** The minimum election timeout of this node. Absent means the default. */
  readonly electionTimeoutMs?: number;
  /**
   * Opens a connection. If `onEvent` is null, the connection receives no events and does not belong
   * to a single client. Such a connection is either shared by many callers for short calls, or
   * closed after one HTTP call. No lease can be attached to such a connection, and it has no limits
   * of its own on calls and leases. The code that opens the connection must therefore enforce
   * limits for each client. Node-wide limits still apply to commands, reads, lease requests and
   * waits.
   */
  connect(onEvent: ((event: PushedEvent) => void) | null, options?: ConnectOptions): Connection;
  /**
   * Identifies the client at this address. Calls `done` once. The call is synchronous unless
   * identification must wait for a read barrier or a password check. `memory` belongs to the
   * request that waits meanwhile.
   */
  identify(
    proof: Proof | null,
    address: string,
    done: (caller: Caller) => void,
    memory?: CallMemory,
  ): void;
  /** Whether the caller must be identified again, because its credentials may now be valid. */
  isOutdated(caller: Caller): boolean;
  /** False while every caller is allowed to do everything. */
  readonly enforcesPermissions: boolean;
  /** Returns the retryable failure for any request until the node has started, otherwise null. */
  startingRefusal(): Failure | null;
  /**
   * Returns false if this node has not heard the mode from a leader since its start, or has not
   * applied the entry that enabled access control.
   */
  knowsAccessMode(): boolean;
  /** Calls `done` once the node knows the access control mode, or with a retryable failure. */
  confirmAccessMode(done: (failure: Failure | null) => void): void;
  /**
   * Calls `run` once a restarted node has had the time to learn the access control mode. A request
   * for the node's own state must wait for this before it calls `refusalOf`.
   */
  afterStartup(run: () => void): void;
  /**
   * Authorizes a request that is not a protocol operation. By default, any user may make it.
   * Returns the denial or `startingRefusal`, or null if the request is allowed.
   */
  refusalOf(caller: Caller | null, audience?: Audience): Failure | null;
  /** The node itself, which needs no permission. It may only undo the writes of a failed call. */
  readonly ownCaller: Caller;
  status(): CoordinatorStatus;
  position(): Position;
  /** What clients learn from a welcome or a probe. It is available during a large command too. */
  readonly serving: {
    readonly paceMs: number;
    readonly isServing: boolean;
    /** Like `isServing`, but also tests the node's progress for later calls. */
    probe(): boolean;
  };
  /** True if this node is a standby, which clients must not use. */
  readonly isStandby: boolean;
  /** The optional features that every member supports. It is available during a large command too. */
  readonly features: readonly string[];
  /** Returns the number of keys in a range on this node, as an estimate of the cost of a scan. */
  keysIn(range: KeyRange): number;
  /**
   * Estimates how long a write from this node takes in an idle cluster. The worst case
   * also covers a rise to the allowed round trip. The node sends probes only while this method is
   * being called.
   */
  commitDistanceMs?(isWorstCase?: boolean): number;
  /** The queue of the reads that have a `source`. */
  readonly expensiveReads?: {
    /** How long the oldest read has waited for its turn, or 0 if no read is queued. */
    oldestWaitMs(): number;
    /** Makes long reads leave time for further connections, of which one is accepted per iteration. */
    connected(): void;
    /** Cancels the queued reads of this source. */
    disconnected(source: Source): void;
  };
  /**
   * Returns this node's version of a key, as the condition for a delete. The version may be stale.
   * Returns undefined if the key does not exist, or if the caller may not delete it.
   */
  versionToDelete(key: string, caller: Caller | null): KeyVersion | undefined;
  /**
   * Calls `read` now, or once a half-applied entry has been finished. The metrics below may be read
   * only inside `read`.
   */
  whenReadable(read: () => void): void;
  /** Returns the lock metrics for /metrics. */
  lockMetrics(): readonly LockGroupMetrics[];
  queueMetrics(): readonly MeasuredQueue[];
  queueAttempts(): readonly QueueAttempts[];
  jobMetrics(): JobMetrics;
  /** Returns how much of each shared budget is used. */
  budgets(): Readonly<Record<string, { readonly used: number; readonly limit: number }>>;
  standbyMetrics(): readonly MeasuredStandby[];
  /** Returns the partition sets as of the last diagnosis. */
  partitionMetrics(): readonly MeasuredSet[];
  /**
   * Returns the number of findings of each kind in the last diagnosis, or an empty list before the
   * first diagnosis. Also starts a new diagnosis if the last diagnosis is stale.
   */
  findings(): readonly FindingCount[];
  /**
   * Copies the state, including every write that was acknowledged before the call. With `isLocal`,
   * copies this node's current state instead. A local copy needs no leader but may lack the newest
   * writes.
   */
  copyState(isLocal: boolean, done: (copy: StateCopy | Failure) => void): void;
  /** Records that a backup has just been completed, for the diagnosis and the metrics. */
  backupCompleted(): void;
  /**
   * Copies this node's own keyspace, which needs no leader. A null `revision` means the current
   * revision. Fails with `HISTORY_GONE` or `REVISION_IN_FUTURE`.
   */
  copyKeyspace(revision: number | null, done: (copy: KeyspaceCopy | Failure) => void): void;
  /**
   * Calls `done(true)` once the leader has confirmed a read and this node has applied the log up to
   * the read index.
   */
  probe(done: (confirmed: boolean) => void): void;
  /**
   * Like `probe`, but a healthy node stays healthy while it applies a large command. The result
   * therefore does not prove that the node's state is current.
   */
  checkHealth(done: (isHealthy: boolean) => void): void;
  /**
   * Returns the names of the voters to which this newly started node has no link yet. Once a node
   * with a leader has returned an empty list, which takes at most a minute, the list stays empty.
   */
  awaitedVoters(): readonly string[];
}
