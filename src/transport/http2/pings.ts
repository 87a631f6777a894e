/** The server's pings on one connection. One ping is in flight at a time, and callers share it. */
import type { Cancel } from "../../base/ports.js";

interface Waiter {
  /** The number of replies, counted from the start of the connection, that the caller needs. */
  readonly replies: number;
  readonly done: () => void;
}

export class Pings {
  readonly #send: () => void;
  readonly #waiters = new Set<Waiter>();
  #sent = 0;
  #replies = 0;

  constructor(send: () => void) {
    this.#send = send;
  }

  get awaitsReply(): boolean {
    return this.#replies < this.#sent;
  }

  /** Calls `done` after `count` consecutive round trips, which all begin after this call. */
  after(count: number, done: () => void): Cancel {
    const waiter = { replies: this.#sent + count, done };
    this.#waiters.add(waiter);
    this.#sendNext();
    return () => void this.#waiters.delete(waiter);
  }

  replied(): void {
    if (!this.awaitsReply) return;
    this.#replies += 1;
    for (const waiter of this.#waiters) {
      if (waiter.replies > this.#replies) continue;
      this.#waiters.delete(waiter);
      waiter.done();
    }
    this.#sendNext();
  }

  #sendNext(): void {
    if (this.awaitsReply || this.#waiters.size === 0) return;
    this.#sent += 1;
    this.#send();
  }
}
