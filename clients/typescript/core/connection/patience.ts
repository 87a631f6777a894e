/**
 * How long a client waits before it tries something else. An overloaded node is slow for all of its
 * clients at once. If they reacted with more handshakes and retries, they would keep the node
 * overloaded. A client therefore waits longer after each failure, and in a crowded cluster.
 *
 * Patience never changes the deadline of a lease, or the time at which its keep-alive is overdue.
 */
import type { Platform } from "../platform.js";

/** A node that has just restarted has few clients, so an earlier report of a crowd still counts. */
const CROWDED_FOR_MS = 300_000;
/** A crowded cluster counts as this many failures. */
const CROWDED_DOUBLINGS = 2;
const GRACE_UNIT_MS = 4000;
const MAX_GRACE_DOUBLINGS = 4;
const MAX_STRETCH_DOUBLINGS = 2;
/** Rejections that are further apart than this belong to separate outages. */
const MAX_REJECTION_GAP_MS = 10_000;
/** A stall that begins this soon after a lost connection is attributed to a failover. */
const FAILOVER_MS = 60_000;

/**
 * What a request needs from its node. A response shows that the node can serve requests of the same
 * or a lower demand. For example, a node whose disk hangs may still answer keep-alives and reads.
 */
export const DEMAND = { probe: 0, read: 1, write: 2 } as const;
export type Demand = (typeof DEMAND)[keyof typeof DEMAND];

export class Patience {
  readonly #platform: Platform;
  #crowdedUntilMs = Number.NEGATIVE_INFINITY;
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #disconnectedAtMs = Number.NEGATIVE_INFINITY;
  /** The number of slow connections and handshakes since the last timely response. */
  #failures = 0;
  #failedDemand: number = DEMAND.probe;
  /**
   * When a request on this connection first became overdue, or Infinity. The stall outlasts the
   * request, because callers may give up sooner than the client leaves a node.
   */
  #stalledAtMs = Number.POSITIVE_INFINITY;
  #stalledDemand: number = DEMAND.probe;
  /** The current series of temporary errors for writes, or null. */
  #rejections: { readonly sinceMs: number; readonly lastMs: number } | null = null;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Whether a node has recently reported that it serves a large fleet. */
  get isCrowded(): boolean {
    return this.#platform.monotonicMs() < this.#crowdedUntilMs;
  }

  get hasFailed(): boolean {
    return this.#failures > 0;
  }

  /** Whether {@link answered} would have no effect. */
  get isAtRest(): boolean {
    const isStalled = this.#stalledAtMs < Number.POSITIVE_INFINITY;
    return this.#failures === 0 && !isStalled && this.#rejections === null;
  }

  /** Returns the pause before a retry, which is longer in a crowded cluster. */
  pace(ms: number): number {
    return this.isCrowded ? ms * 2 ** CROWDED_DOUBLINGS : ms;
  }

  /** Returns how long to wait for a node. The time also grows with each failure. */
  stretch(ms: number): number {
    return ms * 2 ** Math.min(this.#doublings, MAX_STRETCH_DOUBLINGS);
  }

  /** Called for each response to a keep-alive. */
  renewed(isCrowded: boolean): void {
    this.#renewedAtMs = this.#platform.monotonicMs();
    if (isCrowded) this.#crowdedUntilMs = this.#renewedAtMs + CROWDED_FOR_MS;
  }

  /** Called when a handshake is overdue, or when the client leaves a suspect connection. */
  failed(): void {
    this.#failures += 1;
    this.#failedDemand = Math.max(this.#failedDemand, this.#stalledDemand);
  }

  /** Called when the connection is lost. */
  disconnected(): void {
    this.#disconnectedAtMs = this.#platform.monotonicMs();
  }

  /** Forgets the trouble of the previous connection. */
  connected(): void {
    this.#rejections = null;
    this.#endStall();
  }

  #endStall(): void {
    this.#stalledAtMs = Number.POSITIVE_INFINITY;
    this.#stalledDemand = DEMAND.probe;
  }

  /** Called for a final response from the cluster. */
  answered(demand: Demand, isTimely: boolean): void {
    if (demand === DEMAND.write) this.#rejections = null;
    if (demand >= this.#stalledDemand) this.#endStall();
    if (!isTimely || demand < this.#failedDemand) return;
    this.#failures = 0;
    this.#failedDemand = DEMAND.probe;
  }

  /**
   * Records that a request has been overdue since `overdueAtMs`, and returns when its connection
   * becomes suspect. A node that answers keep-alives is busy rather than dead, so it gets more
   * time. That time is limited, because the node may never be able to commit a write.
   */
  suspectAtMs(demand: Demand, sentAtMs: number, overdueAtMs: number, hasLease: boolean): number {
    this.#stalledAtMs = Math.min(this.#stalledAtMs, overdueAtMs);
    this.#stalledDemand = Math.max(this.#stalledDemand, demand);
    // A crowded client leaves it to its next keep-alive to detect a dead node.
    if (hasLease && !this.isCrowded && this.#renewedAtMs <= sentAtMs) return overdueAtMs;
    // Without keep-alives, a crowded node looks like a frozen node, unless there was other trouble.
    const isAfterFailover = this.#stalledAtMs - this.#disconnectedAtMs < FAILOVER_MS;
    if (!hasLease && !this.hasFailed && !isAfterFailover) return this.#stalledAtMs;
    const doublings = Math.min(this.#doublings + (hasLease ? 1 : 0), MAX_GRACE_DOUBLINGS);
    return this.#stalledAtMs + GRACE_UNIT_MS * (2 ** doublings - 1);
  }

  /**
   * Records a temporary error for a write. Returns true if the node has served no write for so long
   * that it is suspect, whatever else it answers.
   */
  rejectedWrite(nowMs: number): boolean {
    const before = this.#rejections;
    const continues = before !== null && nowMs - before.lastMs <= MAX_REJECTION_GAP_MS;
    const sinceMs = continues ? before.sinceMs : nowMs;
    this.#rejections = { sinceMs, lastMs: nowMs };
    const doublings = Math.min(this.#doublings + 1, MAX_GRACE_DOUBLINGS);
    if (nowMs - sinceMs < GRACE_UNIT_MS * 2 ** doublings) return false;
    this.#failedDemand = DEMAND.write;
    return true;
  }

  get #doublings(): number {
    return this.#failures + (this.isCrowded ? CROWDED_DOUBLINGS : 0);
  }
}
