/** Public types of locks and elections. See `types.ts` for general conventions. */
import type { YieldAsked } from "../errors.js";
import type { Value } from "../protocol/text.js";
import type { CallOptions } from "../types.js";

export interface WaitOptions extends CallOptions {
  /**
   * How long to wait for the lock, from 0 (do not wait) to 2,147,483,647. Default: no limit.
   *
   * A client can have 8,600 waiting requests. Beyond that limit, a request without `waitMs` fails
   * immediately with `TOO_MANY_REQUESTS`. A request with `waitMs` is held back in the client until
   * there is room or `waitMs` expires. A client that holds something can also wait for 200 further
   * locks, with one request for each lock.
   */
  readonly waitMs?: number;
  /**
   * Called when the request's position in the queue changes, at most once a second. Only the first
   * 100 positions are reported.
   */
  onWaiting?(waiting: Waiting): void;
}

/** The position of a waiting request. */
export interface Waiting {
  /** The position in the queue. The request at position 1 is next. */
  readonly position: number;
  readonly holders: readonly Holder[];
}

/** A holder of a lock, or a request that is waiting for the lock. */
export interface Holder {
  readonly key: string;
  readonly token: number;
  /** Absent if the lease has expired and the lock delay is in effect; see `shutForMs`. */
  readonly lease?: string;
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly actor?: string;
  /** How long the holder has held the lock, or how long the request has been waiting. */
  readonly sinceMs: number;
  /** Absent for an exclusive lock. */
  readonly mode?: "shared" | "permit";
  /** Progress, as reported by the holder. */
  readonly progress?: string;
  /** How long ago `progress` last changed. */
  readonly progressMs?: number;
  /** The TTL of the holder's lease. `remainingMs` is the time until the lease expires. */
  readonly ttlMs?: number;
  readonly remainingMs?: number;
  /** The time since the last keep-alive of the lease. Absent if unknown. */
  readonly aliveMs?: number;
  /** Set if the holder was asked to release the lock. `graceMs` is the remaining grace period. */
  readonly asked?: {
    readonly by?: string;
    readonly why?: string;
    readonly graceMs: number;
    readonly toKey?: string;
    /** True if the grant will be broken when the grace period is over. */
    readonly breaks?: boolean;
  };
  /** The time until the grant is revoked, even if its lease is renewed. */
  readonly endsInMs?: number;
  /**
   * The remaining lock delay. The holder's lease has expired, so the holder no longer holds the
   * lock. No other client is granted the lock until the delay is over.
   */
  readonly shutForMs?: number;
  /** True if the holder uses etcd's API, and so is not told about a yield request or a break. */
  readonly cannotBeNotified?: boolean;
}

export interface LockOptions {
  /**
   * In `shared` mode, several readers can hold the lock together, but not with a writer. Readers
   * and writers wait in the same FIFO queue. Default: `exclusive`.
   */
  readonly mode?: "exclusive" | "shared";
  /**
   * Names a logical thread within the session. An actor cannot request the same lock twice, and a
   * wait that would deadlock fails with `DEADLOCK`.
   */
  readonly actor?: string;
  /** Labels that are displayed with the requests of this handle, besides the client's labels. */
  readonly labels?: Readonly<Record<string, string>>;
}

export interface SemaphoreOptions extends Pick<LockOptions, "labels"> {
  readonly permits: number;
}

/**
 * A handle for a named lock. The handle is stateless, so many tasks can share it. Each call to
 * `acquire` joins the queue separately.
 */
export interface Lock {
  /** The name of the lock, or the first name if there are several. */
  readonly name: string;
  readonly names: readonly string[];
  /**
   * Waits until the lock is granted. Rejects with `WaitTimeoutError` if the lock is not granted
   * within `waitMs`. The request keeps its position in the queue across reconnects and leader
   * changes.
   */
  acquire(options?: WaitOptions): Promise<Held>;
  /** Acquires the lock if it is free. Otherwise resolves with null without waiting. */
  tryAcquire(options?: CallOptions): Promise<Held | null>;
  /**
   * Acquires the lock, runs `fn`, and releases the lock. Returns the result of `fn` or rethrows its
   * error, even if the release fails. If the lock was lost while `fn` ran and `fn` did not throw,
   * rejects with `LockLostError`.
   *
   * Pass `held.signal` to the operations that `fn` starts. The `signal` option aborts only the wait
   * for the lock.
   */
  run<T>(fn: (held: Held) => T | Promise<T>, options?: WaitOptions): Promise<T>;
  /** Returns the holders, the waiting requests and the most recent past holders. */
  inspect(options?: CallOptions): Promise<LockInfo>;
  /**
   * Asks all holders to release the lock by firing their `yieldSignal`. The holders keep the lock
   * until they release it.
   */
  askToYield(options?: YieldOptions): Promise<void>;
  /**
   * Takes the lock away from one holder. The holder is first asked to release the lock, with one
   * TTL of its lease as a deadline. Resolves when the holder no longer has the lock, for
   * any reason. The holder is notified of who broke the lock and why.
   *
   * With `force`, the lock is broken immediately and the usual timeout applies. Without `force`,
   * the call rejects with `UnavailableError` unless a node responds within the client's
   * `timeoutMs`. After that first response, the call waits indefinitely, even through outages. A
   * `timeoutMs` in `options` limits the whole call but does not cancel the break.
   */
  break(options: BreakOptions): Promise<void>;
  /**
   * Tells `holdfast why` and the web UI what is normal for this lock, and replaces any earlier
   * declaration. Nothing is enforced. Pass `{}` to remove the declaration.
   */
  expect(normal: LockExpectation, options?: CallOptions): Promise<void>;
}

/** What is normal for a lock or an election. */
export type LockExpectation =
  | {
      /** The longest normal hold. A longer hold causes a warning. */
      readonly holdMs?: number;
      readonly permanent?: false;
    }
  | {
      /** Waiters are standbys and cause no warning. Having no holder causes a warning. */
      readonly permanent: true;
      readonly holdMs?: never;
    };

export interface YieldOptions extends CallOptions {
  /**
   * The grace period that is announced to the holder, from 0 to 86,400,000. It is not enforced.
   * Default: 0.
   */
  readonly graceMs?: number;
  /** Shown to the holder, and in `inspect`. */
  readonly reason?: string;
  /**
   * The key of the waiting request that should get the lock next. The requests ahead of that
   * request are requeued.
   */
  readonly to?: string;
}

/**
 * Identifies the grant to break by its token or key, as shown by `inspect`. Concurrent readers
 * share a token, so identify a reader by its key. Passing a token that several readers share fails
 * with `AMBIGUOUS_GRANT`.
 */
export type BreakOptions = ({ readonly token: number } | { readonly key: string }) &
  CallOptions & {
    /**
     * The reason for the break, which is shown in `inspect` and reported to the holder that loses
     * the lock.
     */
    readonly reason: string;
    /** Breaks the lock immediately, without asking the holder first. */
    readonly force?: boolean;
  };

/** A granted lock. */
export interface Held extends AsyncDisposable {
  readonly name: string;
  /**
   * The key that identifies the grant. The `heldBy` option of a write refers to the grant by this
   * key.
   */
  readonly key: string;
  /** The fencing token, which is greater than the token of every earlier holder. */
  readonly token: number;
  /**
   * Fires with a `LockLostError` when the lock is lost, or when the client can no longer be sure
   * that it holds the lock. It also fires with a `FunctionFailed` if the function that runs under
   * the lock throws.
   */
  readonly signal: AbortSignal;
  /**
   * Fires with a `YieldAsked` when another client asks for the lock. The lock is still held. Finish
   * any urgent work and then release the lock.
   */
  readonly yieldSignal: AbortSignal;
  /**
   * Calls `listener` for every request to release the lock. In contrast, `yieldSignal` fires only
   * once. Requests to release the lock come from `askToYield`, from `break` without `force`, and
   * from the cluster when the holder's permission for the lock is revoked.
   *
   * For a break, `signal` fires one margin before `graceMs` has elapsed. Plan the remaining work by
   * `remainingMs`, not by `graceMs`.
   *
   * If a request arrived before the listener was added, the listener is soon called with the most
   * recent request. The listener is not called after the lock is lost or released. Returns a
   * function that removes the listener.
   */
  onYieldAsked(listener: (asked: YieldAsked) => void): () => void;
  /**
   * How much longer the lock is guaranteed to be held, measured by this process's clock. The value
   * accounts for `maxHoldMs` and for a pending break. It is 0 after the lock is lost or released.
   */
  readonly remainingMs: number;
  /**
   * How long the holder has to stop its work once `remainingMs` has run out. This is the session's
   * margin, but at most a fifth of the lock's `maxHoldMs`.
   */
  readonly marginMs: number;
  /**
   * Throws `LockLostError` unless the lock is guaranteed to be held now. Reads only local clocks
   * and sends no request.
   */
  assertHeld(): void;
  /**
   * Asks the cluster whether the lock is still held, and rejects with `LockLostError` if the lock
   * was lost. This check is no substitute for fencing, because the lock can be lost right after the
   * check.
   */
  confirm(options?: CallOptions): Promise<void>;
  /**
   * Sets a progress message that is displayed with the lock, replacing any earlier message. The
   * text is truncated to 1,024 bytes of UTF-8 at a character boundary. Throws only if `progress` is
   * not a string.
   */
  annotate(progress: string): void;
  /**
   * Releases the lock. `heldToTheEnd` is false if the lock was lost earlier, or if the lease was
   * not renewed in time. In the latter case the cluster may consider the lock held for up to one
   * more TTL.
   *
   * Rejects if no node responds in time or the call is aborted. The client then keeps retrying the
   * release for as long as the session is alive. Repeated calls return the same result.
   */
  release(options?: CallOptions): Promise<{ readonly heldToTheEnd: boolean }>;
}

export interface LockSummary {
  readonly name: string;
  readonly rule: {
    readonly kind: "lock" | "semaphore";
    readonly permits?: number;
    readonly lockDelayMs?: number;
    readonly maxHoldMs?: number;
  };
  /** The first holders, in order. The list may be truncated; `holderCount` is the total. */
  readonly holders: readonly Holder[];
  /** The number of holders. */
  readonly holderCount: number;
  /** The number of waiting requests. */
  readonly waiterCount: number;
}

export interface LockInfo extends LockSummary {
  /**
   * The first waiting requests, in order. The list may be truncated; `waiterCount` is the total.
   */
  readonly waiters: readonly Holder[];
  /** The most recent past holders, newest first. */
  readonly recent: readonly Transition[];
  /**
   * The keys under the lock's name that are not lock requests. These keys neither hold nor block
   * the lock.
   */
  readonly ignored: readonly string[];
  /** After a restore from a backup, the time until the cluster grants locks again. */
  readonly quietForMs?: number;
  readonly revision: number;
}

export interface Transition {
  readonly key: string;
  readonly token: number;
  readonly lease: string;
  readonly owner?: string;
  readonly reason: string;
  /**
   * Who ended the grant, if it was ended by someone other than the holder. `why` is the reason they
   * gave.
   */
  readonly by?: string;
  readonly why?: string;
  /** Present if the grant was released or revoked while a break was pending. */
  readonly pendingBreak?: { readonly by?: string; readonly why?: string };
  /** The error that an election's leader reported, if the node remembers it. */
  readonly error?: string;
  /** How long the lock was held. */
  readonly heldMs: number;
  /** How long ago the grant ended. */
  readonly sinceMs: number;
}

/**
 * The leadership of an election: a lock with a value that others can read. Call `release` to
 * resign.
 */
export interface Leadership extends Held {
  /** Changes the leader's value. Rejects with `NOT_HELD` if this client is no longer the leader. */
  proclaim(value: Value, options?: CallOptions): Promise<void>;
  /**
   * Resigns the leadership. `to` is the key of the waiting candidate that should lead next. The
   * candidates ahead of that candidate are requeued. If the call fails with `NOT_IN_LINE` or
   * `NOT_MOVABLE`, this client is still the leader.
   */
  handOver(options?: CallOptions & { readonly to?: string }): Promise<void>;
}

export interface Election {
  readonly name: string;
  /** Campaigns, and resolves when elected. */
  campaign(value: Value, options?: WaitOptions): Promise<Leadership>;
  /**
   * Campaigns, and runs `fn` once elected. If `fn` returns or throws while this client is the
   * leader, the client resigns and the call resolves or rejects accordingly. If leadership is lost,
   * or if `fn` throws because the cluster is unavailable, the client campaigns again. It continues
   * through outages of any length, and only logs a warning if `timeoutMs` passes at the start.
   *
   * Resolves when the client or the election's session is closed. Leadership is then lost, and `fn`
   * should stop. The `signal` option takes effect only between terms. During a term, `fn` is
   * responsible for reacting to that signal. If the election uses a session created with
   * `session()`, the call also finishes when that session is lost.
   */
  runWhileLeading(
    value: Value,
    fn: (leadership: Leadership) => Promise<void>,
    options?: CallOptions,
  ): Promise<void>;
  leader(options?: CallOptions): Promise<Leader | null>;
  /**
   * Yields every change of the leader or its value, in order. Yields null when there is no leader.
   * Starts at revision `from`, or with the current leader if `from` is omitted.
   *
   * Throws `HISTORY_GONE` if `from` is no longer in the history. Without `from`, the stream skips
   * any changes that were compacted while the client was disconnected, and continues with the
   * current leader.
   */
  observe(options?: ObserveOptions): AsyncIterable<Leader | null>;
  /** Like {@link Lock.expect}. With `permanent`, having no leader causes a warning. */
  expect(normal: LockExpectation, options?: CallOptions): Promise<void>;
}

export interface ObserveOptions {
  readonly from?: number;
  readonly signal?: AbortSignal;
}

/** The leader and its value. */
export interface Leader {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly lease: string;
  /** The leader's value as a string. Invalid UTF-8 is replaced with U+FFFD. */
  readonly value: string;
  /** The leader's value as raw bytes. */
  readonly bytes: Uint8Array;
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** How long the current leader has held the leadership. */
  readonly sinceMs: number;
}

/** Identifies a grant by its {@link Held} object, by its key, or by its name and token. */
export type Grant = Pick<Held, "key"> | { readonly name: string; readonly token: number };
