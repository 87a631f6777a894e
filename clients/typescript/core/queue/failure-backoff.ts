/**
 * Delays the claims of a worker whose items fail immediately, so that one old or broken host cannot
 * use up the attempts of a backlog. See "Queue workers" in docs/internals/client-rules.md.
 */

export const MAX_PAUSE_MS = 10_000;
/** A slower failure limits the rate of attempts well enough. */
export const IMMEDIATE_MS = 1_000;
/** Fewer failures in a row are more likely bad items than a bad worker. */
const SUSPECT_FAILURES = 5;
const FIRST_BACKOFF_MS = 250;

export class FailureBackoff {
  /**
   * Whether other workers held items at the last claim. Otherwise nobody would do better, and a
   * backoff would only hold up the items behind a run of bad ones.
   */
  areOthersBusy = false;
  #untilMs = Number.NEGATIVE_INFINITY;
  readonly #maxPauseMs: number;
  /** The first attempts that have failed immediately since the last success. */
  #failures = 0;

  constructor(maxPauseMs: number) {
    this.#maxPauseMs = maxPauseMs;
  }

  /** Returns how long the worker must wait before its next claim. */
  leftMs(nowMs: number): number {
    return this.areOthersBusy ? this.#untilMs - nowMs : 0;
  }

  /** Whether the worker must claim one item at a time. */
  get isSuspect(): boolean {
    return this.#maxPauseMs > 0 && this.#failures >= SUSPECT_FAILURES;
  }

  failedImmediately(attempt: number, nowMs: number): void {
    // Retries are claimed first, so backoffs after them would starve the other groups.
    if (attempt > 1) return;
    const backoffMs = FIRST_BACKOFF_MS * 2 ** (++this.#failures - SUSPECT_FAILURES);
    if (this.isSuspect) this.#untilMs = nowMs + Math.min(backoffMs, this.#maxPauseMs);
  }

  succeeded(): void {
    this.#failures = 0;
    this.#untilMs = Number.NEGATIVE_INFINITY;
  }
}
