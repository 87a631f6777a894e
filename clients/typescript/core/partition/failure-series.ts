/**
 * Shows in a partition's progress that its function keeps failing. The worker keeps the lock
 * between calls, so the cluster would otherwise take ownership for progress.
 */
import { failingProgress } from "holdfast-protocol";
import { messageOf } from "../base/thrown.js";
import type { Cancel, Platform } from "../platform.js";
import { textWithin } from "../protocol/text.js";

/**
 * A function that reports no progress must be able to recover too. This time exceeds the usual
 * timeouts, including Linux's 127 s for a connection.
 */
const RECOVERED_MS = 160_000;
/** An earlier note, such as "connecting", announces work that may still fail. */
const MIN_PROGRESS_MS = 2000;
/** A function with more notes than this is probably counting its work from 0 in each call. */
const REMEMBERED_NOTES = 3;
const MAX_PROGRESS_BYTES = 256;

export class FailureSeries {
  readonly #platform: Platform;
  readonly #annotate: (progress: string) => void;
  /** Null between calls. */
  #callSinceMs: number | null = null;
  #hasProgressed = false;
  /** The last notes that counted as progress. */
  #notes: readonly string[] = [];
  /** When the first call of the series failed, or null if there is no series. */
  #sinceMs: number | null = null;
  #isShown = false;
  /** The note that replaces the failure when the series ends. */
  #deferred = "";
  #cancelRecovery: Cancel | null = null;

  constructor(platform: Platform, annotate: (progress: string) => void) {
    this.#platform = platform;
    this.#annotate = annotate;
  }

  callBegan(): void {
    this.#callSinceMs = this.#platform.monotonicMs();
    this.#hasProgressed = false;
    this.#deferred = "";
    if (this.#sinceMs !== null)
      this.#cancelRecovery = this.#platform.after(RECOVERED_MS, () => this.#end());
  }

  callReturned(): void {
    this.#callSinceMs = null;
    this.#end();
  }

  callFailed(error: unknown): void {
    this.stop();
    const hasWorked = this.#hasProgressed || this.#callMs() >= RECOVERED_MS;
    this.#callSinceMs = null;
    const nowMs = this.#platform.monotonicMs();
    if (hasWorked) this.#end();
    else if (this.#sinceMs === null) this.#sinceMs = nowMs;
    else {
      const progress = failingProgress(nowMs - this.#sinceMs, messageOf(error));
      this.#annotate(textWithin(progress, MAX_PROGRESS_BYTES));
      this.#isShown = true;
    }
  }

  /** Sends a note of the function. A note that is not progress must not hide the failures. */
  noted(note: string): void {
    // A note that recurs in every call, such as "cannot connect", is not progress.
    if (this.#callMs() >= MIN_PROGRESS_MS && note !== "" && !this.#notes.includes(note)) {
      this.#notes = [...this.#notes, note].slice(-REMEMBERED_NOTES);
      this.#hasProgressed = true;
      this.#isShown = false;
      this.#end();
    }
    if (this.#isShown) this.#deferred = note;
    else this.#annotate(note);
  }

  /** Cancels the timer, which would keep the process alive. */
  stop(): void {
    this.#cancelRecovery?.();
    this.#cancelRecovery = null;
  }

  #callMs(): number {
    return this.#callSinceMs === null ? 0 : this.#platform.monotonicMs() - this.#callSinceMs;
  }

  #end(): void {
    this.stop();
    if (this.#isShown) this.#annotate(this.#deferred);
    this.#isShown = false;
    this.#sinceMs = null;
  }
}
