/**
 * Finds ended requests by name and token. Requests are added and forgotten in the same order, so
 * they are stored in a ring buffer, and requests with the same hash form a chain of sequence
 * numbers. A number below `#oldest` has left the ring and terminates its chain, so forgetting a
 * request costs nothing. A map keyed by the requests' keys made a release twice as slow.
 */
import { assert } from "../../base/assert.js";
import type { EndedRequest } from "./ended.js";

const FIRST_CAPACITY = 64;

export class EndedIndex {
  /** A power of two, at least the number of requests remembered. */
  #capacity = FIRST_CAPACITY;
  /** The requests, indexed by sequence number modulo the capacity. */
  #ring = emptyRing(FIRST_CAPACITY);
  /** The number of the newest request with this hash of its token. */
  #newest = new Float64Array(FIRST_CAPACITY);
  /** The number of the next older request in the same chain. */
  #older = new Float64Array(FIRST_CAPACITY);
  // Sequence numbers start at 1, so that the 0 of an empty chain is below `#oldest`.
  #oldest = 1;
  #next = 1;

  push(ended: EndedRequest): void {
    if (this.#next - this.#oldest === this.#capacity) this.#grow();
    const number = this.#next++;
    const mask = this.#capacity - 1;
    const chain = ended.token & mask;
    this.#ring[number & mask] = ended;
    this.#older[number & mask] = this.#newest[chain] as number;
    this.#newest[chain] = number;
  }

  /** Forgets the oldest request. */
  shift(): void {
    assert(this.#oldest < this.#next, "only what is remembered is forgotten");
    this.#ring[this.#oldest & (this.#capacity - 1)] = null;
    this.#oldest++;
  }

  /** The newest request of this name and token. */
  get(name: string, token: number): EndedRequest | undefined {
    const mask = this.#capacity - 1;
    let number = this.#newest[token & mask] as number;
    while (number >= this.#oldest) {
      const ended = this.#ring[number & mask];
      if (ended?.token === token && ended.name === name) return ended;
      number = this.#older[number & mask] as number;
    }
    return undefined;
  }

  #grow(): void {
    const all: EndedRequest[] = [];
    for (let number = this.#oldest; number < this.#next; number++) {
      const ended = this.#ring[number & (this.#capacity - 1)];
      if (ended) all.push(ended);
    }
    this.#capacity *= 2;
    this.#ring = emptyRing(this.#capacity);
    this.#newest = new Float64Array(this.#capacity);
    this.#older = new Float64Array(this.#capacity);
    this.#oldest = 1;
    this.#next = 1;
    for (const ended of all) this.push(ended);
  }
}

function emptyRing(capacity: number): (EndedRequest | null)[] {
  return new Array<EndedRequest | null>(capacity).fill(null);
}
