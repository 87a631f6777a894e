/**
 * Requests from this node to itself. They pass through the event loop and have the same timeout as
 * requests to other nodes. This class does not limit the number of requests, because its only
 * caller, the host, has its own limit.
 */
import type { Clock, EndOfTurn } from "../base/ports.js";
import { Ring } from "../base/ring.js";

interface LoopbackCall {
  readonly deadlineMs: number;
  done: ((answer: Uint8Array | null) => void) | null;
}

/** Passes a request to the host. */
export type PassToHost = (request: Uint8Array, answer: (bytes: Uint8Array) => void) => void;

export class LoopbackRpc {
  readonly #clock: Clock;
  readonly #endOfTurn: EndOfTurn;
  readonly #limitMs: number;
  readonly #passToHost: PassToHost;
  /** The calls in the order in which they were made, which is also the order of their deadlines. */
  readonly #calls = new Ring<LoopbackCall>();
  #closed = false;

  constructor(clock: Clock, endOfTurn: EndOfTurn, limitMs: number, passToHost: PassToHost) {
    this.#clock = clock;
    this.#endOfTurn = endOfTurn;
    this.#limitMs = limitMs;
    this.#passToHost = passToHost;
  }

  request(request: Uint8Array, done: (answer: Uint8Array | null) => void): void {
    const call: LoopbackCall = { deadlineMs: this.#clock.monotonicMs() + this.#limitMs, done };
    this.#calls.push(call);
    this.#endOfTurn.schedule(() => {
      if (call.done === null || this.#closed) return;
      this.#passToHost(request, bytes => settle(call, bytes));
    });
  }

  get isIdle(): boolean {
    return this.#calls.length === 0;
  }

  /** Fails overdue requests and removes answered requests. Called on each tick. */
  expire(): void {
    const nowMs = this.#clock.monotonicMs();
    for (let first = this.#calls.peek(); first !== undefined; first = this.#calls.peek()) {
      if (first.done !== null && first.deadlineMs > nowMs) return;
      this.#calls.shift();
      settle(first, null);
    }
  }

  /** Completes all open requests with null. */
  close(): void {
    this.#closed = true;
    for (let first = this.#calls.shift(); first !== undefined; first = this.#calls.shift()) {
      settle(first, null);
    }
  }
}

function settle(call: LoopbackCall, answer: Uint8Array | null): void {
  const { done } = call;
  call.done = null;
  done?.(answer);
}
