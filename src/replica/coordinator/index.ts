/**
 * The coordinator: the interface of the replica. Operations go in as the protocol declares them,
 * already validated; results and events come out. It knows no HTTP, WebSocket or frame.
 *
 * Strings here are *byte strings* (code units 0–255, see base/ports): keys, values, names, owners,
 * labels, actors. The API converts text to its UTF-8 form and back, in every string of a result, an
 * event, a failure's message or details. Callbacks never run inside the call that registered them.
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
import type { LogStatus } from "../../log/port/index.js";

/**
 * Identifies a request for at-most-once execution. Retries with the same identity take effect once.
 */
export interface RequestIdentity {
  /** The client process's id: 64 random bits as 16 hex digits. */
  readonly client: string;
  /** The request's number in that process, from 1. */
  readonly number: number;
  /** The lowest number that has no response yet. Responses below it may be discarded. */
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

/** The context of a call, in addition to its parameters. */
export interface CallContext {
  /** Defaults to the connection's caller. */
  readonly caller?: Caller;
  /**
   * The number by which pushed events (`position`, `watch`, `observe`, `end`) refer to this call;
   * unique among the connection's calls in progress. Absent is 0.
   */
  readonly id?: number;
  /** The caller splits large `watch` events, so an event may contain more previous records. */
  readonly splitsEvents?: boolean;
  /** If absent, the write is never retried, and a lost response is `OUTCOME_UNKNOWN`. */
  readonly request?: RequestIdentity;
  /** The identity of an HTTP request (1 … 255 bytes). Cannot be combined with `request`. */
  readonly idempotencyKey?: string;
}

/** An operation's failure, as the error table of the protocol declares it. */
export interface Failure {
  readonly code: ErrorCode;
  /** Says what was wrong, where, and what to do. */
  readonly message: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

export type Outcome<Name extends OperationName = OperationName> =
  | { readonly ok: true; readonly result: ResultOf<Name> }
  | { readonly ok: false; readonly failure: Failure };

/** A call in progress. */
export interface Call {
  /**
   * Cancels the call. A queued lock request is cancelled through the log, and `done` still gets the
   * final outcome: granted if the grant came first. An open stream gets one last event, `end`.
   * Without effect if it is too late to cancel.
   */
  cancel(): void;
}

/** Contains `ended` if the lease has ended, and otherwise `remainingMs`. */
export interface LeaseStatus {
  readonly lease: string;
  readonly remainingMs?: number;
  readonly ended?: { readonly reason: EndReason };
}

/**
 * One connection or HTTP request, with its calls in progress, its watches and its attached leases.
 * Events (`lost`, `position`, `watch`, …) go to `onEvent`.
 */
export interface Connection {
  /** The caller, if the connection belongs to one client. Unauthenticated until it is set. */
  caller: Caller | null;
  /** Starts an operation. `done` is called exactly once, unless the connection is closed before. */
  call<Name extends OperationName>(
    operation: Name,
    params: ParamsOf<Name>,
    context: CallContext,
    done: (outcome: Outcome<Name>) => void,
  ): Call;
  /**
   * Subscribes this connection to the loss of grants on these leases. Has no effect on a connection
   * that takes no events.
   */
  attachLeases(leases: readonly string[]): void;
  /**
   * Reports the status of these leases from a single read, in the given order, or null if no leader
   * answered in time. It does not count as a call and cannot be cancelled.
   */
  leaseStatuses(
    leases: readonly string[],
    done: (standings: readonly LeaseStatus[] | null) => void,
  ): void;
  /**
   * Call this when the connection has too much unsent data. Its streams (`watch`, `observe`) pause
   * at no cost, and continue from the history after `resumeStreams`. Results and other events are
   * still delivered.
   */
  holdStreams(): void;
  resumeStreams(): void;
  /**
   * Reports the revision up to which all watches of this connection have delivered their events, in
   * order with those events. The revision is null while a watch is behind or starts later.
   * `delivered` is the revision that the slowest watch has reached, even if it is behind.
   */
  watchProgress(done: (revision: number | null, delivered: number) => void): void;
  /**
   * Closes the connection. No callback follows.
   *
   * `abandon` means that the caller left before the response, as with an aborted HTTP request. Its
   * queued lock requests are then cancelled, regardless of their lease, and a grant whose response
   * was not delivered is released. On a connection without events, only `close(false)` marks a
   * response as delivered. The lease remains, and so does anything that an Idempotency-Key
   * protects.
   *
   * Without `abandon`, lock requests stay queued until their lease expires.
   */
  close(abandon: boolean): void;
}

export interface CoordinatorStatus extends LogStatus {
  /** Client URLs of the leader; absent while no leader or none of its URLs is known. */
  readonly leaderUrls?: readonly string[];
  /** Client URLs of all members, as far as they are known. */
  readonly memberUrls?: readonly string[];
  readonly revision: number;
  readonly clusterTimeMs: number;
  /**
   * "ready" means that the node expects to serve linearizable requests, and "no-quorum" that it
   * knows no leader.
   */
  readonly state: "starting" | "ready" | "no-quorum" | "stopping";
  /** The leader is known, but has not accepted this node's commands for seconds. */
  readonly isBlocked?: boolean;
  /** Counters for /metrics. The names are stable and include the unit. */
  readonly counters: Readonly<Record<string, number>>;
}

/** The part of the status that is added to each response, at no cost. */
export interface Position {
  /** The keyspace's revision on this node. */
  readonly revision: number;
  readonly term: number;
  readonly hasLeader: boolean;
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

/** Metrics of all locks whose names have the same first segment, counted while this node leads. */
export interface LockGroupMetrics {
  /** The segment, or null for the overflow group beyond the limit on segments. */
  readonly group: string | null;
  /** How long granted requests had waited. */
  readonly waited: Histogram;
  readonly held: Histogram;
  /** How often a grant ended, by its reason. */
  readonly ends: ReadonlyMap<EndReason, number>;
}

export interface ConnectOptions {
  /**
   * The node adds an identity to writes that have none, so that it can propose them again after a
   * leader change. Use this only for a connection that belongs to a single client.
   */
  readonly numbersRequests?: boolean;
}

/** An event for the audit log. It contains no secrets and no values. */
export interface AuditEvent {
  /** The operation, or the command that it would have become. */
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
type Finding = ResultOf<"diagnosis.list">["findings"][number];

/** A point-in-time copy of the state for a backup. It keeps that state in memory until dropped. */
export interface StateCopy extends BackupHeader {
  /** Returns up to `maxBytes` (at least 1) further bytes, or null at the end. */
  next(maxBytes: number): Uint8Array | null;
}

/** The records at one revision, for comparing nodes. They stay in memory until this is dropped. */
export interface KeyspaceCopy {
  readonly revision: number;
  /** The compaction revision when the copy was taken, or 0 if nothing was compacted. */
  readonly compactRevision: number;
  /** The keyspace's revision when the copy was taken. */
  readonly presentRevision: number;
  /**
   * Delivers the next bytes, which may be empty, or null at the end. Each step runs as a long read,
   * so it does not delay other calls. The bytes are identical on all nodes.
   */
  next(done: (part: Uint8Array | Failure | null) => void): void;
}

export interface Coordinator {
  /**
   * If `onEvent` is null, the connection takes no events and belongs to no single client. Either
   * many callers share it for short calls, or it serves one HTTP call and is then closed. No lease
   * can be attached to it, and it does not limit calls and leases itself. The caller limits each of
   * its clients, and node-wide limits apply to commands, reads, lease requests and waits.
   */
  connect(onEvent: ((event: PushedEvent) => void) | null, options?: ConnectOptions): Connection;
  /**
   * Identifies the client at this address. Calls `done` once, synchronously unless it must wait for
   * a read barrier or a password check.
   */
  identify(proof: Proof | null, address: string, done: (caller: Caller) => void): void;
  /** Whether the caller must be identified again, because its credentials may now be valid. */
  isOutdated(caller: Caller): boolean;
  /** False while every caller is allowed to do everything. */
  readonly enforcesPermissions: boolean;
  /**
   * Checks a request that any user may make or, with `isForAdmins`, any administrator. Returns the
   * denial, or null if the request is allowed.
   */
  refusalOf(caller: Caller | null, isForAdmins?: boolean): Failure | null;
  status(): CoordinatorStatus;
  position(): Position;
  /** The number of keys in a range on this node, which indicates the cost of scanning it. */
  keysIn(range: KeyRange): number;
  /** For /metrics. */
  lockMetrics(): readonly LockGroupMetrics[];
  queueMetrics(): readonly ResultOf<"queue.inspect">[];
  /**
   * The number of findings of every kind in the last diagnosis, or an empty list before the first
   * diagnosis. A call starts a new diagnosis unless the last is still fresh.
   */
  findings(): readonly FindingCount[];
  /**
   * The copy contains every write that was acknowledged before the call. With `isLocal`, it is this
   * node's own state instead, which needs no leader but may lack the newest writes.
   */
  copyState(isLocal: boolean, done: (copy: StateCopy | Failure) => void): void;
  /**
   * Copies this node's own keyspace, which needs no leader. A null `revision` means the current
   * revision. Fails with `HISTORY_GONE` or `REVISION_IN_FUTURE`.
   */
  copyKeyspace(revision: number | null, done: (copy: KeyspaceCopy | Failure) => void): void;
  /** Calls `done(true)` once the leader has confirmed a read and this node has caught up to it. */
  probe(done: (confirmed: boolean) => void): void;
}
