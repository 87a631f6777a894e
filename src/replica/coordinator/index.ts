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
 * A request's identity for at-most-once execution: a repeated request under it takes effect once.
 */
export interface RequestIdentity {
  /** 16 hex digits, 64 random bits a client process. */
  readonly client: string;
  /** The request's number in that process, from 1. */
  readonly number: number;
  /** The lowest number without a response: responses below it may be dropped. */
  readonly low: number;
}

/** What a client shows to prove who it is. */
export type Proof =
  /** An API token, or one of a session. */
  | { readonly token: string }
  | { readonly user: string; readonly password: string }
  /** The common name of its certificate, which was checked. */
  | { readonly certificate: string };

/** Who calls, as this node has found out. Whether that is enough is decided for each call. */
export interface Caller {
  /** A number that is never used again; 0: nobody that is known. */
  readonly user: number;
  /** What it has shown: see `Caller` of the state. */
  readonly credential: number;
  /** "" of nobody. */
  readonly name: string;
  /** Where it calls from. */
  readonly address: string;
  /** Why it is nobody, although it has shown something. */
  readonly failure?: Failure;
  /** That of the users and roles by which this was found out. */
  readonly revision: number;
}

/** What accompanies a call besides its parameters. */
export interface CallContext {
  /** Absent: the connection's. */
  readonly caller?: Caller;
  /**
   * The number by which pushed events (`position`, `watch`, `observe`, `end`) refer to this call;
   * unique among the connection's calls in progress. Absent is 0.
   */
  readonly id?: number;
  /** The caller splits large `watch` events, so they may have more former records. */
  readonly splitsEvents?: boolean;
  /** Absent: nobody repeats the write, and a lost response is `OUTCOME_UNKNOWN`. */
  readonly request?: RequestIdentity;
  /** The same for HTTP requests (1 … 255 bytes). At most one of the two is given. */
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

/** `ended` if it has ended, else `remainingMs`. */
export interface LeaseStatus {
  readonly lease: string;
  readonly remainingMs?: number;
  readonly ended?: { readonly reason: EndReason };
}

/**
 * What belongs to one connection (or one HTTP request): its calls in flight, its watches, its
 * attached leases. Events (`lost`, `position`, `watch`, …) go to `onEvent`.
 */
export interface Connection {
  /** Who calls on it, where one client does. Nobody, until it is set. */
  caller: Caller | null;
  /** Starts an operation. `done` is called exactly once, unless the connection is closed before. */
  call<Name extends OperationName>(
    operation: Name,
    params: ParamsOf<Name>,
    context: CallContext,
    done: (outcome: Outcome<Name>) => void,
  ): Call;
  /**
   * This connection is notified when grants on these leases are lost. Without effect on one that
   * takes no events.
   */
  attachLeases(leases: readonly string[]): void;
  /**
   * The status of these leases, in the given order, from a single read; null if no leader could
   * answer in time. It does not count as a call and cannot be cancelled.
   */
  leaseStatuses(
    leases: readonly string[],
    done: (standings: readonly LeaseStatus[] | null) => void,
  ): void;
  /**
   * This connection has too much unsent data: its streams (`watch`, `observe`) pause at no cost,
   * and continue from the history after `resumeStreams`. Results and other events are still
   * delivered.
   */
  holdStreams(): void;
  resumeStreams(): void;
  /**
   * The revision up to which all watches of this connection have delivered their events, in order
   * with these; null while one of them is behind, or begins later. `delivered` is the revision
   * that the slowest watch has reached, even if it is behind.
   */
  watchProgress(done: (revision: number | null, delivered: number) => void): void;
  /**
   * Closes the connection. No callback follows.
   *
   * `abandon`: the caller left before the response (an HTTP request that was aborted). Then its
   * queued lock requests are cancelled, whatever their lease. A grant whose response was not
   * delivered is released; on a connection without events, a response counts as delivered only by
   * `close(false)`. The lease itself stays, and so does what an Idempotency-Key protects.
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
  /** "ready": serves linearizable requests, as far as it knows; "no-quorum": no leader is known. */
  readonly state: "starting" | "ready" | "no-quorum" | "stopping";
  /** The leader is known, but has not accepted this node's commands for seconds. */
  readonly isBlocked?: boolean;
  /** Counts for /metrics: names are stable and contain the unit. */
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
   * How many durations are within each bound and above the one before; the last counts those above
   * all.
   */
  readonly counts: ArrayLike<number>;
  readonly sumMs: number;
}

/** Metrics of all locks whose names have the same first segment, counted while this node leads. */
export interface LockGroupMetrics {
  /** The segment; null: all others, beyond the limit of segments. */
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
   * change of the leader. For the connection of one client, not for one that many share.
   */
  readonly numbersRequests?: boolean;
}

/** An event for the audit log. Has no secrets and no values. */
export interface AuditEvent {
  /** The operation, or the command that it would have become. */
  readonly operation: string;
  readonly caller: Caller;
  /** What it was about: names, keys and numbers of the call's parameters. */
  readonly subject: Readonly<Record<string, unknown>>;
  /** `done`, or why not; `WOULD_BE_DENIED` while rights are only reported. */
  readonly result: ErrorCode | "done" | "WOULD_BE_DENIED";
  /** Of a refusal: the missing right, in words. */
  readonly message?: string;
  /** How many refusals like this one were not told since the last that was. */
  readonly untold?: number;
}

export type KeyRange = Pick<ParamsOf<"kv.range">, "key" | "rangeEnd" | "toEnd" | "prefix">;

/** How many things need a person, by what was found. */
export interface FindingCount extends Pick<Finding, "code" | "severity"> {
  readonly count: number;
}
type Finding = ResultOf<"diagnosis.list">["findings"][number];

/** The state as of one moment, for a backup. Holds it in memory until it is dropped. */
export interface StateCopy extends BackupHeader {
  /** The next bytes of it, at most `maxBytes` (1 or more); null after the last. */
  next(maxBytes: number): Uint8Array | null;
}

/** The records as of one revision, to compare nodes. Holds them in memory until it is dropped. */
export interface KeyspaceCopy {
  readonly revision: number;
  /** Older revisions could not be read when it was taken; 0: all could. */
  readonly compactRevision: number;
  /** The keyspace's revision when it was taken. */
  readonly presentRevision: number;
  /**
   * The next bytes, which may be none; null after the last. Each is a long read, for which others
   * need not wait. The bytes are equal on all nodes.
   */
  next(done: (part: Uint8Array | Failure | null) => void): void;
}

export interface Coordinator {
  /**
   * With `onEvent` null it takes no events and belongs to no single client: either many callers
   * share it for short calls, or it serves one call and is closed with it (HTTP). No lease can be
   * attached to it, and it does not limit calls and leases itself: the caller limits each of its
   * clients, and commands, reads, lease requests and waits are limited for the whole node.
   */
  connect(onEvent: ((event: PushedEvent) => void) | null, options?: ConnectOptions): Connection;
  /**
   * Finds out who somebody at this address is. `done` comes once, and at once where no question and
   * no password is in the way.
   */
  identify(proof: Proof | null, address: string, done: (caller: Caller) => void): void;
  /** Whether it is to be found out again who this is: what it has shown may count only now. */
  isOutdated(caller: Caller): boolean;
  /** False while everybody may do everything. */
  readonly enforcesPermissions: boolean;
  /** Why the caller may not ask what every user may, or every administrator; null: it may. */
  refusalOf(caller: Caller | null, isForAdmins?: boolean): Failure | null;
  status(): CoordinatorStatus;
  position(): Position;
  /** How many keys a range has on this node now, which tells what searching it costs. */
  keysIn(range: KeyRange): number;
  /** For /metrics. */
  lockMetrics(): readonly LockGroupMetrics[];
  queueMetrics(): readonly ResultOf<"queue.inspect">[];
  /**
   * How many findings of each kind the last diagnosis had, of all kinds there are; empty before the
   * first. Asking has the next one made, unless it is fresh.
   */
  findings(): readonly FindingCount[];
  /**
   * Everything that was acknowledged anywhere before the call is in the copy. `isLocal`: what this
   * node has, which may lack the newest writes, also where nobody leads.
   */
  copyState(isLocal: boolean, done: (copy: StateCopy | Failure) => void): void;
  /**
   * What this node has, also where nobody leads. `revision` null: its present one. Fails with
   * `HISTORY_GONE` or `REVISION_IN_FUTURE`.
   */
  copyKeyspace(revision: number | null, done: (copy: KeyspaceCopy | Failure) => void): void;
  /** `done(true)` when the leader has confirmed a read and this node has applied all before it. */
  probe(done: (confirmed: boolean) => void): void;
}
