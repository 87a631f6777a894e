/**
 * The clocks of this module: the process's monotonic clock, the cluster time that a leader writes
 * into entries, and an estimate of the current cluster time for display.
 */
import type { Cancel, Clock } from "../../../base/ports.js";
import { type ShareName, TimeBudget } from "../../../base/time-budget.js";

export class NodeTime {
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the monotonic time in whole milliseconds. */
  nowMs(): number {
    return Math.floor(this.#clock.monotonicMs());
  }

  wallMs(): number {
    return Math.max(0, Math.floor(this.#clock.wallMs()));
  }

  after(delayMs: number, callback: () => void): Cancel {
    return this.#clock.after(delayMs, callback);
  }

  budget(share: ShareName, wake?: () => void): TimeBudget {
    return new TimeBudget(this.#clock, share, wake);
  }
}

/**
 * Cluster time is the last applied timestamp. A serving leader adds the monotonic time that has
 * passed since it began to serve, except while `stopAt` holds the time. Cluster time never goes
 * backwards, and never makes up for a stop.
 */
export class ClusterTime {
  readonly #time: NodeTime;
  #appliedMs = 0;
  /** This process's time when `#appliedMs` last changed. */
  #seenAtMs = 0;
  #base: number | null = null;
  #baseAtMs = 0;
  #stampedMs = 0;
  #stopMs = Number.POSITIVE_INFINITY;

  constructor(time: NodeTime) {
    this.#time = time;
  }

  applied(clusterTimeMs: number): void {
    if (clusterTimeMs === this.#appliedMs) return;
    this.#appliedMs = clusterTimeMs;
    this.#seenAtMs = this.#time.nowMs();
  }

  /** Called when this node begins to serve, after it has applied all entries from earlier terms. */
  begin(): void {
    this.#base = this.#appliedMs;
    this.#baseAtMs = this.#time.nowMs();
    this.#stampedMs = this.#appliedMs;
  }

  end(): void {
    this.#base = null;
  }

  /** Keeps the time from passing `stopMs`, which must not be before the latest timestamp. */
  stopAt(stopMs: number): void {
    // The reading discards the time for which the clock has stood at the previous limit.
    if (stopMs > this.#stopMs) this.#readMs();
    this.#stopMs = stopMs;
  }

  #readMs(): number {
    if (this.#base === null) return 0;
    const nowMs = this.#time.nowMs();
    this.#base = Math.min(this.#base + nowMs - this.#baseAtMs, this.#stopMs);
    this.#baseAtMs = nowMs;
    return this.#base;
  }

  /**
   * Returns the timestamp for an entry's header. Call this method only between `begin` and `end`.
   */
  stampMs(): number {
    const ms = this.#readMs();
    this.#stampedMs = Math.max(this.#stampedMs, this.#appliedMs, ms);
    return this.#stampedMs;
  }

  /**
   * Returns the last applied time, advanced by this node's clock. Use the estimate for display
   * only, because it can be far ahead of the real cluster time after a period without a leader.
   */
  estimateMs(): number {
    if (this.#base !== null) return this.stampMs();
    return this.#appliedMs + this.#time.nowMs() - this.#seenAtMs;
  }
}
