/**
 * Stores the term of each log index as runs of equal terms. Terms never decrease along the log, so
 * even a log of millions of entries has only a few runs. This class has no side effects. Replay and
 * the running log use it.
 */
import { assert } from "../base/assert.js";
import { type LogIndex, logIndex, type Term, term } from "../base/ids.js";

export class TermRuns {
  /** `starts[n]` is the first index whose term is `terms[n]`. Run 0 begins at the base index. */
  #starts: LogIndex[] = [logIndex(0)];
  #terms: Term[] = [term(0)];
  #lastIndex: LogIndex = logIndex(0);

  get baseIndex(): LogIndex {
    return this.#starts[0] as LogIndex;
  }

  /** The lowest index whose term is known. Replay gives an unknown base the term 0. */
  get knownFrom(): number {
    return this.baseIndex > 0 && this.#terms[0] === 0 ? this.baseIndex + 1 : this.baseIndex;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#terms[this.#terms.length - 1] as Term;
  }

  /** Empties the log, so that the next entry is `index + 1`. */
  reset(index: LogIndex, atTerm: Term): void {
    this.#starts = [index];
    this.#terms = [atTerm];
    this.#lastIndex = index;
  }

  push(index: LogIndex, atTerm: Term): void {
    assert(index === this.#lastIndex + 1, "entries are contiguous");
    assert(atTerm >= this.lastTerm, "terms do not fall along the log");
    if (atTerm !== this.lastTerm) {
      this.#starts.push(index);
      this.#terms.push(atTerm);
    }
    this.#lastIndex = index;
  }

  /** Removes `from` and all later indexes. `from` must be above the base index. */
  truncate(from: LogIndex): void {
    assert(from > this.baseIndex, "the log is not cut into what a snapshot replaced");
    if (from > this.#lastIndex) return;
    while (this.#starts.length > 1 && (this.#starts[this.#starts.length - 1] as LogIndex) >= from) {
      this.#starts.pop();
      this.#terms.pop();
    }
    this.#lastIndex = logIndex(from - 1);
  }

  /**
   * Returns the term at `index`, or null if the log does not contain that index. The term of the
   * base index is also available.
   */
  termAt(index: LogIndex): Term | null {
    if (index < this.baseIndex || index > this.#lastIndex) return null;
    let run = this.#starts.length - 1;
    while ((this.#starts[run] as LogIndex) > index) run -= 1;
    return this.#terms[run] as Term;
  }

  /** Drops everything below `index`, which becomes the base. */
  cut(index: LogIndex): void {
    const atTerm = this.termAt(index);
    if (atTerm === null || index === this.baseIndex) return;
    let run = this.#starts.length - 1;
    while ((this.#starts[run] as LogIndex) > index) run -= 1;
    this.#starts.splice(0, run + 1, index);
    this.#terms.splice(0, run + 1, atTerm);
  }
}
