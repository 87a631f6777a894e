/**
 * Divides event-loop time fairly among clients. A connection that sends little input is served
 * immediately. If a connection sends a lot, the excess is queued and the node stops reading from
 * that connection. Later iterations handle the queued input of all busy connections round-robin. A
 * keep-alive therefore never waits behind ten thousand requests from another client.
 */
import type { Clock, EndOfTurn } from "../../base/ports.js";
import { FairQueue } from "./queue.js";
import type { ClientSource, Source } from "./source.js";

/** The time budget for all clients in one event-loop iteration. Further input is queued. */
const ITERATION_MS = 5;
/**
 * The budget for one connection in one iteration: a time limit and a number of requests or frames.
 */
const SHARE_MS = 3;
const SHARE = 32;

interface Share {
  count: number;
  tookMs: number;
}

interface Work {
  readonly source: ClientSource;
  readonly run: () => void;
}

export class FairInput {
  readonly #clock: Clock;
  readonly #endOfTurn: EndOfTurn;
  readonly #queue = new FairQueue<Work>();
  readonly #nextIteration = (): void => this.#iterate();
  /** How much of its budget each connection has used in this iteration. */
  #shares = new Map<object, Share>();
  #tookMs = 0;
  #isScheduled = false;

  constructor({ clock, endOfTurn }: { clock: Clock; endOfTurn: EndOfTurn }) {
    this.#clock = clock;
    this.#endOfTurn = endOfTurn;
  }

  /** Calls `run` immediately, or queues it behind the connection's earlier input. */
  handle(source: ClientSource, run: () => void): void {
    this.#schedule();
    if (this.#queue.has(source)) {
      this.#defer(source, run);
      return;
    }
    const share = this.#shares.get(source.connection);
    const isSpent = share !== undefined && (share.count >= SHARE || share.tookMs >= SHARE_MS);
    if (!isSpent && this.#tookMs < ITERATION_MS) {
      this.#run({ source, run }, share);
      return;
    }
    this.#defer(source, run);
  }

  /**
   * Like `handle`, for a small message that a lease depends on. If the message is the connection's
   * first input in this iteration, it is handled even after the budget of all clients is used up.
   */
  handleUrgent(source: ClientSource, run: () => void): void {
    if (this.#queue.has(source) || this.#shares.has(source.connection)) {
      this.handle(source, run);
      return;
    }
    this.#schedule();
    this.#run({ source, run });
  }

  /** Whether the budget of all clients for this iteration is used up. */
  get isSpent(): boolean {
    return this.#tookMs >= ITERATION_MS;
  }

  /** Like `handle`, for work that is too cheap to count against the connection's budget. */
  follow(source: ClientSource, run: () => void): void {
    if (this.#queue.has(source)) this.#queue.push(source, { source, run });
    else run();
  }

  /** Returns the number of queued items of the connection. */
  queuedOf(source: Source): number {
    return this.#queue.size === 0 ? 0 : this.#queue.lengthOf(source);
  }

  /** Discards the queued input of a closed connection. */
  drop(source: Source): void {
    this.#queue.drop(source);
  }

  /**
   * Queues an item and pauses the connection. The connection is paused again for each item, because
   * the socket may have resumed reading since the previous item.
   */
  #defer(source: ClientSource, run: () => void): void {
    this.#queue.push(source, { source, run });
    source.pause("input", true);
  }

  #run({ source, run }: Work, known?: Share): void {
    const beganMs = this.#clock.monotonicMs();
    try {
      run();
    } finally {
      const tookMs = this.#clock.monotonicMs() - beganMs;
      this.#tookMs += tookMs;
      if (known === undefined) this.#shares.set(source.connection, { count: 1, tookMs });
      else {
        known.count += 1;
        known.tookMs += tookMs;
      }
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#endOfTurn.schedule(this.#nextIteration);
  }

  /** Runs between two iterations to reset the budgets and handle queued input. */
  #iterate(): void {
    this.#isScheduled = false;
    this.#shares = new Map();
    this.#tookMs = 0;
    while (this.#queue.size > 0 && this.#tookMs < ITERATION_MS) {
      const work = this.#queue.take();
      if (work === undefined) break;
      this.#run(work, this.#shares.get(work.source.connection));
      if (!this.#queue.has(work.source)) work.source.pause("input", false);
    }
    // Reset the time budget again. If the queued input had used it up, new input would have to be
    // queued too, instead of being served immediately.
    this.#tookMs = 0;
    if (this.#queue.size > 0) this.#schedule();
  }
}
