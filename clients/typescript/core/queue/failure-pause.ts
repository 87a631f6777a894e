/**
 * Pauses the claims of a worker whose items fail immediately, so that one old or broken host cannot
 * use up the attempts of a backlog. See "Queue workers" in docs/internals/client-rules.md.
 */

export const MAX_PAUSE_MS = 10_000;
/** A slower failure limits the rate of attempts well enough. */
export const IMMEDIATE_MS = 1_000;
/** Fewer failures in a row are more likely bad items than a bad worker. */
const SUSPECT_FAILURES = 5;
const FIRST_PAUSE_MS = 250;
/** Retries are claimed first, so long pauses after them would starve the other groups. */
const RETRY_PAUSE_MS = 1_000;

export class FailurePause {
  /** The monotonic time before which the worker claims nothing. */
  untilMs = Number.NEGATIVE_INFINITY;
  readonly #maxPauseMs: number;
  /** The first attempts that have failed immediately since the last success. */
  #failures = 0;

  constructor(maxPauseMs: number) {
    this.#maxPauseMs = maxPauseMs;
  }

  /** Whether the worker must claim one item at a time. */
  get isSuspect(): boolean {
    return this.#maxPauseMs > 0 && this.#failures >= SUSPECT_FAILURES;
  }

  failedImmediately(attempt: number, nowMs: number): void {
    if (attempt === 1) this.#failures++;
    if (!this.isSuspect) return;
    const pauseMs = Math.min(
      FIRST_PAUSE_MS * 2 ** (this.#failures - SUSPECT_FAILURES),
      attempt === 1 ? this.#maxPauseMs : Math.min(this.#maxPauseMs, RETRY_PAUSE_MS),
    );
    this.untilMs = Math.max(this.untilMs, nowMs + pauseMs);
  }

  succeeded(): void {
    this.#failures = 0;
    this.untilMs = Number.NEGATIVE_INFINITY;
  }
}
