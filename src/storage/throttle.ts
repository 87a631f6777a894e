/**
 * Schedules background writes: zero-filling, snapshots and log compaction. Only one background
 * write runs at a time. While the log is in use, the throttle waits between these writes, so that
 * the log's syncs do not have to queue behind them. Urgent writes wait for no such gap, and take
 * turns with each other. The throttle itself writes nothing.
 */
import { assert } from "../base/assert.js";
import type { Cancel, Clock } from "../base/ports.js";

/** The log counts as idle when it has not begun a batch for this many gaps. */
const IDLE_GAPS = 10;

/** An ordinary write lets at most this many urgent writes pass, so that it does not starve. */
const MAX_OVERTAKEN = 2;

export class Throttle {
  readonly #clock: Clock;
  readonly #gapMs: number;
  readonly #urgent: (() => void)[] = [];
  readonly #ordinary: (() => void)[] = [];
  /** The number of urgent writes that have passed the first ordinary write. */
  #overtaken = 0;
  #runsUrgent = false;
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
    (urgent ? this.#urgent : this.#ordinary).push(begin);
    if (!this.#busy) this.#next();
    else if (urgent) this.#skipGap();
  }

  /** True while an urgent write is running or waiting. */
  get hasUrgent(): boolean {
    return this.#runsUrgent || this.#urgent.length > 0;
  }

  end(): void {
    assert(this.#busy, "a write that began ends");
    this.#runsUrgent = false;
    if (this.#urgent.length > 0 || this.#stopped || this.#isIdle()) {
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
    const isOvertaking = this.#urgent.length > 0 && this.#overtaken < MAX_OVERTAKEN;
    this.#overtaken = isOvertaking && this.#ordinary.length > 0 ? this.#overtaken + 1 : 0;
    this.#runsUrgent = isOvertaking;
    const begin = (isOvertaking ? this.#urgent : this.#ordinary).shift();
    this.#busy = begin !== undefined;
    begin?.();
  }
}
