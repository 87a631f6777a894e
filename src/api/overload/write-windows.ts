/**
 * How much of each resource the expensive writes may have in flight. Both windows admit a write as
 * long as they are not full. Otherwise writes of more than half of a window would always run alone.
 * See docs/internals/expensive-requests.md.
 */

/** The queue that expensive writes may build in front of other writes, at a link or at a CPU. */
const QUEUE_MS = 30;
/** A factor above 1 lets the window grow quickly even if the distance is large. */
const DISTANCE_GAIN = 1.5;
/** The `WorkWindow` begins with this many writes, and again after this long without load. */
const FIRST_WRITES = 2;
const FORGET_AFTER_MS = 30_000;

/** The worst case is a floor, so that the window does not depend on a timely measurement. */
export const horizonMs = (distanceMs: number, worstCaseMs: number): number =>
  Math.max(DISTANCE_GAIN * distanceMs + QUEUE_MS, DISTANCE_GAIN * worstCaseMs);

/** One write's share of the `ByteWindow`. */
export interface Flight {
  readonly bytes: number;
  readonly startedMs: number;
  /** The bytes that had been delivered when the write started. */
  readonly deliveredBytes: number;
}

/**
 * Holds what replication delivers within the *horizon*, which is a little longer than a commit
 * may take in an idle cluster. While the cluster has capacity to spare, the window therefore grows
 * in every round trip. Once a link or a disk is saturated, the rate stops growing, and so does the
 * queue.
 */
export class ByteWindow {
  /** Two of the smallest large writes fit until the rate is known. */
  #size = 32 * 1024;
  #inFlight = 0;
  #delivered = 0;

  /** Only a write that runs alone may exceed `maxBytes`. */
  hasRoom(bytes: number, maxBytes: number): boolean {
    if (this.#inFlight === 0) return true;
    return this.#inFlight < this.#size && this.#inFlight + bytes <= maxBytes;
  }

  enter(bytes: number, nowMs: number): Flight {
    this.#inFlight += bytes;
    return { bytes, startedMs: nowMs, deliveredBytes: this.#delivered };
  }

  leave({ bytes }: Flight): void {
    this.#inFlight -= bytes;
  }

  /** Adjusts the window to the rate of delivery during a write that was applied or timed out. */
  measure(flight: Flight, isApplied: boolean, nowMs: number, horizonMs: number): void {
    if (isApplied) this.#delivered += flight.bytes;
    const intervalMs = Math.max(1, nowMs - flight.startedMs);
    const bytesPerMs = (this.#delivered - flight.deliveredBytes) / intervalMs;
    const size = bytesPerMs * horizonMs;
    // Within the horizon, a low rate shows only that the clients sent little.
    this.#size = intervalMs <= horizonMs ? Math.max(this.#size, size) : size;
  }
}

/**
 * Holds as many heavy writes as a node applies during one commit and `QUEUE_MS`. The cost of a
 * write is known only afterwards, so the window also grows only while it is in use.
 */
export class WorkWindow {
  /** A moving average of the time to apply a write. */
  #applyMs = 0;
  #writes = FIRST_WRITES;
  #usedMs = 0;
  #inFlight = 0;

  hasRoom(maxWrites: number, distanceMs: number): boolean {
    // Each of the four measurements in a distance can include the wait for a write being applied.
    const budgetMs = QUEUE_MS + Math.max(0, distanceMs - 4 * this.#applyMs);
    const inFlight = this.#inFlight;
    return inFlight < Math.min(maxWrites, this.#writes) && inFlight * this.#applyMs < budgetMs;
  }

  enter(nowMs: number): void {
    if (nowMs - this.#usedMs > FORGET_AFTER_MS) this.#writes = FIRST_WRITES;
    this.#inFlight++;
  }

  leave(): void {
    this.#inFlight--;
  }

  /** Call this method after `leave`, for a write that was applied. */
  measure(applyMs: number, nowMs: number): void {
    this.#applyMs += (applyMs - this.#applyMs) / 4;
    if (2 * (this.#inFlight + 1) < this.#writes) return;
    this.#writes++;
    this.#usedMs = nowMs;
  }
}
