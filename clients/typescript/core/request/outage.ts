/**
 * Holds requests back while no node can serve them, for example because there is no quorum. The
 * held requests are resent in the order of their ids, and new calls wait behind them. The first
 * request is sent alone, and the other requests follow when it succeeds. If all requests were sent
 * together, the outage might end between two of them. The first request would then be rejected and
 * a later request applied, which would change their order.
 *
 * A node may also reject a single operation with `UNAVAILABLE`, for example during an upgrade.
 * Other requests must not wait for that operation. When the node reports that it is ready, all
 * requests are therefore sent. An operation that is rejected again is retried separately.
 */

import type { Policy } from "../connection/policy.js";
import { type HoldfastError, UnavailableError } from "../errors.js";
import type { Platform } from "../platform.js";
import type { Call } from "./call.js";
import type { OpenCalls } from "./open-calls.js";

const FIRST_BACKOFF_MS = 20;
/** The maximum backoff, which is about as long as an election. */
const LONGEST_BACKOFF_MS = 200;

/**
 * The errors that indicate an outage. Other errors, such as `OVERLOADED`, affect only single
 * requests.
 */
const OUTAGE_CODES: ReadonlySet<string> = new Set([
  "UNAVAILABLE",
  "NO_QUORUM",
  "SHUTTING_DOWN",
  "OUTCOME_UNKNOWN",
]);

/**
 * If a node rejects a request within this time after reporting that it is ready, the rejection is
 * assumed to affect only the operation of that request.
 */
const RECENTLY_MS = 1000;

/** Returns a random backoff delay that grows with each failed attempt. */
export function backoffMs(platform: Platform, policy: Policy, attempts: number): number {
  const longestMs = Math.min(FIRST_BACKOFF_MS * 2 ** Math.min(attempts, 10), LONGEST_BACKOFF_MS);
  return policy.stretch(longestMs / 2 + platform.below(longestMs / 2));
}

const FIRST_STREAM_BACKOFF_MS = 500;
const LONGEST_STREAM_BACKOFF_MS = 10_000;
/** Retries are rounded up to this interval, so that thousands of streams share a few timers. */
const STREAM_STEP_MS = 250;

/**
 * Returns when to retry a stream that an overloaded node has rejected. A stream has no timeout, and
 * the node may have no room for as long as the other streams last.
 */
export function streamRetryAtMs(platform: Platform, attempts: number): number {
  const longestMs = Math.min(FIRST_STREAM_BACKOFF_MS * 2 ** attempts, LONGEST_STREAM_BACKOFF_MS);
  const atMs = platform.monotonicMs() + longestMs / 2 + platform.below(longestMs / 2);
  return Math.ceil(atMs / STREAM_STEP_MS) * STREAM_STEP_MS;
}

export class Outage {
  readonly #platform: Platform;
  readonly #policy: Policy;
  readonly #calls: OpenCalls;
  readonly #send: (call: Call) => void;
  /** The last rejection, or null if there is no outage. */
  #error: HoldfastError | null = null;
  #attempts = 0;
  /** When to resend the first request, or Infinity while a request is in flight. */
  #retryAtMs = Number.POSITIVE_INFINITY;
  /** The request that is sent alone to test whether the outage is over. */
  #trial: Call | null = null;
  /** When the node last reported that it is ready. */
  #readyAtMs = Number.NEGATIVE_INFINITY;
  readonly #unavailableOps = new Set<string>();

  constructor(platform: Platform, policy: Policy, calls: OpenCalls, send: (call: Call) => void) {
    this.#platform = platform;
    this.#policy = policy;
    this.#calls = calls;
    this.#send = send;
  }

  /**
   * Holds `call` back behind earlier calls if there is an outage. Returns whether the call is held
   * back.
   */
  holdsBack(call: Call): boolean {
    if (this.#error === null || !isOrdered(call)) return false;
    this.#holdBack(call, this.#error);
    return true;
  }

  /** Whether `call` is the trial request or precedes it, and so must not wait for its response. */
  isTestedBy(call: Call): boolean {
    return this.#trial !== null && call.id <= this.#trial.id;
  }

  /**
   * Handles the rejection of `call`. Returns when to check again, or null if the rejection affects
   * only this call.
   */
  rejected(call: Call, error: HoldfastError): number | null {
    // If the trial request is rejected for any reason, the other requests keep waiting.
    const isTrial = this.#trial === call;
    if (!isOrdered(call) || !(isTrial || OUTAGE_CODES.has(error.code))) return null;
    const isRecent = this.#platform.monotonicMs() - this.#readyAtMs < RECENTLY_MS;
    if (isRecent && error.code === "UNAVAILABLE") this.#unavailableOps.add(call.op);
    if (this.#unavailableOps.has(call.op)) {
      this.served(call);
      return null;
    }
    this.#error = error;
    this.#holdBack(call, error);
    if (this.#trial === call) this.#trial = null;
    if (this.#trial === null && this.#retryAtMs === Number.POSITIVE_INFINITY) {
      const delayMs = backoffMs(this.#platform, this.#policy, this.#attempts);
      this.#retryAtMs = this.#platform.monotonicMs() + delayMs;
      this.#attempts += 1;
    }
    return this.#retryAtMs;
  }

  /** Called when a node has served `call`, or rejected it for a reason other than an outage. */
  served(call: Call): void {
    if (this.#trial === call) this.#end(call);
  }

  answered(call: Call): void {
    if (this.#unavailableOps.size > 0) this.#unavailableOps.delete(call.op);
    this.served(call);
  }

  /** Called when the node reports that it is ready. */
  onNodeReady(): void {
    if (this.#error === null) return;
    this.#readyAtMs = this.#platform.monotonicMs();
    const attempts = this.#attempts;
    this.#end(null);
    // Keep the backoff, because the resent requests may be rejected again.
    this.#attempts = attempts;
  }

  #end(served: Call | null): void {
    if (this.#waitsForEarlier(served)) return;
    this.clear();
    for (const call of this.#calls.numbered()) if (isHeldBack(call)) this.#send(call);
  }

  /**
   * Returns whether the held-back requests must wait for an earlier write that is still in flight.
   * Such a write may still get an unknown outcome and be resent, and later requests must not
   * overtake it. Until its response arrives, the write therefore counts as the trial request.
   */
  #waitsForEarlier(served: Call | null = null): boolean {
    for (const call of this.#calls.numbered()) {
      if (isHeldBack(call)) return false;
      if (call === served || call.state !== "inFlight" || call.policy.isQueued === true) continue;
      if (!call.isWrite || !isOrdered(call)) continue;
      this.#trial = call;
      this.#retryAtMs = Number.POSITIVE_INFINITY;
      return true;
    }
    return false;
  }

  /** Called when `call` can no longer test the outage, for example because its caller gave up. */
  dropped(call: Call): void {
    if (this.#trial !== call) return;
    this.#trial = null;
    this.#sendFirst();
  }

  /**
   * Called after connecting to a node that knows no leader. Such a node buffers requests for a few
   * seconds, even if their connection has closed. Buffered requests could therefore be applied out
   * of order with the requests that the client resends on its next connection. To prevent this,
   * only the first request is sent.
   */
  connectedWithoutLeader(): void {
    const message = "the connected node knows no leader";
    this.#error = new UnavailableError({ code: "UNAVAILABLE", message });
    for (const call of this.#calls.numbered())
      if (isOrdered(call)) this.#holdBack(call, call.lastFailure ?? this.#error);
    this.#sendFirst();
  }

  /** Resends the first request if it is due, and returns when to check again. */
  retryIfDue(nowMs: number): number {
    if (this.#retryAtMs <= nowMs) this.#sendFirst();
    return this.#retryAtMs;
  }

  /** Resets the state when the outage is over, or before a new connection resends all requests. */
  clear(): void {
    this.#error = null;
    this.#attempts = 0;
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    this.#trial = null;
  }

  #holdBack(call: Call, error: HoldfastError): void {
    call.state = "parked";
    call.retryAtMs = Number.POSITIVE_INFINITY;
    call.lastFailure = error;
  }

  /**
   * Sends the first held-back request, to test whether the outage is over. A request that waits at
   * the cluster gets no prompt response, so it cannot serve as the test. This method therefore
   * keeps sending until it has sent a request that does not wait.
   */
  #sendFirst(): void {
    if (this.#waitsForEarlier()) return;
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    for (const call of this.#calls.numbered()) {
      if (!isHeldBack(call)) continue;
      this.#send(call);
      if (call.policy.isQueued === true) continue;
      this.#trial = call;
      return;
    }
    this.clear();
  }
}

const isHeldBack = (call: Call): boolean =>
  call.state === "parked" && call.retryAtMs === Number.POSITIVE_INFINITY;

/**
 * Whether a call must stay in order with other calls. Per-connection requests such as keep-alives
 * are exempt. Reads of one node's local state are also exempt, and so are calls that wait for a
 * recovery, which could not show that an outage has ended.
 */
export const isOrdered = ({ policy, needsQuorum, awaitsRecovery }: Call): boolean =>
  policy.hasPriority !== true && policy.perConnection !== true && needsQuorum && !awaitsRecovery;
