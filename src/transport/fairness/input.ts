/**
 * Divides event-loop time fairly among clients. A connection that sends little input is served
 * immediately. If a connection sends a lot, the excess is queued and the node stops reading from
 * that connection. Later iterations handle the queued input of all busy connections round-robin. A
 * keep-alive therefore never waits behind ten thousand requests from another client.
 *
 * Keep-alives also have a lane of their own, because a busy node must renew leases before it does
 * anything else for its clients. The input of one connection is never reordered.
 */

import { FairQueue } from "../../base/fair-queue.js";
import type { Clock, EndOfTurn } from "../../base/ports.js";
import { SHARES_MS, TimeBudget } from "../../base/time-budget.js";
import type { ClientSource, Source } from "./source.js";

/**
 * The budget for one connection in one iteration: a time limit and a number of requests or frames.
 */
const SHARE_MS = 3;
const SHARE = 32;
/** Enough for a hello with a token and a keep-alive for several leases. */
const SMALL_BYTES = 1024;
/** The number of small messages that a keep-alive takes with it. */
const MAX_MESSAGES_AHEAD = 4;

/**
 * Accepting and reading sockets has no time budget, and takes most of a slow node's iteration while
 * a fleet reconnects. Waiting keep-alives get this multiple of the time of all other work.
 */
const KEEP_ALIVE_WEIGHT = 2;
/** Keep-alives lengthen an iteration to at most half of the default election timeout. */
const LONGEST_ITERATION_MS = 250;

interface Share {
  count: number;
  tookMs: number;
}

interface Work {
  readonly source: ClientSource;
  readonly run: () => void;
  hasRun: boolean;
}

const isSpent = (share: Share | undefined): boolean =>
  share !== undefined && (share.count >= SHARE || share.tookMs >= SHARE_MS);

export class FairInput {
  readonly #clock: Clock;
  readonly #endOfTurn: EndOfTurn;
  readonly #queue = new FairQueue<Work>();
  /** The keep-alives that exceeded their budget. They are in `#queue` as well. */
  readonly #keepAlives = new FairQueue<Work>();
  readonly #nextIteration = (): void => this.#iterate();
  /** How much of its budget each connection has used in this iteration. */
  #shares = new Map<object, Share>();
  readonly #budget: TimeBudget;
  /** Limited too, so that Raft still runs when other requests pose as keep-alives. */
  readonly #keepAliveBudget: TimeBudget;
  /** When the last iteration ended, if it left keep-alives waiting. */
  #behindSinceMs: number | null = null;
  #isScheduled = false;

  constructor({ clock, endOfTurn }: { clock: Clock; endOfTurn: EndOfTurn }) {
    this.#clock = clock;
    this.#endOfTurn = endOfTurn;
    this.#budget = new TimeBudget(clock, "input");
    this.#keepAliveBudget = new TimeBudget(clock, "keepAlives");
  }

  /** Calls `run` immediately, or queues it behind the connection's earlier input. */
  handle(source: ClientSource, run: () => void): void {
    const work = { source, run, hasRun: false };
    if (!this.#runIfAllowed(work)) this.#defer(work);
  }

  /**
   * Like `handle`, for a message of `bytes` bytes that may be a keep-alive. A few small messages
   * are queued without pausing the connection, so that a keep-alive behind them is still read. That
   * keep-alive and the messages before it then skip the input of the other connections.
   */
  handleMessage(
    source: ClientSource,
    bytes: number,
    isKeepAlive: () => boolean,
    run: () => void,
  ): void {
    const work = { source, run, hasRun: false };
    if (this.#runIfAllowed(work)) return;
    const ahead = this.queuedOf(source);
    const isQuiet =
      bytes <= SMALL_BYTES &&
      ahead <= MAX_MESSAGES_AHEAD &&
      !source.isPausedFor("input") &&
      !isSpent(this.#shares.get(source.connection));
    if (isQuiet && isKeepAlive()) {
      this.#queue.push(source, work);
      const mayRun = this.#keepAlives.size === 0 && !this.#keepAliveBudget.isSpent;
      if (mayRun) this.#runThrough(work);
      else this.#keepAlives.push(source, work);
    } else if (isQuiet && ahead < MAX_MESSAGES_AHEAD) this.#queue.push(source, work);
    else this.#defer(work);
  }

  /** Like `handle`, for work that is too cheap to count against the connection's budget. */
  follow(source: ClientSource, run: () => void): void {
    if (this.#queue.has(source)) this.#queue.push(source, { source, run, hasRun: false });
    else run();
  }

  /** The number of queued items. */
  get size(): number {
    return this.#queue.size;
  }

  /** Returns the number of queued items of the connection. */
  queuedOf(source: Source): number {
    return this.#queue.size === 0 ? 0 : this.#queue.lengthOf(source);
  }

  /** Discards the queued input of a closed connection. */
  drop(source: Source): void {
    this.#queue.drop(source);
    this.#keepAlives.drop(source);
  }

  #runIfAllowed(work: Work): boolean {
    this.#schedule();
    const { source } = work;
    if (this.#budget.isSpent || this.#queue.has(source)) return false;
    const share = this.#shares.get(source.connection);
    if (isSpent(share)) return false;
    this.#budget.charge(this.#run(work, share));
    return true;
  }

  /**
   * Queues an item and pauses the connection. The connection is paused again for each item, because
   * the socket may have resumed reading since the previous item.
   */
  #defer(work: Work): void {
    this.#queue.push(work.source, work);
    work.source.pause("input", true);
  }

  /** Returns the time that the work took. */
  #run(work: Work, known: Share | undefined): number {
    const beganMs = this.#clock.monotonicMs();
    work.hasRun = true;
    work.run();
    const tookMs = this.#clock.monotonicMs() - beganMs;
    if (known === undefined) this.#shares.set(work.source.connection, { count: 1, tookMs });
    else {
      known.count += 1;
      known.tookMs += tookMs;
    }
    return tookMs;
  }

  #runQueued(work: Work): number {
    const { source } = work;
    const tookMs = this.#run(work, this.#shares.get(source.connection));
    if (!this.#queue.has(source)) source.pause("input", false);
    return tookMs;
  }

  /** Handles the queued input of a connection up to and including `keepAlive`. */
  #runThrough(keepAlive: Work): void {
    while (!keepAlive.hasRun) {
      const work = this.#queue.takeOf(keepAlive.source);
      if (work === undefined) return;
      this.#keepAliveBudget.charge(this.#runQueued(work));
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
    if (this.#behindSinceMs !== null) {
      const otherMs = this.#clock.monotonicMs() - this.#behindSinceMs;
      const shareMs = Math.min(KEEP_ALIVE_WEIGHT * otherMs, LONGEST_ITERATION_MS - otherMs);
      this.#keepAliveBudget.extend(Math.max(shareMs - SHARES_MS.keepAlives, 0));
    }
    while (!this.#keepAliveBudget.isSpent) {
      const keepAlive = this.#keepAlives.take();
      if (keepAlive === undefined) break;
      // Probes share this lane, and must not cost the keep-alive behind them a second round.
      this.#runThrough(this.#keepAlives.drop(keepAlive.source).at(-1) ?? keepAlive);
    }
    this.#budget.renew();
    while (!this.#budget.isSpent) {
      const work = this.#queue.take();
      if (work === undefined) break;
      this.#budget.charge(this.#runQueued(work));
    }
    // Reset the time budgets again. If the queued input had used them up, new input would have to
    // be queued too, instead of being served immediately.
    this.#budget.renew();
    this.#keepAliveBudget.renew();
    this.#behindSinceMs = this.#keepAlives.size > 0 ? this.#clock.monotonicMs() : null;
    if (this.#queue.size + this.#keepAlives.size > 0) this.#schedule();
  }
}
