/** Counts the recent calls that this node rejected for wrong or missing credentials. */

/** A rejected worker may exit, and is reported as missing only some minutes later. */
const WINDOW_MS = 15 * 60_000;
/** One attempt to connect can make several calls. */
const SAME_ATTEMPT_MS = 1_000;
/** This many rejections are more than a mistyped password. */
export const REPEATED_REJECTIONS = 3;

export class RejectedLogins {
  #timesMs: number[] = [];

  record(nowMs: number): void {
    const lastMs = this.#timesMs.at(-1);
    if (lastMs !== undefined && nowMs - lastMs < SAME_ATTEMPT_MS) return;
    this.#timesMs = [...this.#timesMs, nowMs].slice(-REPEATED_REJECTIONS);
  }

  /** Returns at most `REPEATED_REJECTIONS`. */
  count(nowMs: number): number {
    return this.#timesMs.filter(atMs => nowMs - atMs < WINDOW_MS).length;
  }
}
