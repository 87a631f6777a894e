/**
 * Limits how many expensive calls a node runs at a time. The others wait here, and clients take
 * turns: one that sends a thousand calls delays only itself.
 *
 * The limit adapts to how long calls take. While they take little more than the fastest one, it
 * grows; when they take much longer, they have waited for others, and it is halved:
 *
 *     1,000 sorted reads of 25 ms     4, then 2 at a time: a keep-alive waits for one of them
 *     1,000 pages of 1 ms             4, 5, 6 … 100 at a time: none waits to speak of
 */
import type { Cancel, Clock } from "../../base/ports.js";
import { FairQueue } from "../../transport/fairness/queue.js";
import type { Source } from "../../transport/fairness/source.js";
import { API_LIMITS } from "../limits.js";

/** Many, since each may wait for a distant leader. */
const MAX_RUNNING = 100;
const MAX_RUNNING_BYTES = 16 * 1024 * 1024;
/** A call that took this much longer than the fastest one has waited for others. */
const LATE_MS = 50;
const SLIGHTLY_LATE_MS = 12;
/** How often the fastest call is measured again, since the state grows and leaders change. */
const MEASURE_EVERY_MS = 30_000;
/**
 * The memory for waiting calls. When it is full, a call of the client with the most data there is
 * refused.
 */
const MAX_WAITING_BYTES = API_LIMITS.maxQueuedCallBytes;
/** Counted for each call in addition to its values. */
const CALL_BYTES = 4 * 1024;
/**
 * Node accepts one connection in each iteration of its event loop. So while many clients connect,
 * some iterations must be free of expensive calls, but for no longer than this at a time.
 */
const GIVE_WAY_MS = 100;
const LOOK_AGAIN_MS = 1;

/** `failed`: it was refused, so its duration is not measured. */
export type Ending = "done" | "failed";

export interface LimitedCall {
  readonly source: Source;
  /** The size of the values in its parameters. */
  readonly bytes: number;
  /** Starts it; it must call `over` when it has its response. */
  start(over: (ending: Ending) => void): void;
  /** It will not run: too many calls wait, or it has waited too long. */
  refuse(): void;
}

interface Waiting {
  readonly call: LimitedCall;
  readonly sinceMs: number;
}

interface Running {
  readonly call: LimitedCall;
  readonly startedMs: number;
}

export interface LimiterOptions {
  readonly clock: Clock;
  /** How many run at a time until their duration is known. */
  readonly firstRunning: number;
  /** How long a call waits for its turn. */
  readonly maxWaitMs: number;
  /** These calls occupy the node's only thread, so that new connections wait for them. */
  readonly blocksThread: boolean;
}

export class CallLimiter {
  readonly #options: LimiterOptions;
  readonly #clock: Clock;
  readonly #queue = new FairQueue<Waiting>();
  readonly #running = new Set<Running>();
  #runningBytes = 0;
  #mostRunning: number;
  /** The duration of a call on an idle node. */
  #quickestMs = Number.POSITIVE_INFINITY;
  #measuredMs = 0;
  /** Earlier calls ran under a higher limit, so their duration does not count. */
  #boundSinceMs = 0;
  #startedMs = 0;
  #hasNewConnection = false;
  #cancelLook: Cancel | null = null;

  constructor(options: LimiterOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#mostRunning = options.firstRunning;
    this.#measuredMs = this.#clock.monotonicMs();
  }

  /** A client has connected, and others may be waiting to. */
  connected(): void {
    this.#hasNewConnection = this.#options.blocksThread;
  }

  /** Whether a call of this connection is waiting. */
  has(source: Source): boolean {
    return this.#queue.size > 0 && this.#queue.has(source);
  }

  /** Runs the call at once, or when it is its client's turn. */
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

  /** Running calls of this connection will never report their end. */
  forgetRunning({ connection }: Source): void {
    for (const running of this.#running)
      if (running.call.source.connection === connection) this.#end(running);
    this.#startNext();
  }

  /** No further call is started. */
  stop(): void {
    this.#queue.clear();
    this.#cancelLook?.();
  }

  #hasRoom({ bytes }: LimitedCall): boolean {
    if (this.#running.size === 0) return true;
    const hasBytes = this.#runningBytes + bytes <= MAX_RUNNING_BYTES;
    return this.#running.size < this.#mostRunning && hasBytes;
  }

  #start(call: LimitedCall): void {
    const running = { call, startedMs: this.#clock.monotonicMs() };
    this.#startedMs = running.startedMs;
    this.#running.add(running);
    this.#runningBytes += call.bytes;
    call.start(ending => {
      if (!this.#end(running)) return;
      this.#learn(running.startedMs, ending);
      this.#startNext();
    });
  }

  /** False: it had ended already. */
  #end(running: Running): boolean {
    if (!this.#running.delete(running)) return false;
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
    // A failed call took no time: without a leader all calls must fail quickly.
    if (ending === "failed" || lateMs < SLIGHTLY_LATE_MS)
      this.#mostRunning = Math.min(MAX_RUNNING, this.#mostRunning + 1);
    else if (lateMs > LATE_MS) this.#allow(Math.max(1, this.#mostRunning >> 1), nowMs);
  }

  #allow(mostRunning: number, nowMs: number): void {
    this.#mostRunning = mostRunning;
    this.#boundSinceMs = nowMs;
  }

  #startNext(): void {
    if (this.#cancelLook !== null) return;
    for (let next = this.#queue.peek(); next !== undefined; next = this.#queue.peek()) {
      if (!this.#hasRoom(next.call) || this.#givesWay()) return;
      this.#queue.take();
      const isTooLate = this.#clock.monotonicMs() - next.sinceMs > this.#options.maxWaitMs;
      if (isTooLate) next.call.refuse();
      else this.#start(next.call);
    }
  }

  /** True: it will check again by itself. */
  #givesWay(): boolean {
    const isNew = this.#hasNewConnection;
    this.#hasNewConnection = false;
    if (!isNew || this.#clock.monotonicMs() - this.#startedMs > GIVE_WAY_MS) return false;
    this.#cancelLook = this.#clock.after(LOOK_AGAIN_MS, () => {
      this.#cancelLook = null;
      this.#startNext();
    });
    return true;
  }
}
