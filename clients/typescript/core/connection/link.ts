/**
 * Manages the client's single connection. `Link` only transfers frames, and looks for a node
 * (search.ts) only when a request needs a connection.
 *
 * An open connection is replaced in two cases. A connection that is in doubt (prober.ts) stays in
 * use until the search finds a better connection. A healthy connection is replaced by move.ts if
 * the client is better placed at another node.
 */
import type { Platform, Wire } from "../platform.js";
import { decodeFrame, FrameError } from "../protocol/codec.js";
import { MessageError } from "../protocol/parse.js";
import type { ConnectionAttempt, Welcome } from "./connection-attempt.js";
import { Dialler } from "./dialler.js";
import { describeFailures, endpointOf, LOGIN_PENDING } from "./endpoint-failures.js";
import type { LinkOptions, LinkOwner } from "./link-types.js";
import { Move, type MovePlan } from "./move.js";
import { type Doubt, Policy } from "./policy.js";
import { Prober } from "./prober.js";
import { NOT_SERVING, Search } from "./search.js";

export type { Welcome } from "./connection-attempt.js";

/** A connection that breaks within this time counts as a failed connection attempt. */
const STABLE_AFTER_MS = 1000;
/**
 * The least time between two reconnects for a token. The time doubles with each reconnect, so that
 * a fleet whose token stays invalid does not flood the nodes with connections.
 */
const FIRST_RENEWAL_GAP_MS = 400;
const LONGEST_RENEWAL_GAP_MS = 5000;

const REASONS: Readonly<Record<Doubt, string>> = {
  silent: "a request got no response",
  notServing: NOT_SERVING,
  notRenewing: "a keep-alive got no response",
};

/** In the state `changing`, the owner is being told of a lost connection and must not dial yet. */
type State = "down" | "open" | "changing" | "closed";

export class Link {
  /** The optional features that the whole cluster supports, according to the connected node. */
  features: readonly unknown[] = [];
  readonly policy: Policy = new Policy();
  /** The configured URLs, without the members that discovery adds. */
  readonly endpoints: readonly string[];
  readonly #platform: Platform;
  readonly #options: LinkOptions;
  readonly #owner: LinkOwner;
  readonly #dialler: Dialler;
  readonly #search: Search;
  /** The last failure of each endpoint since the client was last connected. */
  readonly #failures = new Map<string, string>();
  #state: State = "down";
  /** The endpoint of the current or most recent connection, or null before the first connection. */
  #at: number | null = null;
  #clusterId = "";
  #sinceMs = 0;
  #openedAtMs = 0;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #renewalGapMs = 0;
  #current: ConnectionAttempt | null = null;
  #wire: Wire | null = null;
  #prober: Prober | null = null;
  #move: Move | null = null;

  constructor(platform: Platform, options: LinkOptions, owner: LinkOwner) {
    this.#platform = platform;
    this.#options = options;
    this.endpoints = [...options.urls];
    this.#owner = owner;
    this.#dialler = new Dialler(platform, this.policy, options, owner);
    this.#search = new Search(platform, this.policy, {
      hasPassword: options.hasPassword === true,
      isNeeded: () => owner.isNeeded(),
      wasConnected: () => this.#at !== null,
      isReplacing: () => this.isOpen,
      leaseLeftMs: () => owner.leaseLeftMs(),
      order: () => this.#dialler.order(this.#at),
      attempt: (at, attemptOwner) => this.#dialler.attempt(at, attemptOwner),
      onFailed: (attempt, reason) => {
        this.#failures.set(endpointOf(attempt), reason);
        if (this.isInDoubt)
          owner.onState(this.#prober?.doubt === "silent" ? "connecting" : "no-quorum");
      },
      onRoundFailed: refusal => {
        owner.onUnreachable(platform.monotonicMs() - this.#sinceMs, this.isOpen ? null : refusal);
      },
      onFound: (attempt, welcome) => {
        if (this.isOpen) this.#replace(attempt, welcome, false);
        else this.#use(attempt, welcome);
      },
    });
  }

  /** See {@link Dialler.home}. */
  get home(): number {
    return this.#dialler.home;
  }

  /** The endpoint of the current or most recent connection. */
  get at(): number {
    return this.#at ?? this.home;
  }

  /** The attempt that has become the open connection. */
  get current(): ConnectionAttempt | null {
    return this.#current;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  get isLoggingIn(): boolean {
    return !this.isOpen && this.#search.isLoggingIn;
  }

  /** A human-readable explanation of why there is no connection, or "" if no reason is known. */
  get lastFailure(): string {
    return this.isLoggingIn ? LOGIN_PENDING : describeFailures(this.#failures);
  }

  /** See {@link Dialler.prepare}. */
  prepare(isWanted: () => boolean): void {
    void this.#dialler.prepare(isWanted);
  }

  /** Starts connecting if the link is idle. */
  connectIfIdle(): void {
    if (this.#state !== "down") return;
    if (this.#failures.size === 0 && !this.#search.isActive)
      this.#sinceMs = this.#platform.monotonicMs();
    this.#search.start();
  }

  /** Sends one frame if the connection is open. Throws if the frame cannot be encoded. */
  send(frame: Uint8Array): void {
    if (this.isOpen) this.#wire?.send(frame);
  }

  /** Whether the client obtains a fresh token for each connection. */
  get hasNewTokens(): boolean {
    return typeof this.#options.token === "function";
  }

  /** Reconnects with a new token after the node has rejected the current token. */
  renewToken(reason: string): void {
    const nowMs = this.#platform.monotonicMs();
    const passedMs = nowMs - this.#renewedAtMs;
    if (passedMs < this.#renewalGapMs) return;
    const isNewRotation = passedMs > 2 * LONGEST_RENEWAL_GAP_MS;
    this.#renewalGapMs = isNewRotation
      ? FIRST_RENEWAL_GAP_MS
      : Math.min(2 * this.#renewalGapMs, LONGEST_RENEWAL_GAP_MS);
    this.#renewedAtMs = nowMs;
    // Pending attempts have obtained the old token.
    if (this.isOpen) this.#search.stop();
    this.reconnect(reason);
  }

  get isInDoubt(): boolean {
    return this.#prober !== null && this.#prober.doubt !== null;
  }

  /** Acts on what the policy has just been told about the open connection. */
  review(nowMs: number = this.#platform.monotonicMs()): void {
    this.#prober?.review(nowMs);
  }

  #onVerdict(attempt: ConnectionAttempt, doubt: Doubt | null, isNew: boolean): void {
    if (doubt === null) {
      this.#search.stop();
      this.#failures.clear();
      this.#owner.onState("ready");
      return;
    }
    if (this.#failures.size === 0) {
      this.#sinceMs = this.#platform.monotonicMs();
      this.#search.forgetFailures();
    }
    if (isNew) this.#failures.set(endpointOf(attempt), REASONS[doubt]);
    if (this.#owner.isNeeded()) this.#search.start();
    this.cancelMove();
    if (isNew && doubt === "notServing") this.#owner.onState("no-quorum");
  }

  /** Whether the user prefers this endpoint, or has no preference. */
  prefers(at: number): boolean {
    const { preferred } = this.#options;
    return preferred.length === 0 || preferred.includes(at);
  }

  get isAtHome(): boolean {
    return this.#at === this.home;
  }

  /** Whether {@link move} would start a move now. */
  get mayMove(): boolean {
    const { urls, hasPassword } = this.#options;
    return urls.length > 1 && !hasPassword && this.isOpen && !this.isInDoubt && this.#move === null;
  }

  /** Whether new requests must wait, because the client is about to change its connection. */
  get isHoldingBack(): boolean {
    return this.#move?.isHoldingBack === true;
  }

  /** Tries to move to another endpoint of the same cluster. The move may be cancelled silently. */
  move(plan: MovePlan): void {
    if (!this.mayMove || plan.at === this.#at) {
      plan.onEnd?.();
      return;
    }
    this.#move = new Move(this.#platform, plan, {
      attempt: (to, owner) => this.#dialler.attempt(to, owner, this.#clusterId),
      stretch: ms => Math.ceil(this.policy.stretch(ms)),
      isDrained: () => this.#owner.isDrained(),
      onArrived: (attempt, welcome) => this.#replace(attempt, welcome, true),
      onFailed: () => this.cancelMove(),
    });
    this.#move.start();
  }

  /** Cancels the move that is in progress, if any. */
  cancelMove(): void {
    if (this.#move === null) return;
    this.#move.stop();
    this.#move = null;
    this.#owner.onMoveCancelled();
  }

  close(): void {
    this.#state = "closed";
    this.#search.stop();
    this.#drop();
  }

  #drop(): void {
    this.#move?.stop();
    this.#move = null;
    this.#prober?.stop();
    this.#prober = null;
    this.#current?.drop();
    this.#current = null;
    this.#wire = null;
  }

  /** Switches from the open connection to the connection of `attempt`. */
  #replace(attempt: ConnectionAttempt, welcome: Welcome, isMove: boolean): void {
    this.policy.replaced(this.#platform.monotonicMs());
    this.#drop();
    this.#state = "changing";
    this.#owner.onDown(isMove);
    if (this.#isClosed()) attempt.drop();
    else this.#use(attempt, welcome);
  }

  #use(attempt: ConnectionAttempt, welcome: Welcome): void {
    const { wire, early } = attempt.use({
      onFrame: frame => this.#receive(frame),
      onClose: reason => this.reconnect(reason),
    });
    this.#current = attempt;
    this.#wire = wire;
    this.#at = attempt.target.at;
    this.#clusterId = welcome.clusterId;
    this.#dialler.connected(welcome.clusterId);
    this.features = welcome.features ?? [];
    this.#state = "open";
    this.#openedAtMs = this.#platform.monotonicMs();
    this.#failures.clear();
    this.policy.paced(welcome.paceMs);
    this.policy.connected(this.#openedAtMs, attempt.roundTripMs, welcome.serving);
    this.#prober = new Prober({
      platform: this.#platform,
      policy: this.policy,
      wire,
      client: this.#owner,
      onVerdict: (doubt, isNew) => this.#onVerdict(attempt, doubt, isNew),
      onDead: () => this.reconnect(REASONS.silent),
    });
    this.#read(() => this.#owner.onOpen(welcome, attempt.renewal));
    if (this.isOpen && early.length > 0) this.#read(() => this.#owner.onMessages(early));
    this.review();
  }

  #receive(frame: Uint8Array): void {
    this.#read(() => {
      const messages = decodeFrame(frame);
      this.#prober?.received(messages);
      if (this.#current?.renewal?.receive(messages)) this.policy.renewed();
      this.#owner.onMessages(messages);
      if (this.isInDoubt) this.review();
      this.#move?.received();
    });
  }

  /** Handles received data, and closes the connection if the data is invalid. */
  #read(handle: () => void): void {
    try {
      handle();
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
      this.reconnect(`invalid frame: ${error.message}`);
    }
  }

  /** Gives up the open connection, which may have closed already, and dials the next endpoint. */
  reconnect(reason: string): void {
    if (!this.isOpen) return;
    if (this.#current !== null) this.#failures.set(endpointOf(this.#current), reason);
    this.#drop();
    this.#state = "changing";
    this.#sinceMs = this.#platform.monotonicMs();
    const wasStable = this.#sinceMs - this.#openedAtMs >= STABLE_AFTER_MS;
    if (wasStable) this.#search.forgetFailures();
    this.#owner.onDown(false);
    if (this.#isClosed()) return;
    this.#state = "down";
    // A search for a replacement continues, so that its handshakes keep their places.
    if (!this.#owner.isNeeded()) this.#search.stop();
    else if (wasStable) this.#search.restart(this.#reconnectDelayMs);
    else this.#search.resume();
    this.#search.takeWelcomed();
  }

  get #reconnectDelayMs(): number {
    return this.policy.reconnectDelayMs(this.#owner.leaseLeftMs(), this.#owner.shortestTtlMs());
  }

  /** A callback of the owner may have closed the link in the meantime. */
  #isClosed(): boolean {
    return this.#state === "closed";
  }
}
