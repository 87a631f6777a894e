/**
 * Schedules background writes: zero-filling, snapshots and log compaction. Only one background
 * write runs at a time. While the log is in use, the pacer pauses between these writes, so that the
 * log's syncs do not have to queue behind them. The pacer itself writes nothing.
 */
import { assert } from "../base/assert.js";
import type { Cancel, Clock } from "../base/ports.js";

/** The log counts as idle when it has not begun a batch for this many pause intervals. */
const IDLE_PAUSES = 10;

export class Pacer {
  readonly #clock: Clock;
  readonly #pauseMs: number;
  readonly #waiting: (() => void)[] = [];
  /** The time at which the log began its last batch. */
  #logUsedMs = Number.NEGATIVE_INFINITY;
  #busy = false;
  #stopped = false;
  #cancelPause: Cancel | null = null;

  constructor(clock: Clock, pauseMs: number) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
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
      this.#skipPause();
    } else {
      this.#waiting.push(begin);
    }
  }

  /**
   * Finishes a write. With `hurried`, the next write may start immediately even if the log is busy.
   */
  end(hurried: boolean): void {
    assert(this.#busy, "a turn that began ends");
    if (hurried || this.#stopped || this.#isIdle()) {
      this.#next();
      return;
    }
    this.#cancelPause = this.#clock.after(this.#pauseMs, () => {
      this.#cancelPause = null;
      this.#next();
    });
  }

  /** Called when the log begins a batch. */
  logUsed(): void {
    this.#logUsedMs = this.#clock.monotonicMs();
  }

  /** Skips the current pause, because the log needs the waiting writes now. */
  hurry(): void {
    this.#skipPause();
  }

  /**
   * Disables pauses, so that every waiting write starts, sees that storage has stopped, and fails.
   */
  stop(): void {
    this.#stopped = true;
    this.#skipPause();
  }

  #isIdle(): boolean {
    return this.#clock.monotonicMs() - this.#logUsedMs >= IDLE_PAUSES * this.#pauseMs;
  }

  #skipPause(): void {
    if (this.#cancelPause === null) return;
    this.#cancelPause();
    this.#cancelPause = null;
    this.#next();
  }

  #next(): void {
    const begin = this.#waiting.shift();
    this.#busy = begin !== undefined;
    begin?.();
  }
}
