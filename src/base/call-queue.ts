/** A fair queue of calls that also knows the age of its calls. */
import { FairQueue, type Source } from "./fair-queue.js";
import { type Link, LinkedList } from "./linked-list.js";

interface Queued<Call> {
  readonly call: Call;
  readonly source: Source;
  readonly sinceMs: number;
}

export class CallQueue<Call> {
  /** The calls, oldest first. */
  readonly #byAge = new LinkedList<Queued<Call>>();
  /** The same calls, in the order of their turns. */
  readonly #turns = new FairQueue<Link<Queued<Call>>>();

  /** The total size of the calls, as passed to `push`. */
  get bytes(): number {
    return this.#turns.bytes;
  }

  get size(): number {
    return this.#byAge.size;
  }

  /** How long the oldest call has waited, or 0 if the queue is empty. */
  oldestWaitMs(nowMs: number): number {
    return nowMs - (this.#byAge.first?.sinceMs ?? nowMs);
  }

  has(source: Source): boolean {
    return this.size > 0 && this.#turns.has(source);
  }

  push(call: Call, source: Source, bytes: number, nowMs: number): void {
    this.#turns.push(source, this.#byAge.add({ call, source, sinceMs: nowMs }), bytes);
  }

  peek(): Call | undefined {
    return this.#turns.peek()?.value.call;
  }

  peekOf(source: Source): Call | undefined {
    return this.#turns.peekOf(source)?.value.call;
  }

  take(): Call | undefined {
    return this.#removed(this.#turns.take());
  }

  /** Takes the oldest call of this connection, which does not use up the connection's turn. */
  takeOf(source: Source): Call | undefined {
    return this.#removed(this.#turns.takeOf(source));
  }

  /** Takes the newest call of the address with the most bytes. */
  takeFromLargest(): Call | undefined {
    return this.#removed(this.#turns.takeFromLargest());
  }

  takeAllOf(source: Source): Call[] {
    return this.#turns.drop(source).map(link => this.#removed(link) as Call);
  }

  /** Takes the calls that were queued before this time, oldest first. */
  takeBefore(timeMs: number): Call[] {
    const calls: Call[] = [];
    // The oldest call of all is also the first call of its connection.
    for (let one = this.#byAge.first; one && one.sinceMs < timeMs; one = this.#byAge.first)
      calls.push(this.takeOf(one.source) as Call);
    return calls;
  }

  #removed(link: Link<Queued<Call>> | undefined): Call | undefined {
    if (link !== undefined) this.#byAge.remove(link);
    return link?.value.call;
  }
}
