/**
 * Manages the client's single connection and the search for a node. `Link` only transfers frames,
 * and dials only when a request needs a connection.
 *
 * Endpoints are dialled in turn (dialling.ts), and the client uses the first node that sends a
 * welcome message. An open connection is replaced in two cases. While a lease is valid, a slow
 * connection stays in use until replacement.ts finds a better connection. A healthy connection is
 * replaced by move.ts if the client is better placed at another node.
 */
import { LIMITS } from "holdfast-protocol";
import type { HoldfastError } from "../errors.js";
import type { Cancel, Platform, Wire } from "../platform.js";
import { decodeFrame, FrameError } from "../protocol/codec.js";
import { MessageError } from "../protocol/parse.js";
import type { AddressBook } from "./address-book.js";
import { type AttemptOwner, ConnectionAttempt, type Welcome } from "./connection-attempt.js";
import { nextAfterMs, nextAfterReachedMs, orderAfter, welcomeWithinMs } from "./dialling.js";
import { Move, type MovePlan } from "./move.js";
import { type Probe, Renewal } from "./renewal.js";
import { Replacement } from "./replacement.js";

export type { Welcome } from "./connection-attempt.js";

export interface LinkOwner {
  /** Returns whether the client currently needs a connection. */
  isNeeded(): boolean;
  /** Returns the ids of the leases to list in the hello message. */
  leases(): readonly string[];
  /** Returns the remaining time of the most urgent valid lease, or Infinity if there is none. */
  leaseLeftMs(): number;
  /** Returns a keep-alive request for a new connection, or null if no lease is valid. */
  probe(): Probe | null;
  /** Allocates a request id for the keep-alives that `probe` returns. */
  nextRequestId(): number;
  /** Returns whether the connection could be replaced now without affecting any call. */
  isDrained(): boolean;
  /** Called when a move is cancelled, so that the requests that were held back can be sent. */
  onStay(): void;
  /** `renewed` lists the leases whose keep-alive has already been answered on this connection. */
  onOpen(welcome: Welcome, renewed: readonly string[]): void;
  onMessages(messages: readonly unknown[]): void;
  /** Called when an open connection closes. If `isMove` is true, `onOpen` follows immediately. */
  onDown(isMove: boolean): void;
  /**
   * Called when no endpoint has been reachable for `forMs`. `refusal` is set if all endpoints
   * rejected this client permanently.
   */
  onUnreachable(forMs: number, refusal: HoldfastError | null): void;
}

export interface LinkOptions {
  readonly urls: readonly string[];
  /** Set if the client discovers members. `urls` is then the book's list, which grows. */
  readonly book?: AddressBook;
  readonly client: string;
  readonly token?: string | (() => Promise<string>);
  /**
   * True if the token contains a password. Checking a password takes a node a quarter of a second,
   * or several seconds under load. The client therefore tries one node at a time and does not
   * move between healthy nodes.
   */
  readonly hasPassword?: boolean;
}

/**
 * The delay before the next endpoint is dialled in parallel, if an attempt has already opened its
 * connection and the node must report the status of leases in its welcome message.
 */
const NEXT_BESIDE_LEASES_MS = 1200;
/**
 * The delay before the next endpoint is dialled in parallel, if an attempt has already opened its
 * connection and the node must check a password.
 */
const NEXT_BESIDE_PASSWORD_MS = 3000;
/** A connection that breaks within this time counts as a failed connection attempt. */
const LASTING_MS = 1000;
/** Rejections within this time after a token renewal are assumed to refer to the old token. */
const RENEWED_MS = 5000;
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 2000;
/** After this long without progress, an incomplete frame is not expected to complete. */
const STALLED_MS = 2000;
/**
 * An incomplete frame up to this size does not count as a response in transit. So few bytes may
 * belong to a ping, or may have been read together with the previous frame.
 */
const SMALL_BYTES = 1024;

type State = "idle" | "dialling" | "open" | "pausing" | "closed";

export class Link {
  readonly #home: number;
  readonly #platform: Platform;
  readonly #options: LinkOptions;
  readonly #owner: LinkOwner;
  readonly #attempts = new Set<ConnectionAttempt>();
  readonly #attemptOwner: AttemptOwner = {
    onReached: () => this.#planNext(nextAfterReachedMs(this.#owner.leaseLeftMs())),
    onOpen: () => {
      if (this.#options.hasPassword === true) this.#planNext(NEXT_BESIDE_PASSWORD_MS);
      else if (this.#owner.leases().length > 0) this.#planNext(NEXT_BESIDE_LEASES_MS);
    },
    onWelcome: (attempt, welcome, rest) => this.#welcomed(attempt, welcome, rest),
    onFailed: (attempt, reason, refusal) => this.#failed(attempt, reason, refusal ?? null),
  };
  /** The last failure of each endpoint since the client was last connected. */
  readonly #failures = new Map<string, string>();
  #state: State = "idle";
  /** The endpoints that remain to be dialled in this round. */
  #round: number[] = [];
  /** The endpoint of the current or most recent connection, or null before the first connection. */
  #at: number | null = null;
  #clusterId = "";
  #failedRounds = 0;
  #sinceMs = 0;
  #refusals: HoldfastError[] = [];
  #openedAtMs = 0;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #heardAtMs = 0;
  /** The size of the incomplete frame at the last check, and when that size last changed. */
  #partialBytes = 0;
  #partialAtMs = 0;
  #current: ConnectionAttempt | null = null;
  #wire: Wire | null = null;
  #timer: Cancel | null = null;
  #move: Move | null = null;
  /**
   * The search for a better connection, which runs while the open connection is suspected to be
   * dead or slow. Null at all other times.
   */
  #replacement: Replacement | null = null;

  constructor(platform: Platform, options: LinkOptions, owner: LinkOwner) {
    this.#platform = platform;
    this.#options = options;
    this.#owner = owner;
    this.#home = platform.below(options.urls.length);
  }

  /** The first endpoint to dial. It is random, so that clients are spread over the nodes. */
  get home(): number {
    return this.#options.book?.home ?? this.#home;
  }

  /** The endpoint of the current or most recent connection. */
  get at(): number {
    return this.#at ?? this.home;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** When the last frame arrived. */
  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  /** Whether {@link isReceiving} is supported. */
  get seesPartialFrames(): boolean {
    return this.#wire?.partialBytes !== undefined;
  }

  /** Returns whether a large incomplete frame is still arriving. */
  isReceiving(nowMs: number): boolean {
    const bytes = this.#wire?.partialBytes ?? 0;
    if (bytes !== this.#partialBytes) {
      this.#partialBytes = bytes;
      this.#partialAtMs = nowMs;
    }
    return bytes > SMALL_BYTES && nowMs - this.#partialAtMs < STALLED_MS;
  }

  /** A human-readable explanation of why there is no connection, or "" if no attempt has failed. */
  get lastFailure(): string {
    const urlsByReason = new Map<string, string[]>();
    for (const [url, reason] of this.#failures) {
      const urls = urlsByReason.get(reason);
      if (urls === undefined) urlsByReason.set(reason, [url]);
      else urls.push(url);
    }
    return [...urlsByReason].map(([reason, urls]) => `${urls.join(", ")}: ${reason}`).join("; ");
  }

  /** Starts connecting if the link is idle. */
  want(): void {
    if (this.#state === "idle") this.#beginRound();
  }

  /** Sends one frame if the connection is open. Throws if the frame cannot be encoded. */
  send(frame: Uint8Array): void {
    if (this.#state === "open") this.#wire?.send(frame);
  }

  /** Whether the client obtains a fresh token for each connection. */
  get hasNewTokens(): boolean {
    return typeof this.#options.token === "function";
  }

  /** Reconnects with a new token after the node has rejected the current token. */
  renewToken(reason: string): void {
    const nowMs = this.#platform.monotonicMs();
    if (nowMs - this.#renewedAtMs < RENEWED_MS) return;
    this.#renewedAtMs = nowMs;
    this.rotate(reason);
  }

  /** Closes the current connection and dials the next endpoint. */
  rotate(reason: string): void {
    if (this.#state === "open") this.#down(reason);
  }

  /** Whether the client is searching for a replacement for the open connection. */
  get isInDoubt(): boolean {
    return this.#replacement !== null;
  }

  /**
   * Reports that the open connection is dead or slow, or that its node cannot serve requests. If a
   * lease is valid, a late response may still renew the lease, so the connection is kept until
   * another connection has renewed the lease. If no lease is valid, the connection is closed
   * immediately. Call this method repeatedly while the problem lasts.
   */
  doubt(reason: string): void {
    if (this.#current === null) return;
    this.stay();
    if (this.#owner.probe() === null) {
      this.#down(reason);
      return;
    }
    if (this.#current === null || this.#replacement !== null) return;
    this.#failures.set(endpointOf(this.#current), reason);
    const { hasPassword = false } = this.#options;
    const plan = {
      endpoints: this.#orderAfter(this.#current.target.at),
      nextAfterMs: () => Math.max(this.#nextAfterMs, hasPassword ? NEXT_BESIDE_LEASES_MS : 0),
    };
    this.#replacement = new Replacement(this.#platform, plan, {
      attempt: (at, owner) => this.#attempt(at, owner),
      renewal: () => this.#renewal(),
      onFailed: (attempt, why) => this.#failures.set(endpointOf(attempt), why),
      onFound: (attempt, welcome) => {
        // The candidate has discarded its events, so the leases must be checked again.
        attempt.renewal = null;
        this.#replace(attempt, welcome, [], false);
      },
    });
    this.#replacement.start();
  }

  /** Stops the search for a replacement, because a response has arrived on the open connection. */
  trust(): void {
    this.#replacement?.stop();
    this.#replacement = null;
    this.#failures.clear();
  }

  get isAtHome(): boolean {
    return this.#at === this.home;
  }

  /** Whether {@link move} would start a move now. */
  get mayMove(): boolean {
    const { urls, hasPassword = false } = this.#options;
    return urls.length > 1 && !hasPassword && this.isOpen && !this.isInDoubt && this.#move === null;
  }

  /** Whether new requests must wait, because the client is about to change its connection. */
  get isHolding(): boolean {
    return this.#move?.isHolding === true;
  }

  /** Tries to move to another endpoint of the same cluster. The move may be cancelled silently. */
  move(plan: MovePlan): void {
    if (!this.mayMove || plan.at === this.#at) {
      plan.onEnd?.();
      return;
    }
    this.#move = new Move(this.#platform, plan, {
      attempt: (to, owner) => this.#attempt(to, owner, true),
      isDrained: () => this.#owner.isDrained(),
      onArrived: (attempt, welcome, rest) => this.#replace(attempt, welcome, rest, true),
      onFailed: () => this.stay(),
    });
    this.#move.start();
  }

  /** Cancels the move that is in progress, if any. */
  stay(): void {
    if (this.#move === null) return;
    this.#move.stop();
    this.#move = null;
    this.#owner.onStay();
  }

  close(): void {
    this.#state = "closed";
    this.#drop();
  }

  #drop(): void {
    this.#timer?.();
    this.#timer = null;
    for (const attempt of this.#attempts) attempt.drop();
    this.#attempts.clear();
    this.#replacement?.stop();
    this.#replacement = null;
    this.#move?.stop();
    this.#move = null;
    this.#current?.drop();
    this.#current = null;
    this.#wire = null;
  }

  // The following methods search for a node.

  #orderAfter(left: number): number[] {
    const { book, urls } = this.#options;
    return book?.orderAfter(left) ?? orderAfter(this.#platform, urls.length, left);
  }

  #beginRound(): void {
    const count = this.#options.urls.length;
    this.#round =
      this.#at === null
        ? this.#options.urls.map((_, n) => (this.home + n) % count)
        : this.#orderAfter(this.#at);
    this.#refusals = [];
    if (this.#failures.size === 0) this.#sinceMs = this.#platform.monotonicMs();
    this.#dialNext();
  }

  /**
   * Dials the next endpoint of this round, in parallel with the attempts that are still pending.
   */
  #dialNext(): void {
    this.#state = "dialling";
    const attempt = this.#attempt(this.#round.shift() ?? this.home, this.#attemptOwner);
    this.#attempts.add(attempt);
    this.#planNext(0);
    attempt.start();
  }

  #attempt(at: number, owner: AttemptOwner, isMove = false): ConnectionAttempt {
    const { urls, book, client, token, hasPassword = false } = this.#options;
    // A move never changes the cluster, whereas a reconnect may have to.
    const objectionTo = (id: string): string | null =>
      isMove && id !== this.#clusterId
        ? "the node belongs to another cluster"
        : (book?.objectionTo(at, id) ?? null);
    const hello = {
      client,
      leases: () => this.#owner.leases().slice(0, LIMITS.leasesPerMessage),
      renewal: () => this.#renewal(),
      ...(book === undefined && !isMove ? {} : { objectionTo }),
      ...(token === undefined ? {} : { token }),
    };
    const url = urls[at] ?? "";
    const isSlow = hasPassword || url.startsWith("wss:");
    const withinMs = welcomeWithinMs(isSlow, this.#owner.leaseLeftMs(), urls.length);
    const target = { at, url, withinMs, defersHello: isMove };
    return new ConnectionAttempt(this.#platform, target, hello, owner);
  }

  #renewal(): Renewal | null {
    const probe = this.#owner.probe();
    return probe === null ? null : new Renewal(this.#owner.nextRequestId(), probe);
  }

  get #nextAfterMs(): number {
    return nextAfterMs(this.#at !== null, this.#owner.leaseLeftMs());
  }

  #planNext(minAfterMs: number): void {
    this.#timer?.();
    this.#timer = null;
    if (this.#round.length === 0) return;
    this.#timer = this.#platform.after(Math.max(this.#nextAfterMs, minAfterMs), () => {
      this.#timer = null;
      this.#dialNext();
    });
  }

  #failed(attempt: ConnectionAttempt, reason: string, refusal: HoldfastError | null): void {
    this.#attempts.delete(attempt);
    this.#failures.set(endpointOf(attempt), reason);
    if (refusal !== null) this.#refusals.push(refusal);
    if (this.#round.length > 0) this.#dialNext();
    else if (this.#attempts.size === 0) this.#roundFailed();
  }

  #roundFailed(): void {
    this.#failedRounds += 1;
    this.#state = "pausing";
    const [refusal = null] = this.#refusals;
    const { book, urls } = this.#options;
    const isRefusedByAll = this.#refusals.length === (book?.size ?? urls.length);
    const forMs = this.#platform.monotonicMs() - this.#sinceMs;
    this.#owner.onUnreachable(forMs, isRefusedByAll ? refusal : null);
    if (this.#isClosed()) return;
    if (this.#owner.isNeeded()) this.#pause();
    else this.#state = "idle";
  }

  /** Waits, with exponential backoff, before dialling all endpoints again. */
  #pause(): void {
    const doublings = Math.min(this.#failedRounds - 1, 10);
    const longest = Math.min(FIRST_PAUSE_MS * 2 ** doublings, LONGEST_PAUSE_MS);
    this.#timer = this.#platform.after(longest / 2 + this.#platform.below(longest / 2), () => {
      this.#timer = null;
      this.#state = "idle";
      if (this.#owner.isNeeded()) this.#beginRound();
    });
  }

  #welcomed(attempt: ConnectionAttempt, welcome: Welcome, rest: readonly unknown[]): void {
    this.#attempts.delete(attempt);
    this.#drop();
    this.#use(attempt, welcome, rest);
  }

  /** Switches from the open connection to the connection of `attempt`. */
  #replace(
    attempt: ConnectionAttempt,
    welcome: Welcome,
    rest: readonly unknown[],
    isMove: boolean,
  ): void {
    this.#drop();
    this.#state = "pausing";
    this.#owner.onDown(isMove);
    if (this.#isClosed()) attempt.drop();
    else this.#use(attempt, welcome, rest);
  }

  #use(attempt: ConnectionAttempt, welcome: Welcome, rest: readonly unknown[]): void {
    this.#current = attempt;
    this.#wire = attempt.listen({
      onFrame: frame => this.#receive(frame),
      onClose: reason => this.#down(reason),
    });
    this.#at = attempt.target.at;
    this.#clusterId = welcome.clusterId;
    this.#state = "open";
    this.#openedAtMs = this.#platform.monotonicMs();
    this.#heardAtMs = this.#openedAtMs;
    this.#failures.clear();
    this.#read(() => this.#owner.onOpen(welcome, attempt.renewal?.answeredLeases ?? []));
    if (this.isOpen && rest.length > 0) this.#read(() => this.#owner.onMessages(rest));
  }

  // The following methods handle the open connection.

  #receive(frame: Uint8Array): void {
    this.#heardAtMs = this.#platform.monotonicMs();
    this.#read(() => {
      const messages = decodeFrame(frame);
      this.#current?.renewal?.receive(messages);
      this.#owner.onMessages(messages);
      this.#move?.received();
    });
  }

  /** Handles received data, and closes the connection if the data is invalid. */
  #read(takeIn: () => void): void {
    try {
      takeIn();
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
      this.#down(`invalid frame: ${error.message}`);
    }
  }

  /** Handles the loss of the open connection. */
  #down(reason: string): void {
    if (this.#state !== "open") return;
    if (this.#current !== null) this.#failures.set(endpointOf(this.#current), reason);
    this.#drop();
    // The state "pausing" prevents new connection attempts until the code below has decided what to
    // do next.
    this.#state = "pausing";
    this.#sinceMs = this.#platform.monotonicMs();
    const hasLasted = this.#sinceMs - this.#openedAtMs >= LASTING_MS;
    if (hasLasted) this.#failedRounds = 0;
    this.#owner.onDown(false);
    if (this.#isClosed()) return;
    if (!this.#owner.isNeeded()) this.#state = "idle";
    else if (hasLasted) this.#beginRound();
    else if (this.#round.length > 0) this.#dialNext();
    else this.#roundFailed();
  }

  /** A callback of the owner may have closed the link in the meantime. */
  #isClosed(): boolean {
    return this.#state === "closed";
  }
}

/** The endpoint as given by the user. */
const endpointOf = ({ target }: ConnectionAttempt): string =>
  target.url.replace(/^ws/, "http").replace(/\/v1\/ws$/, "");
