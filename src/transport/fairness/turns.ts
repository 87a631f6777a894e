/**
 * The order in which clients have their turns: a circular linked list. A `Map` has the same order,
 * but keeps the slots of deleted entries for a while, and to find the first of 10,000 clients then
 * takes as long as serving them.
 */
export class Turn {
  #before: this = this;
  #after: this = this;

  /** Goes behind all others of the list that begins after `head`; it must be in none. */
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

  /** For a list's head: the head itself if the list is empty. */
  get next(): this {
    return this.#after;
  }

  /** For a list's head: the head itself if the list is empty. */
  get last(): this {
    return this.#before;
  }
}
