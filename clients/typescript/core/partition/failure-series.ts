/**
 * Shows in a partition's progress that its function keeps failing. The worker keeps the lock
 * between calls, so the cluster would otherwise take ownership for progress.
 */
import { failingProgress } from "holdfast-protocol";
import { messageOf } from "../base/thrown.js";
import type { Cancel, Platform } from "../platform.js";
import { textWithin } from "../protocol/text.js";

/** Longer than the usual timeouts, after which a function fails without having done any work. */
const RECOVERED_MS = 90_000;
const MAX_PROGRESS_BYTES = 256;

export class FailureSeries {
  readonly #platform: Platform;
  readonly #annotate: (progress: string) => void;
  #callSinceMs = 0;
  /** When the first call of the series failed, or null if there is no series. */
  #sinceMs: number | null = null;
  #isShown = false;
  #cancelRecovery: Cancel | null = null;

  constructor(platform: Platform, annotate: (progress: string) => void) {
    this.#platform = platform;
    this.#annotate = annotate;
  }

  callBegan(): void {
    this.#callSinceMs = this.#platform.monotonicMs();
    if (this.#sinceMs !== null)
      this.#cancelRecovery = this.#platform.after(RECOVERED_MS, () => this.end());
  }

  callFailed(error: unknown): void {
    this.stop();
    const nowMs = this.#platform.monotonicMs();
    if (this.#sinceMs === null) {
      this.#sinceMs = nowMs - this.#callSinceMs < RECOVERED_MS ? nowMs : null;
      return;
    }
    const progress = failingProgress(nowMs - this.#sinceMs, messageOf(error));
    this.#annotate(textWithin(progress, MAX_PROGRESS_BYTES));
    this.#isShown = true;
  }

  /** Must be called when the function has set its own progress. */
  replaced(): void {
    this.#isShown = false;
  }

  end(): void {
    this.stop();
    if (this.#isShown) this.#annotate("");
    this.#isShown = false;
    this.#sinceMs = null;
  }

  /** Cancels the timer, which would keep the process alive. */
  stop(): void {
    this.#cancelRecovery?.();
    this.#cancelRecovery = null;
  }
}
