/**
 * Streams and waits can last for hours, and their callers may lose permissions in that time. When a
 * user or token loses a permission, the open calls of that user or token are checked again. The
 * checks run in batches at the end of each event-loop iteration, since one user may have 100,000
 * watches.
 *
 * A stream may have data to send before its batch runs. The stream therefore calls `isDue` before
 * it sends anything, and is checked immediately if a check is outstanding.
 */
import type { Caller } from "../../coordinator/index.js";

/**
 * A long-lived call whose caller must keep the required permission for as long as the call runs.
 */
export interface Rechecked {
  /** The caller, which stays the same for the lifetime of the call. */
  readonly caller: Caller;
  /** Terminates the call if its caller no longer has permission. */
  recheck(): void;
}

/** The number of checks per event-loop iteration. They take about half a millisecond in total. */
const CHECKS_PER_TURN = 1_000;

/** One pass over the open calls of a user or token. */
interface Round {
  next: Iterator<Rechecked>;
  left: number;
}

/** Returns the caller's user number and token number. A user and a token never share a number. */
const numbersOf = ({ user, credential }: Caller): readonly number[] =>
  credential === 0 ? [user] : [user, credential];

export class Rechecks {
  readonly #wake: () => void;
  /** Keyed by user number or token number. */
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
      // The current round will also visit the new call, so the round needs one more step.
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

  /**
   * Called when the users and tokens in `from` have lost permissions. If `from` is null, any user
   * or token may be affected.
   */
  permissionsRevoked(from: readonly number[] | null): void {
    for (const number of from ?? this.#open.keys()) {
      const open = this.#open.get(number);
      if (open === undefined) continue;
      const round = this.#rounds.get(number);
      // A round in progress continues from its current position. If the round restarted on every
      // revocation, the calls at the end of the set might never be checked.
      if (round !== undefined) round.left = open.size;
      else this.#rounds.set(number, { next: open.values(), left: open.size });
    }
    if (this.#rounds.size > 0) this.#wake();
  }

  /** Whether this caller has lost a permission and still has open calls that were not rechecked. */
  isDue(caller: Caller): boolean {
    return this.#rounds.size > 0 && numbersOf(caller).some(number => this.#rounds.has(number));
  }

  /**
   * Visits the callers that have open calls, round-robin. The visits keep a session alive even if
   * its client only receives events.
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

  /** Called at the end of an event-loop iteration. */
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
    // The round started in the middle of the set, so wrap around.
    round.next = this.#open.get(number)?.values() ?? [].values();
    const first = round.next.next();
    return first.done === true ? null : first.value;
  }
}
