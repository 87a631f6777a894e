/**
 * A circular linked list that holds the round-robin order of clients. A `Map` could keep this order
 * too, but a `Map` retains the slots of deleted entries for a while and has to skip those slots.
 * With 10,000 clients, finding the next client in a `Map` would take as long as serving the client.
 */
export class RingElement {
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

  /** When called on a list's head, returns the first element, or the head if the list is empty. */
  get next(): this {
    return this.#after;
  }

  /** When called on a list's head, returns the last element, or the head if the list is empty. */
  get last(): this {
    return this.#before;
  }
}
