/**
 * Streams and waits go on for hours, and their callers may lose rights meanwhile. Then only what
 * that user or that token has open is checked again: a part at the end of each event-loop
 * iteration, since one user may have 100,000 watches. A stream asks `isDue` before it sends
 * something, so nothing is sent for which the right is gone.
 */
import type { Caller } from "../coordinator/index.js";

/** Something that lasts, and that its caller must be allowed to have all the time. */
export interface Rechecked {
  /** Never changes. */
  readonly caller: Caller;
  /** Ends it if its caller may not have it any more. */
  recheck(): void;
}

/** About half a millisecond. */
const CHECKS_PER_TURN = 1_000;

/** A way through all that is open for one user or token. */
interface Round {
  next: Iterator<Rechecked>;
  left: number;
}

/** Users and tokens never have the same number. */
const numbersOf = ({ user, credential }: Caller): readonly number[] =>
  credential === 0 ? [user] : [user, credential];

export class Rechecks {
  readonly #wake: () => void;
  /** By the numbers of users and tokens. */
  readonly #open = new Map<number, Set<Rechecked>>();
  readonly #rounds = new Map<number, Round>();
  #used = this.#open.values();

  constructor(wake: () => void) {
    this.#wake = wake;
  }

  add(one: Rechecked): void {
    for (const number of numbersOf(one.caller)) {
      const open = this.#open.get(number);
      if (open === undefined) this.#open.set(number, new Set([one]));
      else open.add(one);
      // The round meets it, too, and must get as far as before.
      const round = this.#rounds.get(number);
      if (round !== undefined) round.left++;
    }
  }

  delete(one: Rechecked): void {
    for (const number of numbersOf(one.caller)) {
      const open = this.#open.get(number);
      if (open?.delete(one) === true && open.size === 0) this.#open.delete(number);
    }
  }

  /** These users and tokens may do less than before; null: perhaps all. */
  permissionsRevoked(from: readonly number[] | null): void {
    for (const number of from ?? this.#open.keys()) {
      const open = this.#open.get(number);
      if (open === undefined) continue;
      const round = this.#rounds.get(number);
      // One that is under way goes on where it is, so that none is left out for ever.
      if (round !== undefined) round.left = open.size;
      else this.#rounds.set(number, { next: open.values(), left: open.size });
    }
    if (this.#rounds.size > 0) this.#wake();
  }

  /** Whether this caller has lost a right, and not all that it has open was checked since. */
  isDue(caller: Caller): boolean {
    return this.#rounds.size > 0 && numbersOf(caller).some(number => this.#rounds.has(number));
  }

  /**
   * Visits the next callers that have something open, each again and again: a session lasts as long
   * as it is used, also by somebody who only listens.
   */
  eachUsed(most: number, visit: (caller: Caller) => void): void {
    for (let i = 0; i < most; i++) {
      const { done, value } = this.#used.next();
      if (done === true) {
        this.#used = this.#open.values();
        return;
      }
      const [first] = value;
      if (first !== undefined) visit(first.caller);
    }
  }

  /** At the end of an event-loop iteration. */
  flush(): void {
    let budget = CHECKS_PER_TURN;
    for (const [number, round] of this.#rounds) {
      for (; budget > 0 && round.left > 0; budget--, round.left--) {
        const one = this.#following(number, round);
        if (one === null) round.left = 0;
        else one.recheck();
      }
      if (round.left > 0) {
        this.#wake();
        return;
      }
      this.#rounds.delete(number);
    }
  }

  #following(number: number, round: Round): Rechecked | null {
    const { done, value } = round.next.next();
    if (done !== true) return value;
    // It began in the middle.
    round.next = this.#open.get(number)?.values() ?? [].values();
    const first = round.next.next();
    return first.done === true ? null : first.value;
  }
}
