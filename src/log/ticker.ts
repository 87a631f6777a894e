/**
 * Converts time into raft ticks. A gap between timer events counts as at most one heartbeat
 * interval. A pause or an event-loop stall therefore cannot use up the election timeout, and the
 * node does not start an election when it resumes. The timer only schedules a pass of the loop.
 * That pass collects the ticks at the end of the iteration, after pending input has been handled.
 */
import type { Cancel, Clock } from "../base/ports.js";

const LONG_GAP_MS = 1_000;

export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #mostAtOnce: number;
  readonly #wake: () => void;
  #cancel: Cancel | null = null;
  #fired = false;
  readonly #wasPaused: (ms: number) => void;
  /** The time up to which ticks have been counted. */
  #countedMs = 0;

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
    this.#schedule(this.#countedMs);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#fired = false;
  }

  /** Consumes and returns the number of elapsed ticks, which is 0 unless the timer has fired. */
  collect(): number {
    if (!this.#fired) return 0;
    this.#fired = false;
    const nowMs = this.#clock.monotonicMs();
    const gapMs = nowMs - this.#countedMs;
    if (gapMs >= LONG_GAP_MS) this.#wasPaused(gapMs);
    const due = Math.floor(gapMs / this.#tickMs);
    this.#countedMs = due > this.#mostAtOnce ? nowMs : this.#countedMs + due * this.#tickMs;
    this.#schedule(nowMs);
    return Math.min(due, this.#mostAtOnce);
  }

  #schedule(nowMs: number): void {
    const delayMs = Math.max(1, Math.ceil(this.#countedMs + this.#tickMs - nowMs));
    this.#cancel = this.#clock.after(delayMs, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    this.#fired = true;
    this.#wake();
  };
}
