/**
 * Finds a node, either because the client has no connection or because its connection is suspect.
 * The search dials the endpoints in rounds, at the pace that dialling.ts sets.
 *
 * A handshake that a host has accepted stays open even when it is overdue, because a new handshake
 * would join the end of the same queue. The kernel of a frozen node accepts connections too, so the
 * search still dials other endpoints, but more slowly with each handshake that is pending.
 */
import type { HoldfastError } from "../errors.js";
import type { Cancel, Platform } from "../platform.js";
import { Candidate } from "./candidate.js";
import type { AttemptOwner, ConnectionAttempt, Welcome } from "./connection-attempt.js";
import { type Circumstances, nextAfterMs, roundPauseMs } from "./dialling.js";
import type { Patience } from "./patience.js";
import type { Renewal } from "./renewal.js";

export interface SearchOwner {
  isNeeded(): boolean;
  /** Returns the indexes of the endpoints, in the order in which to dial them. */
  order(): number[];
  circumstances(): Circumstances;
  /** Creates an attempt for the endpoint with this index, but does not start the attempt. */
  attempt(at: number, owner: AttemptOwner): ConnectionAttempt;
  /** Creates a keep-alive for testing a candidate, or returns null if no lease is valid. */
  renewal(): Renewal | null;
  /** Called when an attempt has failed or is overdue. */
  onFailed(attempt: ConnectionAttempt, reason: string): void;
  /** Called when no endpoint has responded in time. `refusals` are the permanent rejections. */
  onRoundFailed(refusals: readonly HoldfastError[]): void;
  /** The owner takes over the connection of `attempt`. The search has stopped. */
  onFound(attempt: ConnectionAttempt, welcome: Welcome, rest: readonly unknown[]): void;
}

const RETRY_KEEP_ALIVE_MS = 100;
/** The interval at which a search with overdue attempts checks that it is still needed. */
const NEED_CHECK_MS = 2500;

export class Search {
  readonly #platform: Platform;
  readonly #patience: Patience;
  readonly #owner: SearchOwner;
  /** The pending attempts, oldest first. */
  #attempts: ConnectionAttempt[] = [];
  /** The pending attempts that were welcomed while the suspect connection was still in use. */
  readonly #candidates = new Map<ConnectionAttempt, { candidate: Candidate; welcome: Welcome }>();
  readonly #refusals = new Map<number, HoldfastError>();
  readonly #attemptOwner: AttemptOwner = {
    onReached: attempt => this.#progressed(attempt),
    onOpen: attempt => this.#progressed(attempt),
    onOverdue: (attempt, reason) => this.#overdue(attempt, reason),
    onWelcome: (attempt, welcome, rest) => this.#welcomed(attempt, welcome, rest),
    onFailed: (attempt, reason, refusal) => this.#failed(attempt, reason, refusal),
  };
  /** The endpoints that remain to be dialled in this round. */
  #round: number[] = [];
  #failedRounds = 0;
  #timer: Cancel | null = null;
  #needTimer: Cancel | null = null;
  /** True if no connection has been needed since the last check. */
  #isUnneeded = false;
  /** False if no further endpoint will be dialled. Attempts may still be pending. */
  #isDialling = false;
  /** True if a connection was in use during this search, and may have obtained further leases. */
  #hadConnection = false;

  constructor(platform: Platform, patience: Patience, owner: SearchOwner) {
    this.#platform = platform;
    this.#patience = patience;
    this.#owner = owner;
  }

  get isActive(): boolean {
    return this.#isDialling || this.#attempts.length > 0;
  }

  /** The endpoints of the pending attempts. */
  get endpoints(): number[] {
    return this.#attempts.map(({ target }) => target.at);
  }

  /** Begins a new round, unless the search is already dialling. */
  start(): void {
    this.#isUnneeded = false;
    if (!this.#isDialling) this.restart(0);
  }

  /** Begins a new round after `delayMs`, unless a pending attempt may still succeed in time. */
  restart(delayMs: number): void {
    if (this.#isDialling && !this.#areAllOverdue) return;
    this.#isDialling = true;
    this.#round = [];
    this.#cancelTimer();
    if (delayMs === 0) this.#dialNext();
    else this.#dialAfter(delayMs);
  }

  /** Continues the previous round, because the connection that it found has not lasted. */
  resume(): void {
    if (this.#isDialling) return;
    this.#isDialling = true;
    this.#afterFailure();
  }

  /** Resets the backoff between rounds, because a connection has lasted. */
  forgetFailures(): void {
    this.#failedRounds = 0;
  }

  /**
   * Uses a candidate without its proof, because the suspect connection is no longer worth keeping.
   */
  takeCandidate(): void {
    const newest = [...this.#candidates].at(-1);
    if (newest !== undefined) this.#found(newest[0], newest[1].welcome, []);
  }

  /** Closes all pending attempts. No further events are delivered. */
  stop(): void {
    this.#isDialling = false;
    this.#hadConnection = false;
    this.#cancelTimer();
    this.#needTimer?.();
    this.#needTimer = null;
    this.#isUnneeded = false;
    this.#refusals.clear();
    for (const attempt of this.#attempts) {
      this.#forget(attempt);
      attempt.drop();
    }
  }

  #cancelTimer(): void {
    this.#timer?.();
    this.#timer = null;
  }

  #dialAfter(delayMs: number): void {
    this.#cancelTimer();
    this.#timer = this.#platform.after(delayMs, () => {
      this.#timer = null;
      if (this.#round.length > 0 || this.#owner.isNeeded()) this.#dialNext();
      else this.#isDialling = false;
    });
  }

  #dialNext(): void {
    if (this.#round.length === 0) this.#round = this.#nextRound();
    const at = this.#round.shift();
    // Otherwise, the search continues when an attempt fails or becomes overdue.
    if (at !== undefined) this.#dial(at);
  }

  /**
   * An endpoint gets a second handshake only if all endpoints have an overdue handshake. The
   * endpoint may be a load balancer, where only a new connection can reach another node.
   */
  #nextRound(): number[] {
    if (this.#attempts.length === 0) this.#refusals.clear();
    const order = this.#owner.order();
    const free = order.filter(at => !this.#attempts.some(({ target }) => target.at === at));
    return free.length === 0 && this.#areAllOverdue ? order : free;
  }

  get #areAllOverdue(): boolean {
    return this.#attempts.every(attempt => attempt.isOverdue);
  }

  #dial(at: number): void {
    const circumstances = this.#owner.circumstances();
    const attempt = this.#owner.attempt(at, this.#attemptOwner);
    this.#hadConnection ||= circumstances.isReplacing;
    this.#attempts.push(attempt);
    this.#dialAfter(nextAfterMs(circumstances, attempt.stage, this.#accepted));
    attempt.start();
  }

  get #accepted(): number {
    return this.#attempts.filter(({ stage }) => stage !== "dialled").length;
  }

  #progressed({ stage }: ConnectionAttempt): void {
    if (this.#isDialling)
      this.#dialAfter(nextAfterMs(this.#owner.circumstances(), stage, this.#accepted));
  }

  /**
   * Stops a search that has not been needed for a whole interval, because its sockets would keep
   * the process alive. A caller that retries sooner keeps its place in the node's queue.
   */
  #watchNeed(): void {
    this.#needTimer ??= this.#platform.after(NEED_CHECK_MS, () => {
      this.#needTimer = null;
      const wasUnneeded = this.#isUnneeded;
      this.#isUnneeded = !this.#owner.isNeeded();
      if (wasUnneeded && this.#isUnneeded) this.stop();
      else if (this.#attempts.length > 0) this.#watchNeed();
    });
  }

  #overdue(attempt: ConnectionAttempt, reason: string): void {
    this.#watchNeed();
    this.#patience.failed();
    this.#refusals.delete(attempt.target.at);
    this.#owner.onFailed(attempt, reason);
    if (this.#round.length === 0 && this.#areAllOverdue) this.#owner.onRoundFailed([]);
    if (this.#isDialling && this.#timer === null) this.#dialAfter(0);
  }

  #failed(attempt: ConnectionAttempt, reason: string, refusal?: HoldfastError): void {
    this.#forget(attempt);
    if (refusal === undefined) this.#refusals.delete(attempt.target.at);
    else this.#refusals.set(attempt.target.at, refusal);
    this.#owner.onFailed(attempt, reason);
    if (this.#isDialling) this.#afterFailure();
  }

  #afterFailure(): void {
    if (this.#round.length > 0) {
      this.#dialNext();
      return;
    }
    this.#failedRounds += 1;
    if (this.#areAllOverdue) this.#owner.onRoundFailed([...this.#refusals.values()]);
    // A callback may have closed the client.
    if (!this.#isDialling) return;
    const pauseMs = roundPauseMs(this.#owner.circumstances(), this.#failedRounds, this.#accepted);
    this.#cancelTimer();
    if (this.#owner.isNeeded()) this.#dialAfter(pauseMs / 2 + this.#platform.below(pauseMs / 2));
    else this.#isDialling = false;
  }

  #welcomed(attempt: ConnectionAttempt, welcome: Welcome, rest: readonly unknown[]): void {
    const { isReplacing, leaseLeftMs } = this.#owner.circumstances();
    if (!isReplacing || leaseLeftMs === Number.POSITIVE_INFINITY) {
      this.#found(attempt, welcome, rest);
      return;
    }
    const candidate = new Candidate(this.#platform, attempt, {
      renewal: () => this.#owner.renewal(),
      retryMs: () => this.#patience.pace(RETRY_KEEP_ALIVE_MS),
      onProven: () => this.#found(attempt, welcome, []),
    });
    this.#candidates.set(attempt, { candidate, welcome });
    candidate.start();
  }

  #found(attempt: ConnectionAttempt, welcome: Welcome, rest: readonly unknown[]): void {
    // A candidate has discarded its events, so the leases must be checked again.
    if (this.#candidates.has(attempt)) attempt.renewal = null;
    this.#forget(attempt);
    if (this.#hadConnection && !attempt.coversAllLeases) {
      // A lease was granted on the old connection after this attempt sent its hello. A node sends
      // events only for listed leases, so the client would not learn of a lock that was lost.
      attempt.drop();
      this.#isDialling = true;
      this.#dial(attempt.target.at);
      return;
    }
    this.stop();
    this.#owner.onFound(attempt, welcome, rest);
  }

  #forget(attempt: ConnectionAttempt): void {
    this.#attempts = this.#attempts.filter(other => other !== attempt);
    this.#candidates.get(attempt)?.candidate.stop();
    this.#candidates.delete(attempt);
  }
}
