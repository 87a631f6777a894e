/**
 * Decides when to probe a connection, when to doubt it, and how long to wait between dials. This
 * file does no I/O and reads no clock. `policy.py` and `policy.go` have the same names and
 * constants, and "Connections" in the client rules explains them.
 *
 * Nothing here changes the deadline of a lease.
 */

const NEVER = Number.POSITIVE_INFINITY;

/** The pace until a node has stated one. */
const DEFAULT_PACE_MS = 1000;
const MIN_PACE_MS = 100;
/** After this many probes without a new request, the client probes half as often. */
const EAGER_PROBES = 4;
/** The assumed speed of a slow connection, which is 1 Mbit/s. */
const BYTES_PER_MS = 128;
/** A slower connection gets more time after each attempt; see `replaced`. */
const LONGEST_SENDING_MS = 5000;
const DELAY_HALF_LIFE_MS = 10_000;
/** A connection is closed if it stays silent for this many paces after a probe was overdue. */
const DEAD_AFTER_PACES = 20;
const MIN_GAP_MS = 300;
const MAX_DOUBLINGS = 3;
/** Checking a password takes a node a quarter of a second, or several seconds under load. */
const PASSWORD_GAP_MS = 3000;
const FIRST_BACKOFF_MS = 50;
const LONGEST_BACKOFF_MS = 2000;
const MAX_STRETCH = 4;
const LONGEST_HANDSHAKE_MS = 10_000;
const USUAL_TTL_MS = 15_000;
/** The longest wait for a node. An accepted handshake is kept for this long. */
export const LONGEST_WAIT_MS = 60_000;
/** The number of handshakes at an only address, which may be a load balancer. */
export const BALANCER_ATTEMPTS = 3;

export type Doubt = "silent" | "notServing" | "notRenewing";

/** The state of a search, from which the time of its next dial follows. */
export interface Progress {
  readonly pending: number;
  /** The number of pending attempts whose TCP connection a host has accepted. */
  readonly accepted: number;
  /** True if a node may be checking the client's password. */
  readonly isLoggingIn: boolean;
  /** True if the client has never been connected, and has not yet dialled every address. */
  readonly isStarting: boolean;
  /** The remaining time of the most urgent lease, or Infinity without a valid lease. */
  readonly leaseLeftMs: number;
}

/** The client expects nothing from the node. */
interface Idle {
  readonly is: "idle";
}

/** The client has expected something since this time, or since the last probe's response. */
interface Expecting {
  readonly is: "expecting";
  readonly sinceMs: number;
}

interface Unanswered {
  readonly probedAtMs: number;
  /** When the last bytes arrived, or `probedAtMs` if none have. */
  readonly heardAtMs: number;
  /** How long the connection may be silent. */
  readonly allowedMs: number;
}

/** A probe is unanswered, but not overdue. */
interface Probing extends Unanswered {
  readonly is: "probing";
  /** True if a late timer no longer gives the node another chance. */
  readonly isExcused: boolean;
}

/** A probe is overdue, and nothing has arrived since. */
interface Silent extends Unanswered {
  readonly is: "silent";
}

type ProbeState = Idle | Expecting | Probing | Silent;

const IDLE: Idle = { is: "idle" };

const clamp = (value: number, least: number, most: number): number =>
  Math.min(Math.max(value, least), most);

export class Policy {
  paceMs: number = DEFAULT_PACE_MS;
  #isServing = true;
  #probe: ProbeState = IDLE;
  #probes = 0;
  #renewByMs = NEVER;
  #roundTripMs = 0;
  /** The longest recent delay of a probe, on this or an earlier connection. */
  #delay = { ms: 0, atMs: 0 };

  /** Takes the pace from a welcome, or from the response to a probe or a keep-alive. */
  paced(paceMs: unknown): void {
    if (typeof paceMs === "number" && paceMs > 0)
      this.paceMs = clamp(paceMs, MIN_PACE_MS, LONGEST_WAIT_MS);
  }

  // The following methods judge the connection that is in use.

  /** `roundTripMs` is the time from the hello to the welcome. */
  connected(nowMs: number, roundTripMs: number, isServing: boolean): void {
    this.#isServing = isServing;
    this.#probe = isServing ? IDLE : { is: "expecting", sinceMs: nowMs };
    this.#renewByMs = NEVER;
    this.#roundTripMs = Math.min(roundTripMs, this.paceMs);
  }

  /**
   * Called when another connection replaces this one. A large message on a slow link can look like
   * silence, so the next connection gets more time, or the message would be resent forever.
   */
  replaced(nowMs: number): void {
    if (this.#probe.is === "silent") this.#delayed(nowMs, this.#probe.allowedMs);
  }

  /** Called when requests other than keep-alives are sent. */
  requested(nowMs: number): void {
    this.#expect(nowMs);
    this.#probes = 0;
  }

  /** Called when a keep-alive is sent. Half of the lease's time remains for another connection. */
  renewing(nowMs: number, leaseLeftMs: number): void {
    this.#expect(nowMs);
    this.#renewByMs = Math.min(this.#renewByMs, nowMs + Math.max(leaseLeftMs / 2, MIN_PACE_MS));
  }

  #expect(nowMs: number): void {
    if (this.#probe.is === "idle") this.#probe = { is: "expecting", sinceMs: nowMs };
  }

  /** Called for a final response to a keep-alive, or to a probe if no lease is valid any more. */
  renewed(): void {
    this.#renewByMs = NEVER;
  }

  /**
   * Called when a response leaves no call, wait or stream open. A caller's timeout does not count,
   * or a client with short timeouts would never probe.
   */
  rested(): void {
    if (this.#probe.is === "expecting" && this.#isServing && this.#renewByMs === NEVER)
      this.#probe = IDLE;
  }

  /** Called when bytes arrive while a probe is unanswered. */
  heard(nowMs: number): void {
    const probe = this.#probe;
    if (probe.is === "probing") this.#probe = { ...probe, heardAtMs: nowMs };
    if (probe.is === "silent")
      this.#probe = { ...probe, is: "probing", heardAtMs: nowMs, isExcused: true };
  }

  /**
   * Called when the timer fires. If it fires late, the client itself was held up and may not have
   * read its socket yet, so the node gets one more chance.
   */
  woke(nowMs: number): void {
    const probe = this.#probe;
    if (probe.is !== "probing" || nowMs < this.#silentAtMs) return;
    const { probedAtMs, heardAtMs, allowedMs, isExcused } = probe;
    this.#probe =
      isExcused || nowMs < this.#silentAtMs + this.paceMs / 2
        ? { is: "silent", probedAtMs, heardAtMs, allowedMs }
        : { ...probe, heardAtMs: nowMs, isExcused: true };
  }

  get probeAtMs(): number {
    if (this.#probe.is !== "expecting") return NEVER;
    return this.#probe.sinceMs + this.paceMs * (this.#probes < EAGER_PROBES ? 1 : 2);
  }

  /** `bytesAhead` is the size of the requests that may still be on their way to the node. */
  probed(nowMs: number, bytesAhead: number): void {
    const delayMs = Math.max(this.#roundTripMs, this.#delayMs(nowMs));
    const sendingMs = Math.min(bytesAhead / BYTES_PER_MS, LONGEST_SENDING_MS);
    const allowedMs = this.paceMs + 2 * delayMs + sendingMs;
    this.#probe = {
      is: "probing",
      probedAtMs: nowMs,
      heardAtMs: nowMs,
      allowedMs,
      isExcused: false,
    };
    this.#probes += 1;
  }

  /** Called for the response to a probe. */
  answered(nowMs: number, isServing: boolean): void {
    const probe = this.#probe;
    if (probe.is !== "probing" && probe.is !== "silent") return;
    const tookMs = nowMs - probe.probedAtMs;
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
    // One long pause of either process must not blind the client for a minute.
    this.#delayed(nowMs, Math.min(tookMs, probe.allowedMs));
    this.#isServing = isServing;
    this.#probe = { is: "expecting", sinceMs: nowMs };
  }

  doubt(nowMs: number): Doubt | null {
    if (this.#probe.is === "silent") return "silent";
    if (!this.#isServing) return "notServing";
    return nowMs >= this.#renewByMs ? "notRenewing" : null;
  }

  get deadAtMs(): number {
    return this.#silentAtMs + DEAD_AFTER_PACES * this.paceMs;
  }

  /** Returns when a probe is due, or when the verdict changes unless something arrives. */
  nextMs(nowMs: number): number {
    const silenceMs = this.#probe.is === "silent" ? this.deadAtMs : this.#silentAtMs;
    return Math.min(this.probeAtMs, silenceMs, nowMs < this.#renewByMs ? this.#renewByMs : NEVER);
  }

  get #silentAtMs(): number {
    return "heardAtMs" in this.#probe ? this.#probe.heardAtMs + this.#probe.allowedMs : NEVER;
  }

  #delayMs(nowMs: number): number {
    return this.#delay.ms / 2 ** (Math.max(nowMs - this.#delay.atMs, 0) / DELAY_HALF_LIFE_MS);
  }

  #delayed(nowMs: number, ms: number): void {
    this.#delay = { ms: clamp(ms, this.#delayMs(nowMs), LONGEST_WAIT_MS), atMs: nowMs };
  }

  // The following methods pace retries and searches.

  /** Returns a short backoff or time limit, which is longer in a large fleet. */
  stretch(ms: number): number {
    return ms * clamp(this.paceMs / DEFAULT_PACE_MS, 1, MAX_STRETCH);
  }

  /**
   * Returns how long to wait after a lost connection. A node serves handshakes in order of arrival,
   * so in a large fleet the most urgent leases dial first, and clients without a lease last. A
   * lease that is renewed on schedule has at least 45 % of its TTL left.
   */
  reconnectDelayMs(leaseLeftMs: number, ttlMs: number): number {
    const spareMs = leaseLeftMs - 0.45 * Math.min(ttlMs, USUAL_TTL_MS);
    return clamp(spareMs / 10, 0, clamp(this.paceMs - DEFAULT_PACE_MS, 0, DEFAULT_PACE_MS));
  }

  /**
   * Returns how long to wait before dialling beside the pending attempts. Each accepted handshake
   * makes an overload more likely than a frozen node, and doubles the time.
   */
  gapMs({ pending, accepted, isLoggingIn, isStarting, leaseLeftMs }: Progress): number {
    const unreachedMs = Math.max(this.paceMs / 4, MIN_GAP_MS) * Math.max(pending - 2, 1);
    const pacedMs =
      accepted === 0 ? unreachedMs : this.paceMs * 2 ** Math.min(accepted - 1, MAX_DOUBLINGS);
    const wantedMs = Math.max(isStarting ? 0 : pacedMs, isLoggingIn ? PASSWORD_GAP_MS : 0);
    return clamp(Math.min(wantedMs, leaseLeftMs / 2), MIN_GAP_MS, LONGEST_WAIT_MS);
  }

  /** Returns the longest backoff after a failed round. The caller waits at least half of it. */
  backoffMs(failedRounds: number, leaseLeftMs: number): number {
    const usualMs = Math.min(FIRST_BACKOFF_MS * 2 ** (failedRounds - 1), LONGEST_BACKOFF_MS);
    return Math.min(this.stretch(usualMs), Math.max(leaseLeftMs / 4, MIN_GAP_MS));
  }

  /** Returns when an attempt is overdue. `isSlow` is true with TLS or a password. */
  handshakeMs(isSlow: boolean): number {
    return isSlow ? LONGEST_HANDSHAKE_MS : Math.min(this.stretch(3000), LONGEST_HANDSHAKE_MS);
  }
}
