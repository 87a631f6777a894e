/**
 * The public types of the client. Times are in milliseconds, revisions and tokens are integers, and
 * strings are sent as UTF-8. Every call accepts an `AbortSignal` and a timeout. An aborted call
 * rejects with the signal's reason; any other failure is a `HoldfastError`.
 */
import type { OperationName, WireParamsOf, WireResultOf } from "holdfast-protocol";
import type { Cluster, Leases } from "./cluster/cluster-types.js";
import type { Interceptor } from "./hook/hook-types.js";
import type { JobInfo, Schedule, ScheduleOptions } from "./job/job-types.js";
import type { Kv, Registry } from "./kv/kv-types.js";
import type {
  Election,
  Lock,
  LockOptions,
  LockSummary,
  SemaphoreOptions,
} from "./lock/lock-types.js";
import type { Partitions, PartitionsOptions } from "./partition/partition-types.js";
import type { Key, Value } from "./protocol/text.js";
import type { Queue, QueueCodec, Sequence } from "./queue/queue-types.js";

export type { Key, Value };

/** The destination of a client's warnings, such as `console` or a pino logger. */
export interface Logger {
  warn(message: string): void;
}

export interface ConnectOptions {
  /** An alternative to the first argument of `connect`, as in `connect({ endpoints, owner })`. */
  readonly endpoints?: string | readonly string[];
  /** The TTL of the session's lease, from 1,000 to 86,400,000. Default: 15,000. */
  readonly ttlMs?: number;
  /**
   * If keep-alives fail, the session's signal fires this long before the lease can expire, which
   * gives holders time to stop. Default: `ttlMs / 5`.
   */
  readonly marginMs?: number;
  /**
   * The timeout of one call, including all retries. It does not limit how long a lock request waits
   * in the queue. Default: 10,000.
   */
  readonly timeoutMs?: number;
  /**
   * An API token, or a token returned by `auth.login`. If this is a function, the client calls it
   * for each connection, and again when a node rejects the current token.
   */
  readonly token?: string | (() => Promise<string>);
  /** The user to authenticate as, with `password`. Programs should prefer `token`. */
  readonly user?: string;
  readonly password?: string | (() => Promise<string>);
  /**
   * A name that is displayed with this client's locks. It does not affect locking. Default:
   * `user@host:pid` in Node, none in a browser.
   */
  readonly owner?: string;
  /** Labels that are displayed with this client's locks. They do not affect locking. */
  readonly labels?: Readonly<Record<string, string>>;
  /**
   * Follows the client URLs that the members advertise, so that the client survives the replacement
   * of all machines. A list of hosts, such as `["10.0.0.0/24", "*.db.example"]`, names the hosts
   * that may receive the client's credentials. With `true`, credentials go only to the hosts of the
   * endpoints, and to hosts that `tls` verifies with a private CA or a server name. Default:
   * `HOLDFAST_DISCOVER` in Node, or else false.
   */
  readonly discover?: boolean | string | readonly string[];
  /**
   * The endpoints that the client uses whenever it can, such as the nodes in its own zone. They may
   * omit the path of a namespace. In Node, the default is `HOLDFAST_PREFERRED_ENDPOINTS`, unless
   * the caller passes endpoints.
   */
  readonly preferredEndpoints?: string | readonly string[];
  /**
   * Records the item or run of a handler as done if the handler returns during `close()` and has
   * never used its signal. Set it unless a handler returns early for another reason, such as the
   * program's own shutdown flag. By default, such work is repeated.
   */
  readonly finishOnClose?: boolean;
  /**
   * Fires the signal of a lock's, leader's, job's or item's function when the function throws, so
   * that the tasks that it has started stop before the next holder starts. Those tasks must handle
   * their `AbortError`. The signal of a partition's function always fires then. Default: true.
   */
  readonly abortOnFailure?: boolean;
  /**
   * Receives warnings about lost locks, outages, failed handlers and likely mistakes. Default:
   * `process.emitWarning` in Node, and the console in a browser.
   */
  readonly logger?: Logger;
  /** Omits losses and outages from the log, for a program that reports them. Default: false. */
  readonly quiet?: boolean;
  /**
   * Observes lock requests, pushes and the attempts of workers. For tracing, pass `openTelemetry()`
   * from `holdfast-client/opentelemetry`.
   */
  readonly intercept?: Interceptor;
}

export interface CallOptions {
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Overrides the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
}

export interface ClearOptions extends CallOptions {
  /** Also ends held locks and running work, even if this client is the holder. Default: false. */
  readonly force?: boolean;
}

/** The number of objects of each kind. */
export interface NamespaceCounts {
  readonly keys: number;
  /** Locks, semaphores and elections that were held or requested. */
  readonly locks: number;
  readonly lockSettings: number;
  readonly queues: number;
  readonly items: number;
  readonly jobs: number;
  readonly sequences: number;
  readonly partitionSets: number;
  readonly declarations: number;
  readonly mutes: number;
}

/** The locks, semaphores and elections that share one lease. */
export interface Coordination {
  /**
   * Returns a handle for the lock with this name, without sending a request. With several names,
   * the locks are granted all together or not at all, with one token. Two requests for several
   * names never deadlock with each other.
   */
  lock(name: string | readonly string[], options?: LockOptions): Lock;
  /**
   * Returns a semaphore that up to `permits` clients can hold at the same time. Permits are granted
   * in queue order. The first request sets the number of permits, and a request with a different
   * number fails with `RULE_MISMATCH`. The holders of a semaphore are not ordered, so their tokens
   * cannot be used for fencing. Guard writes with `heldBy` instead.
   */
  semaphore(name: string, options: SemaphoreOptions): Lock;
  /**
   * Returns the election with this name. An election and a lock with the same name are the same
   * resource.
   */
  election(name: string): Election;
  /**
   * Fires with a `LockLostError` when the session is lost or closed. A client that has lost its
   * default session opens a new session with its next call.
   */
  readonly signal: AbortSignal;
  /** A random ID of the session, which stays the same if the session's lease is replaced. */
  readonly sessionId: string;
  /**
   * How much longer the session is guaranteed to be valid, measured by this process's clock. The
   * value is 0 while the session has no lease.
   */
  readonly remainingMs: number;
  /**
   * Tells the functions passed to `run`, `runWhileLeading` and `work` to stop, and waits for them
   * for up to their margin (2 s at least). Then releases the locks, which takes up to 2 s
   * if no node responds, and rejects the waiting requests with `UnavailableError`. Never rejects.
   *
   * A function that awaits this call waits for its whole margin. Use `void close()` to avoid that.
   */
  close(): Promise<void>;
}

/**
 * A lease that the client keeps alive. `client.session()` creates the session, and the lease is
 * granted on first use.
 */
export interface Session extends Coordination, AsyncDisposable {}

export type ClientState = "connecting" | "ready" | "no-quorum" | "closed";

/** A client with its own default session. */
export interface Client extends Session {
  /**
   * The namespace that the path of the endpoints selects, such as `staging/billing`, or "" if they
   * have no path. All names that the client takes and returns are relative to it.
   */
  readonly namespace: string;
  /** Creates a separate session, for work whose locks should be released or lost together. */
  session(options?: { readonly ttlMs?: number; readonly marginMs?: number }): Session;
  readonly kv: Kv;
  /** Returns a handle for a scheduled job, without sending a request. */
  schedule(job: string, options?: ScheduleOptions): Schedule;
  /** Lists the jobs that have a definition or have had runs, sorted by name. */
  jobs(
    options?: CallOptions & {
      readonly prefix?: string;
      /** The number of recent runs to include for each job, from 0 to 20. Default: 5. */
      readonly runs?: number;
    },
  ): AsyncIterable<JobInfo>;
  /** Returns a handle for the work queue with this name, without sending a request. */
  queue<T = unknown>(name: string, options?: { readonly codec?: QueueCodec<T> }): Queue<T>;
  /** Returns a handle for the sequence with this name, without sending a request. */
  sequence(name: string): Sequence;
  /** Returns a handle for a set of partitions, without sending a request. */
  partitions(name: string, options: PartitionsOptions): Partitions;
  /** Returns a handle for the instances of the named service, without sending a request. */
  registry<T = unknown>(name: string): Registry<T>;
  /** The API for tools that manage leases directly. The client does not renew these leases. */
  readonly leases: Leases;
  readonly cluster: Cluster;
  /** Lists the locks that are held, sorted by name. */
  locks(options?: {
    readonly prefix?: string;
    /** Lists only the locks that this owner holds. */
    readonly owner?: string;
    readonly signal?: AbortSignal;
  }): AsyncIterable<LockSummary>;
  /**
   * Deletes everything in the client's namespace, and returns what it has deleted. Rejects with
   * `NAMESPACE_IN_USE` if a lock is held or work is running, unless `force` is set, and with
   * `INVALID_PARAMETER` if the client has no namespace.
   *
   * The objects are deleted in pages, and the timeout applies to each page. After an
   * `OutcomeUnknownError` or an abort, some objects may remain, and a second call deletes them.
   */
  clearNamespace(options?: ClearOptions): Promise<NamespaceCounts>;
  readonly state: ClientState;
  /**
   * The last failure of each endpoint during the current outage, or "" if none is known. The text
   * is meant for logs, and its wording may change.
   */
  readonly connectionFailure?: string;
  /** Calls `listener` whenever `state` changes. Returns a function that removes the listener. */
  onState(listener: (state: ClientState) => void): () => void;
  /**
   * Connects, and resolves when a node can serve requests. Rejects with `UnavailableError` on
   * timeout, and with `NOT_AUTHENTICATED` if the cluster rejects the client's token or password.
   */
  ready(options?: CallOptions): Promise<void>;
  /**
   * Calls any protocol operation by name, using the protocol's own parameters and result. As with
   * all other methods, the client retries the call, and a write is applied at most once.
   */
  call<Name extends OperationName>(
    operation: Name,
    params: WireParamsOf<Name>,
    options?: CallOptions,
  ): Promise<WireResultOf<Name>>;
}
