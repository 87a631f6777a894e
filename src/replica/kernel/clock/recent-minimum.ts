/** Estimates a latency without its queues, because load can only lengthen a measurement. */

const PERIOD_MS = 15_000;

export class RecentMinimum {
  #previous = Number.POSITIVE_INFINITY;
  #current = Number.POSITIVE_INFINITY;
  #periodEndMs = Number.NEGATIVE_INFINITY;

  /** The least value of the last two periods that had values, or 0 before the first value. */
  get value(): number {
    const least = Math.min(this.#previous, this.#current);
    return Number.isFinite(least) ? least : 0;
  }

  add(value: number, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#previous = this.#current;
      this.#current = value;
      this.#periodEndMs = nowMs + PERIOD_MS;
    } else this.#current = Math.min(this.#current, value);
  }
}
