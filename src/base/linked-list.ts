/**
 * An ordered collection of short-lived objects, such as requests in progress. Unlike a Set, it
 * releases removed values immediately; see number-map.ts.
 */

/** The place of a value in its list. Only the list uses the fields. */
export interface Link<T> {
  readonly value: T;
  before: Link<T> | null;
  after: Link<T> | null;
}

export class LinkedList<T> {
  #first: Link<T> | null = null;
  #last: Link<T> | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The oldest value, or undefined if the list is empty. */
  get first(): T | undefined {
    return this.#first?.value;
  }

  /** Appends the value, and returns the link with which to remove it. */
  add(value: T): Link<T> {
    const link = { value, before: this.#last, after: null };
    if (this.#last === null) this.#first = link;
    else this.#last.after = link;
    this.#last = link;
    this.#size++;
    return link;
  }

  /** Returns false if the link has already been removed. The link must come from this list. */
  remove(link: Link<T>): boolean {
    const { before, after } = link;
    if (before === null && this.#first !== link) return false;
    if (before === null) this.#first = after;
    else before.after = after;
    if (after === null) this.#last = before;
    else after.before = before;
    // A removed link in the old generation would otherwise keep its younger neighbours alive.
    link.before = null;
    link.after = null;
    this.#size--;
    return true;
  }

  /** Removes and returns the values that match. */
  removeIf(matches: (value: T) => boolean): T[] {
    const links: Link<T>[] = [];
    for (let link = this.#first; link !== null; link = link.after)
      if (matches(link.value)) links.push(link);
    for (const link of links) this.remove(link);
    return links.map(({ value }) => value);
  }

  /** Returns a copy of the values, so that the caller can change the list while iterating. */
  all(): T[] {
    const all: T[] = [];
    for (let link = this.#first; link !== null; link = link.after) all.push(link.value);
    return all;
  }
}
