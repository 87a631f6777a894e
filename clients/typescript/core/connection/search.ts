/**
 * Finds a node, either because the client has no connection or because its connection is in doubt.
 * The search dials all addresses in rounds, at the pace that policy.ts sets.
 *
 * A handshake that a host has accepted stays open even when it is overdue, because a new handshake
 * would join the end of the same queue. The kernel of a frozen node accepts connections too, so the
 * search still dials other addresses, but more slowly with each handshake that is pending.
 */
import type { HoldfastError } from "../errors.js";
import type { Cancel, Platform } from "../platform.js";
import { Addresses } from "./addresses.js";
import type { AttemptOwner, ConnectionAttempt, Welcome } from "./connection-attempt.js";
import { BALANCER_ATTEMPTS, type Policy } from "./policy.js";

export interface SearchOwner {
  readonly hasPassword: boolean;
  isNeeded(): boolean;
  wasConnected(): boolean;
  /** Returns whether a connection that is in doubt is still in use. */
  isReplacing(): boolean;
  leaseLeftMs(): number;
  /** Returns the indexes of the endpoints, in the order in which to dial them. */
  order(): number[];
  /** Creates an attempt for the endpoint with this index, but does not start the attempt. */
  attempt(at: number, owner: AttemptOwner): ConnectionAttempt;
  /** Called when an attempt has failed or is overdue. */
  onFailed(attempt: ConnectionAttempt, reason: string): void;
  /** Called when no endpoint has responded in time. `refusal` is set if all reject the client. */
  onRoundFailed(refusal: HoldfastError | null): void;
  /** The owner takes over the connection of `attempt`. The search has stopped. */
  onFound(attempt: ConnectionAttempt, welcome: Welcome): void;
}

export const NOT_SERVING = "the node has no quorum or makes no progress";
/** The interval at which a search with overdue attempts checks that it is still needed. */
const NEED_CHECK_MS = 2500;

export class Search {
  readonly #platform: Platform;
  readonly #policy: Policy;
  readonly #owner: SearchOwner;
  readonly #addresses: Addresses;
  /** The pending attempts, oldest first. */
  #attempts: ConnectionAttempt[] = [];
  readonly #refusals = new Map<number, HoldfastError>();
  /** The addresses that have accepted a connection during this search. */
  readonly #reached = new Set<string | null>();
  readonly #attemptOwner: AttemptOwner = {
    choose: ({ target: { at } }, resolved) => {
      // The name may have further addresses, which must not wait until this attempt is overdue.
      if (this.#isDialling && this.#timer === null) this.#dialAfter(this.#gapMs);
      const busy = this.#attemptsAt(at).map(({ address }) => address);
      return this.#addresses.choose(at, resolved, this.#mayBeBalancer ? [] : busy);
    },
    onReached: attempt => this.#progressed(attempt),
    onOpen: attempt => this.#progressed(attempt),
    onOverdue: (attempt, reason) => this.#overdue(attempt, reason),
    onWelcome: (attempt, welcome) => this.#onWelcome(attempt, welcome),
    onFailed: (attempt, reason, refusal) => this.#failed(attempt, reason, refusal),
  };
  /** The endpoints of this round in order, with the number of their addresses that were dialled. */
  #round = new Map<number, number>();
  #failedRounds = 0;
  #timer: Cancel | null = null;
  #needTimer: Cancel | null = null;
  /** True if no connection has been needed since the last check. */
  #isUnneeded = false;
  /** False if no further address will be dialled. Attempts may still be pending. */
  #isDialling = false;
  /** True if a connection was in use during this search, and may have obtained further leases. */
  #hadConnection = false;

  constructor(platform: Platform, policy: Policy, owner: SearchOwner) {
    this.#platform = platform;
    this.#policy = policy;
    this.#owner = owner;
    this.#addresses = new Addresses(platform);
  }

  get isActive(): boolean {
    return this.#isDialling || this.#attempts.length > 0;
  }

  /** True if a node may be verifying the client's password. */
  get isLoggingIn(): boolean {
    return this.#owner.hasPassword && this.#attempts.some(({ stage }) => stage === "open");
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
    this.#round.clear();
    this.#dialAfter(delayMs);
  }

  /** Continues the previous round, because the connection that it found has not lasted. */
  resume(): void {
    if (this.#isDialling) return;
    this.#isDialling = true;
    this.#afterFailure(0);
  }

  /** Resets the backoff between rounds, because a connection has lasted. */
  forgetFailures(): void {
    this.#failedRounds = 0;
  }

  /** Uses any node that has sent its welcome, because the old connection has closed. */
  takeWelcomed(): void {
    const attempt = this.#attempts.filter(({ welcome }) => welcome !== null).at(-1);
    if (attempt?.welcome) this.#found(attempt, attempt.welcome);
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
    this.#reached.clear();
    for (const attempt of this.#attempts.splice(0)) attempt.drop();
  }

  #cancelTimer(): void {
    this.#timer?.();
    this.#timer = null;
  }

  #dialAfter(delayMs: number): void {
    this.#cancelTimer();
    if (delayMs === 0) this.#dialNext();
    else
      this.#timer = this.#platform.after(Math.ceil(delayMs), () => {
        this.#timer = null;
        if (this.#untried !== undefined || this.#owner.isNeeded()) this.#dialNext();
        else this.#isDialling = false;
      });
  }

  #dialNext(): void {
    if (this.#untried === undefined) {
      if (this.#attempts.length === 0) this.#refusals.clear();
      this.#round = new Map(this.#owner.order().map(at => [at, this.#attemptsAt(at).length]));
    }
    const at = this.#untried ?? this.#repeatable;
    // Otherwise, the search continues when an attempt fails or becomes overdue.
    if (at !== undefined) this.#dial(at);
  }

  /** The first endpoint that has an address which this round has not dialled. */
  get #untried(): number | undefined {
    return [...this.#round].find(([at, dialled]) => dialled < this.#addresses.countOf(at))?.[0];
  }

  /**
   * The endpoint that may get a further handshake although every address has one. An address may be
   * a load balancer, where only a new connection can reach another node.
   */
  get #repeatable(): number | undefined {
    const isPreparing = this.#attempts.some(attempt => attempt.isPreparing);
    const isEarly = this.#mayBeBalancer && this.#accepted < BALANCER_ATTEMPTS && !isPreparing;
    if (!isEarly && !this.#areAllOverdue) return undefined;
    return [...this.#round].sort(([, a], [, b]) => a - b)[0]?.[0];
  }

  /** A balancer's name may have further addresses at which nothing listens, such as `::1`. */
  get #mayBeBalancer(): boolean {
    return this.#hasOneAddress || (this.#round.size === 1 && this.#reached.size === 1);
  }

  get #hasOneAddress(): boolean {
    const [at = 0] = this.#round.keys();
    return this.#round.size === 1 && this.#addresses.countOf(at) === 1;
  }

  get #areAllOverdue(): boolean {
    return this.#attempts.every(attempt => attempt.isOverdue);
  }

  get #accepted(): number {
    return this.#attempts.filter(({ stage }) => stage !== "dialled").length;
  }

  #attemptsAt(at: number): ConnectionAttempt[] {
    return this.#attempts.filter(({ target }) => target.at === at);
  }

  get #gapMs(): number {
    return this.#policy.gapMs({
      pending: this.#attempts.length,
      accepted: this.#accepted,
      isLoggingIn: this.isLoggingIn,
      isStarting: !this.#owner.wasConnected() && this.#untried !== undefined,
      leaseLeftMs: this.#owner.leaseLeftMs(),
    });
  }

  #dial(at: number): void {
    const attempt = this.#owner.attempt(at, this.#attemptOwner);
    this.#hadConnection ||= this.#owner.isReplacing();
    this.#round.set(at, (this.#round.get(at) ?? 0) + 1);
    this.#attempts.push(attempt);
    this.#dialAfter(this.#gapMs);
    attempt.start();
  }

  #progressed({ address }: ConnectionAttempt): void {
    this.#reached.add(address);
    if (this.#isDialling) this.#dialAfter(this.#gapMs);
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
    this.#refusals.delete(attempt.target.at);
    this.#owner.onFailed(attempt, reason);
    if (this.#untried === undefined && this.#areAllOverdue) this.#owner.onRoundFailed(null);
    if (this.#isDialling && this.#timer === null) this.#dialAfter(this.#gapMs);
  }

  #failed(attempt: ConnectionAttempt, reason: string, refusal?: HoldfastError): void {
    const { at } = attempt.target;
    // A completed handshake has cost the cluster time, so it still counts for the next gap.
    const costMs = attempt.welcome === null ? 0 : this.#gapMs;
    this.#attempts = this.#attempts.filter(other => other !== attempt);
    // A rejection explains more than another address of the same name at which nothing listens.
    if (!this.#refusals.has(at)) this.#owner.onFailed(attempt, reason);
    if (refusal !== undefined) this.#refusals.set(at, refusal);
    if (this.#isDialling) this.#afterFailure(costMs);
  }

  #afterFailure(costMs: number): void {
    // The next dial must not follow at once if several nodes are already slow.
    const leastMs = this.#accepted > 1 && !this.#mayBeBalancer ? this.#gapMs : 0;
    if (this.#untried !== undefined) {
      this.#dialAfter(Math.max(leastMs, costMs));
      return;
    }
    this.#failedRounds += 1;
    const [refusal = null] =
      this.#refusals.size === this.#round.size ? this.#refusals.values() : [];
    if (this.#areAllOverdue || this.#hasOneAddress) this.#owner.onRoundFailed(refusal);
    // A callback may have closed the client.
    if (!this.#isDialling) return;
    const halfMs = Math.ceil(
      this.#policy.backoffMs(this.#failedRounds, this.#owner.leaseLeftMs()) / 2,
    );
    this.#cancelTimer();
    this.#isDialling = this.#owner.isNeeded();
    if (this.#isDialling)
      this.#dialAfter(Math.max(leastMs, costMs + halfMs + this.#platform.below(halfMs)));
  }

  /**
   * Any node is better than no connection. To replace a connection, a node must be serving, and
   * must have answered the keep-alive in the hello, because it may be just as slow as the old node.
   */
  #onWelcome(attempt: ConnectionAttempt, welcome: Welcome): void {
    const renewal = attempt.renewal?.state;
    if (!this.#owner.isReplacing()) this.#found(attempt, welcome);
    else if (!welcome.serving || renewal === "retry") attempt.fail(NOT_SERVING);
    else if (renewal !== "pending") this.#found(attempt, welcome);
  }

  #found(attempt: ConnectionAttempt, welcome: Welcome): void {
    this.#attempts = this.#attempts.filter(other => other !== attempt);
    if (this.#hadConnection && !attempt.coversAllLeases) {
      // A lease was granted on the old connection after this attempt sent its hello. A node sends
      // events only for listed leases, so the client would not learn of a lock that was lost.
      attempt.drop();
      this.#isDialling = true;
      this.#dial(attempt.target.at);
      return;
    }
    this.stop();
    this.#owner.onFound(attempt, welcome);
  }
}
