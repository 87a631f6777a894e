/**
 * A FIFO queue, stored in an array that doubles in size as needed. If the queue has a limit and is
 * full, `push` fails and the caller decides what to do. Items cannot be removed from the middle.
 */
import { assert } from "./assert.js";

const SMALLEST = 8;

export class Ring<T> {
  readonly #bound: number;
  /**
   * The length of this array is a power of two, so that indexes can wrap around with a bit mask.
   */
  #slots: (T | undefined)[];
  #head = 0;
  #length = 0;

  /** `bound` is the maximum number of items. By default there is no limit. */
  constructor(bound: number = Number.POSITIVE_INFINITY) {
    assert(bound >= 1, "a ring's bound must be at least 1");
    this.#bound = bound;
    this.#slots = new Array<T | undefined>(SMALLEST).fill(undefined);
  }

  get length(): number {
    return this.#length;
  }

  get full(): boolean {
    return this.#length >= this.#bound;
  }

  /** Appends an item. Returns false and does nothing if the ring is full. */
  push(item: T): boolean {
    if (this.#length >= this.#bound) return false;
    if (this.#length === this.#slots.length) this.#grow();
    this.#slots[(this.#head + this.#length) & (this.#slots.length - 1)] = item;
    this.#length++;
    return true;
  }

  /** Removes and returns the oldest item, or returns undefined if the ring is empty. */
  shift(): T | undefined {
    if (this.#length === 0) return undefined;
    const item = this.#slots[this.#head];
    this.#slots[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#slots.length - 1);
    this.#length--;
    return item;
  }

  /** Removes and returns the newest item, or returns undefined if the ring is empty. */
  pop(): T | undefined {
    if (this.#length === 0) return undefined;
    this.#length--;
    const at = (this.#head + this.#length) & (this.#slots.length - 1);
    const item = this.#slots[at];
    this.#slots[at] = undefined;
    return item;
  }

  /** Returns the oldest item without removing it, or undefined if the ring is empty. */
  peek(): T | undefined {
    return this.#length === 0 ? undefined : this.#slots[this.#head];
  }

  /**
   * Returns the item at `position` (0 is the oldest), or undefined if `position` is out of range.
   */
  at(position: number): T | undefined {
    if (position < 0 || position >= this.#length) return undefined;
    return this.#slots[(this.#head + position) & (this.#slots.length - 1)];
  }

  /** Removes all items and releases their memory. */
  clear(): void {
    this.#slots = new Array<T | undefined>(SMALLEST).fill(undefined);
    this.#head = 0;
    this.#length = 0;
  }

  #grow(): void {
    const old = this.#slots;
    const grown = new Array<T | undefined>(old.length * 2).fill(undefined);
    for (let i = 0; i < this.#length; i++) grown[i] = old[(this.#head + i) & (old.length - 1)];
    this.#slots = grown;
    this.#head = 0;
  }
}
