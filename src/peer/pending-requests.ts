/**
 * The requests on one link that are waiting for a response or a timeout, oldest first. Request
 * numbers are consecutive, so a request's position in the ring buffer can be computed from its
 * number in constant time.
 */
import { Ring } from "../base/ring.js";

interface Pending {
  /** The request's callback, or null once the callback has been called. */
  done: ((answer: Uint8Array | null) => void) | null;
  readonly lastTick: number;
}

const TWO_32 = 0x1_0000_0000;

export class PendingRequests {
  /**
   * The requests in call order, which is also the order of their timeouts. The oldest entry is
   * always a request that has not completed yet.
   */
  readonly #pending = new Ring<Pending>();
  readonly #lifeTicks: number;
  #size = 0;
  #next = 0;
  #tick = 0;

  /** `lifeTicks` is the request timeout, in ticks. */
  constructor(lifeTicks: number) {
    this.#lifeTicks = lifeTicks;
  }

  get size(): number {
    return this.#size;
  }

  /** Adds a request; returns its number. */
  add(done: (answer: Uint8Array | null) => void): number {
    const number = this.#next;
    this.#next = (number + 1) % TWO_32;
    this.#pending.push({ done, lastTick: this.#tick + this.#lifeTicks });
    this.#size++;
    return number;
  }

  /** Completes a request. A response to an expired request is dropped. */
  answered(number: number, answer: Uint8Array): void {
    const oldest = (this.#next - this.#pending.length + TWO_32) % TWO_32;
    const pending = this.#pending.at((number - oldest + TWO_32) % TWO_32);
    if (pending !== undefined) this.#settle(pending, answer);
  }

  /** Advances by one tick. Requests that have timed out are completed with null. */
  tick(): void {
    this.#tick++;
    for (let oldest = this.#pending.peek(); oldest !== undefined; oldest = this.#pending.peek()) {
      if (oldest.lastTick >= this.#tick) return;
      this.#settle(oldest, null);
    }
  }

  /** Removes and returns all callbacks, so that the caller can complete them with null. */
  takeAll(): ((answer: Uint8Array | null) => void)[] {
    const waiting: ((answer: Uint8Array | null) => void)[] = [];
    for (let one = this.#pending.shift(); one !== undefined; one = this.#pending.shift()) {
      if (one.done !== null) waiting.push(one.done);
    }
    this.#size = 0;
    return waiting;
  }

  #settle(pending: Pending, answer: Uint8Array | null): void {
    const { done } = pending;
    if (done === null) return;
    pending.done = null;
    this.#size--;
    while (this.#pending.peek()?.done === null) this.#pending.shift();
    done(answer);
  }
}
