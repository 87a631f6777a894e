/**
 * Delays the claims of a worker while the node reports that it keeps failing and other workers
 * succeed. See "Queue workers" in docs/internals/client-rules.md.
 */

export const MAX_PAUSE_MS = 10_000;
const FIRST_BACKOFF_MS = 250;

export class FailureBackoff {
  /** The worker claims nothing before this time. */
  untilMs = Number.NEGATIVE_INFINITY;
  readonly #maxPauseMs: number;
  #pauseMs = 0;

  constructor(maxPauseMs: number) {
    this.#maxPauseMs = maxPauseMs;
  }

  /** Takes the verdict in a claim's response. Returns true if it begins a series of pauses. */
  claimed(isFailing: boolean, nowMs: number): boolean {
    const wasPausing = this.#pauseMs > 0;
    const nextMs = Math.min(Math.max(2 * this.#pauseMs, FIRST_BACKOFF_MS), this.#maxPauseMs);
    this.#pauseMs = isFailing ? nextMs : 0;
    this.untilMs = nowMs + this.#pauseMs;
    return !wasPausing && this.#pauseMs > 0;
  }

  succeeded(): void {
    this.untilMs = Number.NEGATIVE_INFINITY;
  }
}
