/**
 * Calls that must be answered within a time limit, even if the log never responds. All calls in one
 * list have the same limit, so they time out in order of arrival. Reads and requests to the leader
 * use this list to fail their overdue calls.
 */
import { Ring } from "../../../base/ring.js";

export interface Timed {
  readonly deadlineMs: number;
  readonly answered: boolean;
}

export class Deadlines<One extends Timed> {
  readonly #ring = new Ring<One>();

  add(one: One): void {
    this.#ring.push(one);
  }

  /** Removes and returns the unanswered calls whose deadline has passed, oldest first. */
  takeDue(nowMs: number): One[] {
    const due: One[] = [];
    for (let one = this.#ring.peek(); one !== undefined; one = this.#ring.peek()) {
      if (!one.answered && one.deadlineMs > nowMs) break;
      this.#ring.shift();
      if (!one.answered) due.push(one);
    }
    return due;
  }

  /** Removes and returns all unanswered calls. */
  takeAll(): One[] {
    return this.takeDue(Number.POSITIVE_INFINITY);
  }
}
