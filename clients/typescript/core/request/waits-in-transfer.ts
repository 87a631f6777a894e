/**
 * Counts the bytes of waiting requests (for locks or items) that may still be in transit. The
 * response to a waiting request may take a day, so the client cannot use that response to confirm
 * that the request has arrived. However, a connection preserves order. A response to any request in
 * the same frame or a later frame therefore confirms the arrival.
 */
import { Fifo } from "../base/lists.js";

interface Sent {
  /** A number that grows with each frame. */
  readonly order: number;
  bytes: number;
}

export class WaitsInTransfer {
  readonly #sent = new Fifo<Sent>();
  #oldest: Sent | null = null;
  #newest: Sent | null = null;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  add(order: number, bytes: number): void {
    this.#bytes += bytes;
    if (this.#oldest !== null && this.#newest?.order === order) {
      this.#newest.bytes += bytes;
      return;
    }
    this.#newest = { order, bytes };
    if (this.#oldest === null) this.#oldest = this.#newest;
    else this.#sent.push(this.#newest);
  }

  /** Records that all frames up to and including `order` have reached the node. */
  arrivedUntil(order: number): void {
    while (this.#oldest !== null && this.#oldest.order <= order) {
      this.#bytes -= this.#oldest.bytes;
      this.#oldest = this.#sent.shift() ?? null;
    }
  }

  clear(): void {
    this.#sent.clear();
    this.#oldest = null;
    this.#bytes = 0;
  }
}
