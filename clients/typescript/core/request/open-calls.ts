/**
 * The calls of a client that have no response yet. A call gets its number when it may be sent;
 * while too many others are in flight it is held back, without a number.
 */
import { LIMITS } from "holdfast-protocol";
import { LinkedList } from "../base/lists.js";
import type { Call } from "./call.js";
import { CallTable } from "./call-table.js";

/**
 * How many requests may be in flight. A node keeps at least the last 768 responses to a client's
 * writes, so a request repeated after a lost connection should be among those. Waits and requests
 * that bypass the limit are not counted here, so with many of those it may not be: then it is
 * refused (`REQUEST_EXPIRED`), and its outcome is unknown.
 */
const MAX_CALLS_IN_FLIGHT = 700;
/**
 * Waits have their own limit, below that of a connection. Only those with a `waitMs` are held back.
 */
export const MAX_WAITS_IN_FLIGHT = LIMITS.outstandingRequests - 2 * MAX_CALLS_IN_FLIGHT;

export class OpenCalls {
  readonly #numbered = new CallTable();
  readonly #calls = new InFlightLimit(MAX_CALLS_IN_FLIGHT);
  readonly #waits = new InFlightLimit(MAX_WAITS_IN_FLIGHT);
  #nextId = 1;

  /** How many have a number. */
  get size(): number {
    return this.#numbered.size;
  }

  /** The lowest number without a response. */
  get lowestId(): number {
    return this.#numbered.first?.id ?? this.#nextId;
  }

  get(id: number): Call | undefined {
    return this.#numbered.get(id);
  }

  /** In order of their numbers. */
  numbered(): Iterable<Call> {
    return this.#numbered;
  }

  /** With those that are held back. A list of its own: calls may end while it is read. */
  all(): readonly Call[] {
    return [...this.#numbered, ...this.#calls, ...this.#waits];
  }

  /** Those that have no number yet. */
  heldBack(): readonly Call[] {
    return [...this.#calls, ...this.#waits];
  }

  /** Gives `call` a number. False: it is held back. */
  admit(call: Call): boolean {
    if (!call.policy.bypassLimit && !this.#limitOf(call).enter(call)) return false;
    this.renumber(call);
    return true;
  }

  nextId(): number {
    return this.#nextId++;
  }

  renumber(call: Call): void {
    if (call.id > 0) this.#numbered.remove(call);
    call.id = this.nextId();
    this.#numbered.add(call);
  }

  remove(call: Call): void {
    this.#limitOf(call).leave(call);
    this.#numbered.remove(call);
  }

  /** A call that was held back, and gets its number now that `removed` is complete. */
  admitAfter(removed: Call): Call | null {
    const next = this.#limitOf(removed).next();
    if (next !== null) this.renumber(next);
    return next;
  }

  #limitOf(call: Call): InFlightLimit {
    return call.policy.isQueued ? this.#waits : this.#calls;
  }
}

export class InFlightLimit {
  readonly #limit: number;
  readonly #heldBack = new LinkedList<Call>();
  #count = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Admits `call`, or holds it back behind earlier calls. */
  enter(call: Call): boolean {
    if (this.#count < this.#limit && this.#heldBack.first === null) {
      this.#admit(call);
      return true;
    }
    call.state = "heldBack";
    this.#heldBack.add(call);
    return false;
  }

  /** `call` is complete. Does nothing if it is neither counted nor held back. */
  leave(call: Call): void {
    if (call.isCounted) {
      call.isCounted = false;
      this.#count -= 1;
    } else if (call.state === "heldBack") {
      this.#heldBack.remove(call);
    }
  }

  /** Admits the first call that is held back, if the limit allows another one. */
  next(): Call | null {
    const { first } = this.#heldBack;
    if (first === null || this.#count >= this.#limit) return null;
    this.#heldBack.remove(first);
    this.#admit(first);
    return first;
  }

  /** The calls that are held back. */
  [Symbol.iterator](): IterableIterator<Call> {
    return this.#heldBack[Symbol.iterator]();
  }

  #admit(call: Call): void {
    this.#count += 1;
    call.isCounted = true;
  }
}
