/**
 * Divides the event loop fairly among clients. A connection that sends little is served
 * immediately. If a connection sends a lot, the excess is queued, and reading stops until later
 * iterations have handled it, round-robin with other busy connections. A keep-alive therefore never
 * waits behind ten thousand requests from another client.
 */
import type { Clock, EndOfTurn } from "../../base/ports.js";
import { FairQueue } from "./queue.js";
import type { ClientSource, Source } from "./source.js";

/** The time budget of all clients in one iteration. Further input is queued. */
const ITERATION_MS = 5;
/** The budget of one connection in one iteration, in time and in requests or frames. */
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
  /** The shares used in this iteration, by connection. */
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

  /** Pauses again for each item, since a socket may have started to read in the meantime. */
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
    // New input is served immediately, however long the queued input took.
    this.#tookMs = 0;
    if (this.#queue.size > 0) this.#schedule();
  }
}
