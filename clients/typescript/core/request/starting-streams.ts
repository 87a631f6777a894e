/**
 * Holds back the writes that follow the start of a watch or an observer, until the stream knows its
 * starting revision. A node chooses that revision after a read barrier, and a later write could be
 * applied first. A write waits only for the streams that precede it, so new streams cannot starve
 * it, and writes are released in their order.
 */
import type { DeadlineTimer } from "../base/deadline-timer.js";
import type { HoldfastError } from "../errors.js";
import type { Platform } from "../platform.js";
import type { Call } from "./call.js";

export interface StartingStream {
  /** The stream's place in the order of starts, beginning with 1. */
  readonly number: number;
  readonly fail: (error: HoldfastError) => void;
}

export class StartingStreams {
  /** The number of streams so far. A new call records it in `streamsBefore`. */
  count = 0;
  readonly #platform: Platform;
  readonly #deadlines: DeadlineTimer;
  readonly #send: (call: Call) => void;
  /** The streams that do not know their revision, oldest first. */
  readonly #streams = new Set<StartingStream>();
  /** The streams for which the node keeps rejecting even the read of the revision. */
  readonly #refused = new Map<StartingStream, HoldfastError>();
  readonly #held = new Set<Call>();
  #oldest = Number.POSITIVE_INFINITY;

  constructor(platform: Platform, deadlines: DeadlineTimer, send: (call: Call) => void) {
    this.#platform = platform;
    this.#deadlines = deadlines;
    this.#send = send;
  }

  add(fail: StartingStream["fail"]): StartingStream {
    const stream = { number: ++this.count, fail };
    this.#streams.add(stream);
    this.#oldest = Math.min(this.#oldest, stream.number);
    return stream;
  }

  /** Called when `stream` knows its revision or has stopped. */
  remove(stream: StartingStream): void {
    this.#streams.delete(stream);
    this.#refused.delete(stream);
    if (stream.number !== this.#oldest) return;
    const [next] = this.#streams;
    this.#oldest = next?.number ?? Number.POSITIVE_INFINITY;
    for (const call of this.#held) {
      if (call.streamsBefore >= this.#oldest) continue;
      this.forget(call);
      if (call.state === "queued") this.#send(call);
    }
  }

  /**
   * Makes `stream` fail as soon as a write waits for it. A node that is short of memory still
   * accepts releases, and may have no room for the stream until it has received them.
   */
  refuse(stream: StartingStream, error: HoldfastError): void {
    this.#refused.set(stream, error);
    if ([...this.#held].some(call => call.streamsBefore >= stream.number)) stream.fail(error);
  }

  /** Returns true if `call` must wait. The call is then sent later. */
  holdsBack(call: Call): boolean {
    if (call.streamsBefore < this.#oldest || !call.isWrite || call.op === "lease.keepalive")
      return false;
    for (const [stream, error] of this.#refused)
      if (stream.number <= call.streamsBefore) stream.fail(error);
    if (call.streamsBefore < this.#oldest) return false;
    call.heldSinceMs = this.#platform.monotonicMs();
    this.#deadlines.add(call.stalledAtMs, call.heldSinceMs);
    this.#held.add(call);
    return true;
  }

  /** Passes the rejection of a stream's request on, so that a write's timeout can name the cause. */
  explain(stream: StartingStream, error: HoldfastError): void {
    if (stream.number === this.#oldest) for (const call of this.#held) call.lastFailure = error;
  }

  forget(call: Call): void {
    if (this.#held.size > 0 && this.#held.delete(call)) call.heldSinceMs = Number.POSITIVE_INFINITY;
  }

  /** Called when the connection has closed. The next connection submits every call again. */
  disconnected(): void {
    for (const call of this.#held) this.forget(call);
    this.#refused.clear();
  }
}
