/**
 * A binary heap of deadlines. It is also indexed by ID, so a deadline can be changed or removed in
 * O(log n). The IDs in one heap must be all strings or all numbers. Equal deadlines are ordered by
 * ID (with `<`), regardless of the order of insertion.
 *
 * The heap is not copy-on-write, so it is not stored in snapshots. If a snapshot contains
 * deadlines, the heap is rebuilt from those deadlines when the snapshot is loaded.
 */
import { assert } from "./assert.js";

/** The index from an ID to its position in the heap. */
interface Places<Id> extends Pick<Map<Id, number>, "has" | "get" | "delete" | "clear"> {
  set(id: Id, place: number): void;
}

export class DeadlineHeap<Id extends string | number> {
  readonly #ids: Id[] = [];
  readonly #deadlines: number[] = [];
  readonly #places: Places<Id>;

  /** `places` must be empty. A very large heap can use a `ShardedMap`. */
  constructor(places: Places<Id> = new Map()) {
    this.#places = places;
  }

  get size(): number {
    return this.#ids.length;
  }

  has(id: Id): boolean {
    return this.#places.has(id);
  }

  /** Returns the deadline of `id`, or undefined if `id` is not in the heap. */
  deadlineOf(id: Id): number | undefined {
    const place = this.#places.get(id);
    return place === undefined ? undefined : this.#deadlines[place];
  }

  /** Inserts `id`, or changes its deadline if it is already in the heap. */
  set(id: Id, deadline: number): void {
    const place = this.#places.get(id);
    if (place === undefined) {
      this.#ids.push(id);
      this.#deadlines.push(deadline);
      this.#rise(this.#ids.length - 1, id, deadline);
    } else {
      this.#settle(place, id, deadline);
    }
  }

  /** Like `set`, but a null deadline removes `id`. */
  setOrDelete(id: Id, deadline: number | null): void {
    if (deadline === null) this.delete(id);
    else if (this.deadlineOf(id) !== deadline) this.set(id, deadline);
  }

  /** Removes `id`. Returns true if it was in the heap. */
  delete(id: Id): boolean {
    const place = this.#places.get(id);
    if (place === undefined) return false;
    this.#places.delete(id);
    const lastId = this.#ids.pop();
    const lastDeadline = this.#deadlines.pop();
    assert(lastId !== undefined && lastDeadline !== undefined, "heap and places must agree");
    if (place < this.#ids.length) this.#settle(place, lastId, lastDeadline);
    return true;
  }

  /** Returns the ID with the earliest deadline, or undefined if the heap is empty. */
  nextId(): Id | undefined {
    return this.#ids[0];
  }

  /** Returns the earliest deadline, or Infinity if the heap is empty. */
  nextDeadline(): number {
    return this.#deadlines[0] ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Removes the earliest entry and returns its ID, if its deadline is at or before `now`. Otherwise
   * returns undefined.
   */
  popDue(now: number): Id | undefined {
    const id = this.#ids[0];
    if (id === undefined || this.nextDeadline() > now) return undefined;
    this.delete(id);
    return id;
  }

  clear(): void {
    this.#ids.length = 0;
    this.#deadlines.length = 0;
    this.#places.clear();
  }

  #settle(place: number, id: Id, deadline: number): void {
    if (place > 0 && this.#before(deadline, id, (place - 1) >> 1)) this.#rise(place, id, deadline);
    else this.#sink(place, id, deadline);
  }

  #rise(from: number, id: Id, deadline: number): void {
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (!this.#before(deadline, id, parent)) break;
      this.#move(parent, place);
      place = parent;
    }
    this.#put(place, id, deadline);
  }

  #sink(from: number, id: Id, deadline: number): void {
    let place = from;
    for (;;) {
      let child = 2 * place + 1;
      if (child >= this.#ids.length) break;
      if (child + 1 < this.#ids.length && this.#beforePlace(child + 1, child)) child++;
      if (this.#before(deadline, id, child)) break;
      this.#move(child, place);
      place = child;
    }
    this.#put(place, id, deadline);
  }

  #put(place: number, id: Id, deadline: number): void {
    this.#ids[place] = id;
    this.#deadlines[place] = deadline;
    this.#places.set(id, place);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#ids[from] as Id, this.#deadlines[from] as number);
  }

  #before(deadline: number, id: Id, place: number): boolean {
    const other = this.#deadlines[place] as number;
    return deadline < other || (deadline === other && id < (this.#ids[place] as Id));
  }

  #beforePlace(a: number, b: number): boolean {
    return this.#before(this.#deadlines[a] as number, this.#ids[a] as Id, b);
  }
}
