/**
 * The state of one request, from the call to its final outcome. A `Call` holds only data and list
 * links; `Requests` sends the request.
 */

import {
  isDoneAnew,
  isOfNode,
  OPERATION_KINDS,
  OPERATION_TABLE,
  type OperationName,
} from "holdfast-protocol";
import { onAbort } from "../base/callbacks.js";
import type { HoldfastError } from "../errors.js";
import type { ClockReadings } from "../session/clock.js";
import { rejectionOf } from "./for-caller.js";
import type { Checked, Params } from "./params.js";

/** The options that control how a request is sent and retried. `Requests` applies them. */
export interface CallPolicy {
  /** The request is exempt from the limit on requests in flight. */
  readonly bypassLimit?: true;
  /**
   * The request fails when the connection is lost, instead of being resent. The client sends a new
   * request on the next connection.
   */
  readonly perConnection?: true;
  /** The request continues until it is answered, even if the caller times out or aborts. */
  readonly untilAnswered?: true;
  /** The request is retried after a delay if it fails with `NOT_AUTHENTICATED`. */
  readonly retriesAuthFailure?: true;
  /** The request is sent ahead of requests that are held back by the limit on bytes in flight. */
  readonly hasPriority?: true;
  /**
   * The request waits in a queue at the cluster, so its response may take arbitrarily long. Other
   * requests never wait for that response.
   */
  readonly isQueued?: true;
}

export const ORDINARY: CallPolicy = {};
/** The policy for requests that wait for a lock, for an election, or for the end of a grant. */
export const QUEUED: CallPolicy = { isQueued: true };
/**
 * The policy for a waiting request from `Client.call`. The request is admitted in order with the
 * ordinary calls, but then stops counting towards their limit.
 */
export const GENERIC_WAIT: CallPolicy = { isQueued: true };
/**
 * The policy for releases. Other clients may be waiting for the lock, so a release is sent even if
 * its caller has given up.
 */
export const RELEASE: CallPolicy = {
  bypassLimit: true,
  untilAnswered: true,
  retriesAuthFailure: true,
};
/**
 * The policy for `ack` and `nack`. If the request is rejected, the caller decides what to do.
 *
 * These requests must not be applied twice. A node recognises a resent request by its stored
 * response, but stores only a limited number of responses. These requests therefore count towards
 * the in-flight limit, which is below that number.
 */
export const SETTLE: CallPolicy = { untilAnswered: true };
/**
 * The policy for requesting a session's lease. All other requests of the session wait for that
 * lease.
 */
export const LEASE_GRANT: CallPolicy = { bypassLimit: true };
export const KEEPALIVE: CallPolicy = { bypassLimit: true, hasPriority: true, perConnection: true };
export const HEALTH_CHECK: CallPolicy = {
  bypassLimit: true,
  hasPriority: true,
  perConnection: true,
};
/** The policy for asking about the lease of a call that may already count towards the limit. */
export const LEASE_CHECK: CallPolicy = { bypassLimit: true, perConnection: true };
export const STREAM: CallPolicy = { bypassLimit: true, perConnection: true };
/** The policy for requests that check, after a reconnect, whether a lock is still held. */
export const GRANT_CHECK: CallPolicy = { perConnection: true };

/** Returns the policy for a request from `Client.call`. Only a newer node may know `op`. */
export function genericPolicy(op: OperationName, { waitMs, force }: Fields): CallPolicy {
  const wait = OPERATION_TABLE[op]?.wait;
  if (wait === "blocking") return force === true ? ORDINARY : GENERIC_WAIT;
  if (wait !== "queued" && wait !== "pollable") return ORDINARY;
  const defaultMs = op === "lock.wait" ? -1 : 0;
  return (waitMs ?? defaultMs) === 0 ? ORDINARY : GENERIC_WAIT;
}

const STALLED_AFTER_MS = 4000;

/** An operation's result as received. */
export type Fields = Readonly<Record<string, unknown>>;
export type Decode = (ok: Fields, call: Call) => unknown;

/**
 * The state of a call.
 *
 * - `idle`: Not started, or waiting for an abandoned call.
 * - `heldBack`: Waiting until fewer requests are in flight.
 * - `queued`: Will be sent with the next frame.
 * - `inFlight`: Sent on the current connection.
 * - `parked`: Waiting for a retry.
 * - `done`: Complete.
 */
export type CallState = "idle" | "heldBack" | "queued" | "inFlight" | "parked" | "done";

/** The type parameters only serve to check the arguments of the constructor. */
export class Call<Op extends OperationName = OperationName, Given = unknown> {
  readonly op: OperationName;
  params: Params;
  /** `params` with a hook's labels, sent instead. An item compares repeated calls by `params`. */
  labelledParams: Fields | null = null;
  /** Converts the response for the caller. May return a promise. */
  readonly decode: Decode;
  readonly policy: CallPolicy;
  /** The request id, or 0 until one is allocated. Retries keep the same id. */
  id = 0;
  state: CallState = "idle";
  /** Whether the call counts towards the in-flight limit. */
  isCounted = false;
  /**
   * True if the call may have taken effect, because its connection was lost or the node reported an
   * unknown outcome.
   */
  isOutcomeUnknown = false;
  /**
   * True if the call was resent with a new id although an earlier attempt may have taken effect. In
   * that case, a rejection does not prove that the call had no effect.
   */
  isPossibleDuplicate = false;
  /** True if the call failed authentication and has been resent with a new token. */
  isReauthenticated = false;
  /** True if a new token cannot help, because the call was rejected while the token was valid. */
  isAuthFailureFinal = false;
  attempts = 0;
  sentAtMs = 0;
  /** How many streams the client had started before this call; see starting-streams.ts. */
  streamsBefore = 0;
  /** When the call began to wait for one of those streams, or Infinity if it is not waiting. */
  heldSinceMs = Number.POSITIVE_INFINITY;
  /** For a lock request, the clock readings from before its first attempt. */
  clocksAtFirstSend: ClockReadings | null = null;
  /**
   * The position of the call's frame in the order of sent frames. A response to the call shows that
   * the node has received all frames up to this position.
   */
  sentOrder = 0;
  retryAtMs = 0;
  /** After this time, a temporary error fails the call instead of causing a retry. */
  retryUntilMs = Number.POSITIVE_INFINITY;
  /** When the caller's timeout expires, or Infinity. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** The timeout as given by the caller. */
  limitMs = Number.POSITIVE_INFINITY;
  /** When `waitMs` expires, or Infinity if the call has no limit or does not wait. */
  waitEndMs = Number.POSITIVE_INFINITY;
  /** The size of the request while it counts towards the bytes in flight. */
  bytesInFlight = 0;
  /** True once the caller has its result and only cleanup remains. */
  settled = false;
  /** The lease that the call belongs to. When the lease ends, pending releases are dropped. */
  lease = "";
  /**
   * True for a worker's claim of queue items or of a scheduled run. Work that arrives too late is
   * given back, even while the lease is being closed.
   */
  isClaim = false;
  /**
   * If true, a caller that retries after a timeout gets the outcome of this request instead of
   * sending a new request.
   */
  keepsOutcome = false;
  /**
   * The outcome of this request, kept for a caller that retries. Set when the first caller gives
   * up.
   */
  keptOutcome: Promise<unknown> | null = null;
  /** The time after which the call is dropped, even if its policy is `untilAnswered`. */
  dropAtMs = Number.POSITIVE_INFINITY;
  /** Undoes a result that arrived after the caller gave up, for example by releasing the lock. */
  undo: ((ok: Fields) => void) | null = null;
  /**
   * Handles a failure. Returns true if the handler takes responsibility for settling the caller's
   * promise.
   */
  recover: ((error: HoldfastError, call: Call) => boolean) | null = null;
  /** Called if the final response leaves the outcome unknown, even if the caller has given up. */
  onUnknown: ((call: Call) => void) | null = null;
  /** Called after the call is removed from all lists and before its promise is settled. */
  onDone: ((call: Call) => void) | null = null;
  onPosition: ((event: Fields) => void) | null = null;
  /** Called for each rejection after which the request is retried. */
  onRetry: ((error: HoldfastError) => void) | null = null;
  /** Called when no node can currently serve the call, so that the caller can stop waiting. */
  onStalled: (() => void) | null = null;
  /**
   * Set if several callers share the call. Called when no endpoint is reachable, to fail the
   * callers whose timeout is at most `limitMs`.
   */
  onUnreachable: ((error: HoldfastError, limitMs: number) => void) | null = null;
  /** The last temporary failure, which is included in the error message if the call times out. */
  lastFailure: HoldfastError | null = null;
  /** True if the last rejection was for a held sequence or a quiet time, which is no outage. */
  awaitsRecovery = false;

  /**
   * The pointers to the neighbouring calls in the list of calls in progress, or in the list of
   * held-back calls.
   */
  before: Call | null = null;
  after: Call | null = null;
  nextInBucket: Call | null = null;

  resolve: (value: unknown) => void = noop;
  signal: AbortSignal | null = null;
  #stopListening: (() => void) | null = null;

  constructor(op: Op, params: Checked<Op, Given>, decode: Decode, policy: CallPolicy = ORDINARY) {
    this.op = op;
    this.params = params;
    this.decode = decode;
    this.policy = policy;
  }

  get isWrite(): boolean {
    return OPERATION_KINDS[this.op] === "write";
  }

  /**
   * Whether the call must never be resent. Nodes do not store the response to such a call, so they
   * could not recognise a duplicate.
   */
  get isAtMostOnce(): boolean {
    return isDoneAnew(this.op);
  }

  /**
   * Whether the call needs a quorum, in which case a successful response shows that the cluster has
   * a quorum.
   */
  get needsQuorum(): boolean {
    return !isOfNode(this.op) && this.params.consistency !== "serializable";
  }

  /** Whether the call is a write that may have been applied. */
  get mayHaveTakenEffect(): boolean {
    return this.isWrite && (this.isOutcomeUnknown || this.state === "inFlight");
  }

  /**
   * Whether all callers of a lease request have given up. Such a request is never resent, because
   * the retries would pile up for as long as an outage lasts, and then overload the cluster. A
   * lease that nobody knows holds nothing, and simply expires.
   */
  get isUnwantedLease(): boolean {
    return this.settled && this.policy === LEASE_GRANT;
  }

  /** When to call `onStalled` because the response is late, or Infinity. */
  get stalledAtMs(): number {
    if (this.onStalled === null) return Number.POSITIVE_INFINITY;
    return (this.state === "inFlight" ? this.sentAtMs : this.heldSinceMs) + STALLED_AFTER_MS;
  }

  /** Reduces `waitMs` to the remaining time (at least 1 ms) for a call that is sent late. */
  shortenWait(nowMs: number): void {
    if (this.waitEndMs === Number.POSITIVE_INFINITY) return;
    this.params = { ...this.params, waitMs: Math.max(Math.ceil(this.waitEndMs - nowMs), 1) };
  }

  /** Creates the caller's promise. Call this once, before the call starts. */
  promise(): Promise<unknown> {
    return new Promise(resolve => {
      this.resolve = resolve;
    });
  }

  /** Rejects the caller's promise, which must be pending. */
  reject(error: unknown): void {
    if (this.resolve !== noop) this.resolve(rejectionOf(error));
  }

  /**
   * Detaches the caller's promise from this call, and returns a function that rejects the promise.
   */
  detachCaller(): (error: unknown) => void {
    const { resolve } = this;
    this.resolve = noop;
    return error => resolve(rejectionOf(error));
  }

  /** Resolves the caller's promise with `value`, unless the promise is already settled. */
  settle(value: unknown): void {
    if (this.settled) return;
    this.settled = true;
    this.detachSignal();
    this.resolve(value);
  }

  /** Rejects the caller's promise with `error`, unless the promise is already settled. */
  settleFailed(error: unknown): void {
    if (this.settled) return;
    this.settled = true;
    this.detachSignal();
    this.reject(error);
  }

  /** Keeps the outcome in `keptOutcome` after the caller has given up. */
  keepOutcome(): void {
    this.settled = false;
    this.keptOutcome = this.promise();
    this.keptOutcome.catch(noop);
  }

  attachSignal(signal: AbortSignal, callback: () => void): void {
    this.signal = signal;
    this.#stopListening = onAbort(signal, callback);
  }

  detachSignal(): void {
    this.#stopListening?.();
    this.#stopListening = null;
    this.signal = null;
  }
}

function noop(): void {
  // No caller is waiting.
}
