/**
 * Schedules background writes: zero-filling, snapshots and log compaction. Only one background
 * write runs at a time. While the log is in use, the throttle waits between these writes, so that
 * the log's syncs do not have to queue behind them. The throttle itself writes nothing.
 */
import { assert } from "../base/assert.js";
import type { Cancel, Clock } from "../base/ports.js";

/** The log counts as idle when it has not begun a batch for this many gaps. */
const IDLE_GAPS = 10;

export class Throttle {
  readonly #clock: Clock;
  readonly #gapMs: number;
  readonly #waiting: (() => void)[] = [];
  /** The time at which the log began its last batch. */
  #logUsedMs = Number.NEGATIVE_INFINITY;
  #busy = false;
  #stopped = false;
  #cancelGap: Cancel | null = null;

  constructor(clock: Clock, gapMs: number) {
    this.#clock = clock;
    this.#gapMs = gapMs;
  }

  /**
   * Calls `begin` when the write may start. The caller must call `end` when the write is complete.
   */
  enter(begin: () => void, urgent: boolean): void {
    if (!this.#busy) {
      this.#busy = true;
      begin();
    } else if (urgent) {
      this.#waiting.unshift(begin);
      this.#skipGap();
    } else {
      this.#waiting.push(begin);
    }
  }

  /**
   * Finishes a write. With `hurried`, the next write may start immediately even if the log is busy.
   */
  end(hurried: boolean): void {
    assert(this.#busy, "a write that began ends");
    if (hurried || this.#stopped || this.#isIdle()) {
      this.#next();
      return;
    }
    this.#cancelGap = this.#clock.after(this.#gapMs, () => {
      this.#cancelGap = null;
      this.#next();
    });
  }

  /** Called when the log begins a batch. */
  logUsed(): void {
    this.#logUsedMs = this.#clock.monotonicMs();
  }

  /** Skips the current gap, because the log needs the waiting writes now. */
  hurry(): void {
    this.#skipGap();
  }

  /**
   * Disables gaps, so that every waiting write starts, sees that storage has stopped, and fails.
   */
  stop(): void {
    this.#stopped = true;
    this.#skipGap();
  }

  #isIdle(): boolean {
    return this.#clock.monotonicMs() - this.#logUsedMs >= IDLE_GAPS * this.#gapMs;
  }

  #skipGap(): void {
    if (this.#cancelGap === null) return;
    this.#cancelGap();
    this.#cancelGap = null;
    this.#next();
  }

  #next(): void {
    const begin = this.#waiting.shift();
    this.#busy = begin !== undefined;
    begin?.();
  }
}
