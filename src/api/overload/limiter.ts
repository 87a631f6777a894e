/**
 * Limits how many expensive calls a node runs concurrently. Further calls are queued and served
 * round-robin, so a client that sends a thousand calls delays only itself.
 *
 * The limit adapts to latency. It grows while calls take about as long as the fastest call. If
 * calls take much longer, they must have been waiting for each other, so the limit is halved. Two
 * examples:
 * - With 1,000 sorted reads of 25 ms each, the limit falls from 4 to 2, so a keep-alive waits for
 *   only one read.
 * - With 1,000 page reads of 1 ms each, the limit grows from 4 to 100, so hardly any call waits.
 */
import { type Link, LinkedList } from "../../base/linked-list.js";
import type { Cancel, Clock } from "../../base/ports.js";
import { FairQueue } from "../../transport/fairness/queue.js";
import type { Source } from "../../transport/fairness/source.js";
import { API_LIMITS } from "../limits.js";

/**
 * The upper bound of the concurrency limit. The bound is high because a running call may spend most
 * of its time waiting for a distant leader.
 */
const MAX_RUNNING = 100;
const MAX_RUNNING_BYTES = 16 * 1024 * 1024;
/** If a call takes this much longer than the fastest call, it was delayed by other calls. */
const LATE_MS = 50;
const SLIGHTLY_LATE_MS = 12;
/**
 * How often the duration of the fastest call is measured again. That duration can change as the
 * state grows or the leader moves.
 */
const MEASURE_EVERY_MS = 30_000;
/**
 * The memory limit for queued calls. Above the limit, the client with the most queued data has its
 * newest call rejected.
 */
const MAX_WAITING_BYTES = API_LIMITS.maxQueuedCallBytes;
/** The fixed overhead that is counted for each call, in addition to the size of its values. */
const CALL_BYTES = 4 * 1024;
/**
 * The longest time for which expensive calls yield to new connections. Node accepts only one
 * connection per event-loop iteration, and expensive calls make each iteration slow. Expensive
 * calls therefore pause while many clients are connecting.
 */
const MAX_YIELD_MS = 100;
const RECHECK_MS = 1;

/** `failed` means that the call was rejected, so its duration says nothing about the load. */
export type Ending = "done" | "failed";

export interface LimitedCall {
  readonly source: Source;
  /** The total size of the values in the call's parameters. */
  readonly bytes: number;
  /** Starts the call, which must call `over` when it has its response. */
  start(over: (ending: Ending) => void): void;
  /** Called instead of `start` if the queue is full or the call has waited too long. */
  refuse(): void;
}

interface Waiting {
  readonly call: LimitedCall;
  readonly sinceMs: number;
}

interface Running {
  readonly call: LimitedCall;
  readonly startedMs: number;
  link: Link<Running> | null;
}

export interface LimiterOptions {
  readonly clock: Clock;
  /** The initial concurrency limit, before any duration is known. */
  readonly firstRunning: number;
  /** How long a call may stay queued. */
  readonly maxWaitMs: number;
  /** Whether the calls block the event loop, which delays new connections. */
  readonly blocksThread: boolean;
}

export class CallLimiter {
  readonly #options: LimiterOptions;
  readonly #clock: Clock;
  readonly #queue = new FairQueue<Waiting>();
  readonly #running = new LinkedList<Running>();
  #runningBytes = 0;
  #maxRunning: number;
  /** The duration of a call on an idle node. */
  #quickestMs = Number.POSITIVE_INFINITY;
  #measuredMs = 0;
  /**
   * When the limit was last lowered. Calls that started earlier ran under a higher limit, so their
   * durations are ignored.
   */
  #boundSinceMs = 0;
  #startedMs = 0;
  #hasNewConnection = false;
  #cancelLook: Cancel | null = null;

  constructor(options: LimiterOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#maxRunning = options.firstRunning;
    this.#measuredMs = this.#clock.monotonicMs();
  }

  /**
   * Records that a client has connected, which suggests that more connections are waiting to be
   * accepted.
   */
  connected(): void {
    this.#hasNewConnection = this.#options.blocksThread;
  }

  /** Whether this connection has a queued call. */
  has(source: Source): boolean {
    return this.#queue.size > 0 && this.#queue.has(source);
  }

  /** Runs the call immediately if there is room, and otherwise queues it. */
  run(call: LimitedCall): void {
    if (this.#queue.size === 0 && this.#hasRoom(call)) {
      this.#start(call);
      return;
    }
    const waiting = { call, sinceMs: this.#clock.monotonicMs() };
    this.#queue.push(call.source, waiting, CALL_BYTES + call.bytes);
    while (this.#queue.bytes > MAX_WAITING_BYTES) {
      const refused = this.#queue.takeFromLargest()?.call;
      this.#clock.after(0, () => refused?.refuse());
    }
  }

  rejectWaiting(source: Source): void {
    if (!this.has(source)) return;
    for (const { call } of this.#queue.drop(source)) call.refuse();
  }

  /**
   * Stops tracking the running calls of a connection, because they will never report completion.
   */
  forgetRunning({ connection }: Source): void {
    for (const running of this.#running.all())
      if (running.call.source.connection === connection) this.#end(running);
    this.#startNext();
  }

  /** Discards all queued calls. */
  stop(): void {
    this.#queue.clear();
    this.#cancelLook?.();
  }

  #hasRoom({ bytes }: LimitedCall): boolean {
    if (this.#running.size === 0) return true;
    const hasBytes = this.#runningBytes + bytes <= MAX_RUNNING_BYTES;
    return this.#running.size < this.#maxRunning && hasBytes;
  }

  #start(call: LimitedCall): void {
    const running: Running = { call, startedMs: this.#clock.monotonicMs(), link: null };
    this.#startedMs = running.startedMs;
    running.link = this.#running.add(running);
    this.#runningBytes += call.bytes;
    call.start(ending => {
      if (!this.#end(running)) return;
      this.#learn(running.startedMs, ending);
      this.#startNext();
    });
  }

  /** Returns false if the call was no longer running. */
  #end(running: Running): boolean {
    if (running.link === null || !this.#running.remove(running.link)) return false;
    this.#runningBytes -= running.call.bytes;
    return true;
  }

  #learn(startedMs: number, ending: Ending): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#measuredMs > MEASURE_EVERY_MS) {
      this.#measuredMs = nowMs;
      this.#quickestMs = Number.POSITIVE_INFINITY;
      this.#allow(1, nowMs);
    }
    if (startedMs < this.#boundSinceMs) return;
    const tookMs = nowMs - startedMs;
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    const lateMs = tookMs - this.#quickestMs;
    // Failures raise the limit too. When there is no leader, more calls then run at once, so all
    // queued calls get their error quickly.
    if (ending === "failed" || lateMs < SLIGHTLY_LATE_MS)
      this.#maxRunning = Math.min(MAX_RUNNING, this.#maxRunning + 1);
    else if (lateMs > LATE_MS) this.#allow(Math.max(1, this.#maxRunning >> 1), nowMs);
  }

  #allow(maxRunning: number, nowMs: number): void {
    this.#maxRunning = maxRunning;
    this.#boundSinceMs = nowMs;
  }

  #startNext(): void {
    if (this.#cancelLook !== null) return;
    for (let next = this.#queue.peek(); next !== undefined; next = this.#queue.peek()) {
      if (!this.#hasRoom(next.call) || this.#yieldsToAccepts()) return;
      this.#queue.take();
      const isTooLate = this.#clock.monotonicMs() - next.sinceMs > this.#options.maxWaitMs;
      if (isTooLate) next.call.refuse();
      else this.#start(next.call);
    }
  }

  /**
   * Returns true if calls should yield so that new connections can be accepted. In that case, a
   * timer tries to start the calls again later.
   */
  #yieldsToAccepts(): boolean {
    const isNew = this.#hasNewConnection;
    this.#hasNewConnection = false;
    if (!isNew || this.#clock.monotonicMs() - this.#startedMs > MAX_YIELD_MS) return false;
    this.#cancelLook = this.#clock.after(RECHECK_MS, () => {
      this.#cancelLook = null;
      this.#startNext();
    });
    return true;
  }
}
