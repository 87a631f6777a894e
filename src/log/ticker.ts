/**
 * Converts time into raft ticks. A gap between timer events counts as at most one heartbeat
 * interval. A pause or an event-loop stall therefore cannot use up the election timeout, and the
 * node does not start an election when it resumes. The timer only schedules a pass of the loop.
 * That pass collects the ticks at the end of the iteration, after pending input has been handled.
 *
 * An idle node sleeps through ticks at which nothing can happen. Those ticks are not lost. The loop
 * counts them before it handles the next input, so raft sees the same sequence of ticks and inputs
 * as on a node that never sleeps.
 */
import type { Cancel, Clock } from "../base/ports.js";

const LONG_GAP_MS = 1_000;

export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #mostAtOnce: number;
  readonly #wake: () => void;
  /** Null before `start` and after `stop`. */
  #cancel: Cancel | null = null;
  #fired = false;
  readonly #wasPaused: (ms: number) => void;
  /** The time up to which ticks have been counted. */
  #countedMs = 0;
  /** The number of ticks after `#countedMs` for which no timer fires. */
  #skippable = 0;
  /** The time for which the timer is set, or null if it is not set. */
  #timerAtMs: number | null = null;

  /**
   * A single gap counts as at most `mostAtOnce` ticks. `wake` asks the loop for a pass. `wasPaused`
   * receives the length of each gap of a second or more.
   */
  constructor(
    clock: Clock,
    tickMs: number,
    mostAtOnce: number,
    wake: () => void,
    wasPaused: (ms: number) => void = () => undefined,
  ) {
    this.#wasPaused = wasPaused;
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#mostAtOnce = mostAtOnce;
    this.#wake = wake;
  }

  start(): void {
    this.#countedMs = this.#clock.monotonicMs();
    this.#setTimer();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#fired = false;
    this.#skippable = 0;
  }

  /** Ends a sleep, and returns the number of ticks that were skipped during the sleep. */
  collectSkipped(): number {
    if (this.#skippable === 0) return 0;
    const elapsed = Math.floor((this.#clock.monotonicMs() - this.#countedMs) / this.#tickMs);
    const skipped = Math.min(elapsed, this.#skippable);
    this.#skippable = 0;
    this.#countedMs += skipped * this.#tickMs;
    return skipped;
  }

  /**
   * Consumes and returns the number of elapsed ticks, which is 0 unless the timer has fired. Call
   * {@link collectSkipped} before this method, and {@link plan} after it.
   */
  collect(): number {
    if (!this.#fired) return 0;
    this.#fired = false;
    this.#timerAtMs = null;
    const nowMs = this.#clock.monotonicMs();
    const gapMs = nowMs - this.#countedMs;
    if (gapMs >= LONG_GAP_MS) this.#wasPaused(gapMs);
    const due = Math.floor(gapMs / this.#tickMs);
    this.#countedMs = due > this.#mostAtOnce ? nowMs : this.#countedMs + due * this.#tickMs;
    return Math.min(due, this.#mostAtOnce);
  }

  /**
   * Sets the timer for the next tick that is needed. Up to `idleTicks` ticks are skipped, but no
   * tick at or after the monotonic time `untilMs`.
   */
  plan(idleTicks = 0, untilMs = Number.POSITIVE_INFINITY): void {
    if (this.#cancel === null) return;
    this.#skippable = 0;
    // An overdue tick may be the end of a pause, which only `collect` counts correctly.
    if (idleTicks > 0 && this.#clock.monotonicMs() < this.#countedMs + this.#tickMs) {
      const before = Math.ceil((untilMs - this.#countedMs) / this.#tickMs) - 1;
      this.#skippable = Math.max(0, Math.min(idleTicks, before));
    }
    this.#setTimer();
  }

  #setTimer(): void {
    const atMs = this.#countedMs + (this.#skippable + 1) * this.#tickMs;
    if (atMs === this.#timerAtMs) return;
    this.#timerAtMs = atMs;
    this.#cancel?.();
    const delayMs = Math.max(1, Math.ceil(atMs - this.#clock.monotonicMs()));
    this.#cancel = this.#clock.after(delayMs, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#fired = true;
    this.#wake();
  };
}
