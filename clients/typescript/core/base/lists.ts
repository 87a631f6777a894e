/**
 * Two containers with cheap removal: a linked list, from which any item can be removed, and a FIFO
 * queue.
 */

/** An item's pointers to its neighbours in the list. Only the list may set these pointers. */
export interface Linked<Item> {
  before: Item | null;
  after: Item | null;
}

/**
 * A doubly linked list whose items contain their own links, so that removal is O(1) and leaves no
 * garbage. An item can be in only one list. call-table.ts explains why this is not a Map.
 */
export class LinkedList<Item extends Linked<Item>> {
  #first: Item | null = null;
  #last: Item | null = null;

  get first(): Item | null {
    return this.#first;
  }

  /** Appends an item. The item must not already be in a list. */
  add(item: Item): void {
    item.before = this.#last;
    if (this.#last === null) this.#first = item;
    else this.#last.after = item;
    this.#last = item;
  }

  /** Removes the item. Does nothing if the item is not in a list. */
  remove(item: Item): void {
    const { before, after } = item;
    if (before === null && this.#first !== item) return;
    if (before === null) this.#first = after;
    else before.after = after;
    if (after === null) this.#last = before;
    else after.before = before;
    item.before = null;
    item.after = null;
  }

  *[Symbol.iterator](): IterableIterator<Item> {
    for (let item = this.#first; item !== null; item = item.after) yield item;
  }
}

/** A FIFO queue that does not move its items. */
export class Fifo<Item> {
  #items: (Item | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  shift(): Item | undefined {
    const item = this.#items[this.#head];
    if (item === undefined) return undefined;
    // Drop the reference now, because the item may be large and the queue may stay idle.
    this.#items[this.#head] = undefined;
    this.#head += 1;
    if (this.#head > 1024 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }

  *[Symbol.iterator](): IterableIterator<Item> {
    for (let at = this.#head; at < this.#items.length; at += 1) yield this.#items[at] as Item;
  }
}
