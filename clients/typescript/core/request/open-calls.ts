/**
 * The calls that have no response yet. A call gets its request id when it is allowed to be sent.
 * While too many calls are in flight, a new call is held back without an id.
 */
import { LIMITS } from "holdfast-protocol";
import { LinkedList } from "../base/lists.js";
import { type Call, GENERIC_WAIT, QUEUED } from "./call.js";
import { CallTable } from "./call-table.js";
import { type Holdings, WaitReserve } from "./wait-reserve.js";

/**
 * The maximum number of requests in flight. A node stores at least the last 768 responses to a
 * client's writes. This limit is lower, so the node can normally deduplicate a request that is
 * resent after a reconnect.
 *
 * Waiting requests and requests that bypass the limit are not counted. If there are many uncounted
 * requests, their responses may displace other stored responses. A resent request may then fail
 * with `REQUEST_EXPIRED`, and its outcome is unknown.
 */
const MAX_CALLS_IN_FLIGHT = 700;
/**
 * The separate limit on waiting requests, which is below the node's limit per connection. When this
 * limit is reached, requests with a `waitMs` are held back and other waiting requests fail.
 */
export const MAX_WAITS_IN_FLIGHT = LIMITS.outstandingRequests - 2 * MAX_CALLS_IN_FLIGHT;
/**
 * Generic waits use the room that both limits leave. The node counts them with the other waiting
 * requests, and the remainder of its limit is for the {@link WaitReserve}.
 */
const MAX_TOTAL_IN_FLIGHT = MAX_WAITS_IN_FLIGHT + MAX_CALLS_IN_FLIGHT;

export class OpenCalls {
  readonly #numbered = new CallTable();
  readonly #calls: InFlightLimit = new InFlightLimit(
    MAX_CALLS_IN_FLIGHT,
    () => MAX_TOTAL_IN_FLIGHT - this.#genericWaits - this.#waits.count,
  );
  /** Prompt calls are not subtracted, because a burst of them must not make a wait fail. */
  readonly #waits = new InFlightLimit(
    MAX_WAITS_IN_FLIGHT,
    () => MAX_TOTAL_IN_FLIGHT - this.#genericWaits,
  );
  #genericWaits = 0;
  #reserve: WaitReserve | null = null;
  #nextId = 1;
  holdings: Holdings = { holdsAnything: () => false, heldGrants: () => [] };
  readonly #behindAbandoned: ReadonlyMap<Call, unknown>;

  /** `behindAbandoned` contains the calls that `AbandonedCalls` holds back. */
  constructor(behindAbandoned: ReadonlyMap<Call, unknown>) {
    this.#behindAbandoned = behindAbandoned;
  }

  /** Exists only near the limit on waits, so that other programs do not pay for its index. */
  get reserve(): WaitReserve | null {
    return this.#reserve;
  }

  /** If false, a wait is held back only by generic waits, which must not make it fail. */
  get isAtWaitLimit(): boolean {
    return this.#waits.count >= MAX_WAITS_IN_FLIGHT;
  }

  /** The number of calls that have an id. */
  get size(): number {
    return this.#numbered.size;
  }

  /** The lowest request id without a response. */
  get lowestId(): number {
    return this.#numbered.first?.id ?? this.#nextId;
  }

  get(id: number): Call | undefined {
    return this.#numbered.get(id);
  }

  /** Returns the calls that have an id, in order of their ids. */
  numbered(): Iterable<Call> {
    return this.#numbered;
  }

  /**
   * Returns all calls, including held-back calls. The array is a copy, so calls may finish during
   * iteration.
   */
  all(): readonly Call[] {
    // Failing all calls in this order sends none of the calls behind the abandoned calls.
    return [...this.#behindAbandoned.keys(), ...this.#numbered, ...this.#calls, ...this.#waits];
  }

  /**
   * Gives `call` an id and returns true. If the limit has been reached, holds the call back and
   * returns false.
   */
  admit(call: Call): boolean {
    if (call.policy.bypassLimit || this.#limitOf(call).enter(call)) {
      this.#admitted(call);
      return true;
    }
    if (call.policy === QUEUED) {
      this.#reserve ??= new WaitReserve(this.holdings, this.#numbered);
      this.#reserve.heldBack(call);
    }
    return false;
  }

  #admitted(call: Call): void {
    if (call.policy === GENERIC_WAIT) {
      this.#calls.leave(call);
      this.#genericWaits += 1;
    }
    this.#reserve?.sent(call);
    this.renumber(call);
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
    if (this.#numbered.remove(call) && call.policy === GENERIC_WAIT) this.#genericWaits -= 1;
    if (this.#reserve === null) return;
    this.#reserve.finished(call);
    // The gap keeps a client that stays near the limit from rebuilding the index for each request.
    if (this.size < MAX_WAITS_IN_FLIGHT / 2 && this.#reserve.isUnused) this.#reserve = null;
  }

  /** Admits and returns a held-back call for which there is room. */
  admitNext(): Call | null {
    const next = this.#calls.next() ?? this.#waits.next();
    if (next !== null) this.#admitted(next);
    return next;
  }

  /** Admits and returns a held-back lock request that gets a place in the reserve. */
  admitToReserve(): Call | null {
    const next = this.#reserve?.take() ?? null;
    if (next === null) return null;
    this.#waits.leave(next);
    this.#admitted(next);
    return next;
  }

  #limitOf(call: Call): InFlightLimit {
    return call.policy === QUEUED ? this.#waits : this.#calls;
  }
}

export class InFlightLimit {
  readonly #limit: number;
  readonly #share: () => number;
  readonly #heldBack = new LinkedList<Call>();
  #count = 0;

  /** `share` returns a second limit, which depends on the calls that are counted elsewhere. */
  constructor(limit: number, share = (): number => limit) {
    this.#limit = limit;
    this.#share = share;
  }

  get count(): number {
    return this.#count;
  }

  get #hasRoom(): boolean {
    return this.#count < Math.min(this.#limit, this.#share());
  }

  /** Admits `call`, or holds it back behind earlier calls. */
  enter(call: Call): boolean {
    if (this.#hasRoom && this.#heldBack.first === null) {
      this.#admit(call);
      return true;
    }
    call.state = "heldBack";
    this.#heldBack.add(call);
    return false;
  }

  /** Removes a completed call. Does nothing if the call is neither counted nor held back. */
  leave(call: Call): void {
    if (call.isCounted) {
      call.isCounted = false;
      this.#count -= 1;
    } else if (call.state === "heldBack") {
      this.#heldBack.remove(call);
    }
  }

  /** Admits the first held-back call, if the limit allows another call. */
  next(): Call | null {
    const { first } = this.#heldBack;
    if (first === null || !this.#hasRoom) return null;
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
