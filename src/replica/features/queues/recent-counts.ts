/** Counts a worker's successes and failures in the last quarter of an hour, by minute. */
const MINUTES = 15;
const MINUTE_MS = 60_000;

export class RecentCounts {
  /** The successes and the failures of each minute, in a ring. */
  readonly #counts = new Array<number>(2 * MINUTES).fill(0);
  #minute = 0;

  add(nowMs: number, isSuccess: boolean): void {
    const minute = Math.max(this.#minute, Math.floor(nowMs / MINUTE_MS));
    for (let next = Math.max(this.#minute, minute - MINUTES) + 1; next <= minute; next++)
      this.#counts.fill(0, placeOf(next), placeOf(next) + 2);
    this.#minute = minute;
    const at = placeOf(minute) + (isSuccess ? 0 : 1);
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
  }

  totals(nowMs: number): { done: number; failed: number } {
    const totals = { done: 0, failed: 0 };
    const first = Math.max(0, Math.max(this.#minute, Math.floor(nowMs / MINUTE_MS)) - MINUTES + 1);
    for (let minute = first; minute <= this.#minute; minute++) {
      totals.done += this.#counts[placeOf(minute)] ?? 0;
      totals.failed += this.#counts[placeOf(minute) + 1] ?? 0;
    }
    return totals;
  }
}

const placeOf = (minute: number): number => 2 * (minute % MINUTES);
