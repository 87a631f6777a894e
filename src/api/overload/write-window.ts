/**
 * The amount of one resource that expensive writes may have in flight. The window is what
 * replication delivers within the *horizon*, which is a little longer than a commit takes in an
 * idle cluster. While the cluster has capacity to spare, the window therefore grows in every round
 * trip. Once a link, a disk or a CPU is saturated, it holds only the horizon's worth of work, and
 * other writes wait for no more than that. See docs/internals/expensive-requests.md.
 */

/** A factor above 1 lets the window grow quickly even if the distance is large. */
const DISTANCE_GAIN = 1.5;
/** The part of the horizon that covers the CPUs, and is allowed for queues. */
const QUEUE_MS = 30;

export const horizonMs = (distanceMs: number): number => DISTANCE_GAIN * distanceMs + QUEUE_MS;

/** One write's share of a window. */
export interface Flight {
  readonly window: WriteWindow;
  readonly amount: number;
  /** The amount that had been delivered when the write started. */
  readonly delivered: number;
}

/** What a write has shown about replication. */
export interface Delivery {
  /** False if the write timed out. */
  readonly isApplied: boolean;
  readonly tookMs: number;
  readonly horizonMs: number;
}

export class WriteWindow {
  readonly #minPerMs: number;
  #size: number;
  #inFlight = 0;
  #delivered = 0;

  /** `minPerMs` is the rate that any cluster is assumed to deliver. */
  constructor(minPerMs: number) {
    this.#minPerMs = minPerMs;
    this.#size = minPerMs * horizonMs(0);
  }

  /**
   * The last write may exceed the window. Otherwise values of more than half of the window would
   * always run alone, and the window could never grow. Only a write that runs alone may exceed
   * `max`.
   */
  hasRoom(amount: number, max: number): boolean {
    if (amount === 0 || this.#inFlight === 0) return true;
    return this.#inFlight < this.#size && this.#inFlight + amount <= max;
  }

  enter(amount: number): Flight {
    this.#inFlight += amount;
    return { window: this, amount, delivered: this.#delivered };
  }

  /** Frees a write's share, and adjusts the window to the rate of delivery during its flight. */
  leave(flight: Flight, delivery: Delivery | null): void {
    this.#inFlight -= flight.amount;
    if (delivery === null || flight.amount === 0) return;
    const { isApplied, tookMs } = delivery;
    if (isApplied) this.#delivered += flight.amount;
    const perMs = (this.#delivered - flight.delivered) / Math.max(1, tookMs);
    const size = Math.max(perMs, this.#minPerMs) * delivery.horizonMs;
    // Within the horizon, a low rate shows only that the clients sent little.
    this.#size = tookMs <= delivery.horizonMs ? Math.max(this.#size, size) : size;
  }
}
