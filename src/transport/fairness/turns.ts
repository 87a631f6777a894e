/**
 * A circular linked list that holds the round-robin order of clients. A `Map` would keep the same
 * order, but it retains the slots of deleted entries for a while, so finding the first of 10,000
 * clients would take as long as serving them.
 */
export class Turn {
  #before: this = this;
  #after: this = this;

  /** Appends this element to the list with the given head. The element must not be in a list. */
  join(head: this): void {
    this.#before = head.#before;
    this.#after = head;
    this.#before.#after = this;
    head.#before = this;
  }

  leave(): void {
    this.#before.#after = this.#after;
    this.#after.#before = this.#before;
    this.#before = this;
    this.#after = this;
  }

  /** On a list's head, returns the first element, or the head itself if the list is empty. */
  get next(): this {
    return this.#after;
  }

  /** On a list's head, returns the last element, or the head itself if the list is empty. */
  get last(): this {
    return this.#before;
  }
}
