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
 *
 * A running call keeps its slot until it has a response, so a call that waits for other clients
 * must never take a slot. A call without a slot is queued only behind an earlier call of its
 * connection, and starts as soon as that call has left the queue.
 */
import { assert } from "../../base/assert.js";
import { type Link, LinkedList } from "../../base/linked-list.js";
import type { Cancel, Clock } from "../../base/ports.js";
import { FairQueue } from "../../transport/fairness/queue.js";
import type { Source } from "../../transport/fairness/source.js";
import type { ApiLimits } from "../limits.js";

/** If a call takes this much longer than the fastest call, it was delayed by other calls. */
const LATE_MS = 50;
const SLIGHTLY_LATE_MS = 12;
/**
 * How often the duration of the fastest call is measured again. That duration can change as the
 * state grows or the leader moves.
 */
const MEASURE_EVERY_MS = 30_000;
/**
 * Values up to this total size need not wait for the adaptive limit, which falls at every pause of
 * a disk or of the garbage collector. They delay other writes less than the largest value does,
 * which even a single slot admits.
 */
const MAX_HARMLESS_BYTES = 512 * 1024;
/** The throughput is averaged over this time, so that a pause barely changes it. */
const THROUGHPUT_MS = 1_000;
/** The fixed overhead that is counted for each call, in addition to the size of its values. */
const CALL_BYTES = 4 * 1024;
/**
 * The longest time for which expensive calls yield to new connections. Node accepts only one
 * connection per event-loop iteration, and expensive calls make each iteration slow. Expensive
 * calls therefore pause while many clients are connecting.
 */
const MAX_YIELD_MS = 100;
const RECHECK_MS = 1;
/**
 * The timer for expired calls fires this much later, so that calls that were sent together expire
 * together. An acknowledgement would otherwise always overtake the rejected write before it.
 */
const EXPIRY_SLACK_MS = 100;

/** `failed` means that the call was rejected, so its duration says nothing about the load. */
export type Ending = "done" | "failed";

export interface LimitedCall {
  readonly source: Source;
  /** The total size of the values in the call's parameters. */
  readonly bytes: number;
  /** See `Cost.isOnlyLarge`. */
  readonly isOnlyLarge?: boolean;
  /** See `Coordinator.workingBytes`. A queued call does not use this memory yet. */
  readonly workingBytes?: number;
  /** False for a call that is queued only to keep the order of its connection. */
  readonly takesSlot: boolean;
  /** Starts the call, which must call `over` when it has its response. */
  start(over: (ending: Ending) => void): void;
  /** Called instead of `start` if the queue is full or the call has waited too long. */
  refuse(): void;
}

const runningBytesOf = ({ bytes, workingBytes = 0 }: LimitedCall): number => bytes + workingBytes;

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
  readonly limits: ApiLimits;
  /** The limit that determines how long a call may stay queued. */
  readonly waitLimit: "maxQueuedReadMs" | "maxQueuedWriteMs";
  /** Whether the calls block the event loop, which delays new connections. */
  readonly blocksThread: boolean;
}

export class CallLimiter {
  readonly #options: LimiterOptions;
  readonly #clock: Clock;
  /** The queued calls, oldest first. */
  readonly #byAge = new LinkedList<Waiting>();
  /** The same calls, in the order of their turns. */
  readonly #queue = new FairQueue<Link<Waiting>>();
  readonly #running = new LinkedList<Running>();
  #runningBytes = 0;
  /** The throughput as of `#endedMs`, when the last call finished. */
  #bytesPerMs = 0;
  #endedMs = 0;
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
  #cancelExpiry: Cancel | null = null;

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

  /** How long the oldest queued call has waited, or 0 if no call is queued. */
  get oldestWaitMs(): number {
    const oldest = this.#byAge.first;
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.sinceMs;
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
    const link = this.#byAge.add({ call, sinceMs: this.#clock.monotonicMs() });
    this.#queue.push(call.source, link, CALL_BYTES + call.bytes);
    while (this.#queue.bytes > this.#options.limits.maxQueuedCallBytes) {
      const refused = this.#dequeued(this.#queue.takeFromLargest());
      this.#clock.after(0, () => refused.refuse());
    }
    this.#scheduleExpiry();
  }

  rejectWaiting(source: Source): void {
    if (!this.has(source)) return;
    const calls = this.#queue.drop(source).map(link => this.#dequeued(link));
    for (const call of calls) call.refuse();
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
    while (this.#queue.size > 0) this.#dequeued(this.#queue.take());
    this.#cancelLook?.();
  }

  #hasRoom(call: LimitedCall): boolean {
    if (this.#running.size === 0) return true;
    const bytes = runningBytesOf(call);
    const { maxRunningCalls, maxRunningCallBytes } = this.#options.limits;
    const hasBytes = this.#runningBytes + bytes <= maxRunningCallBytes;
    // On a slow link or disk, even these bytes would delay other writes.
    const harmlessBytes = Math.min(MAX_HARMLESS_BYTES, this.#bytesPerMs * LATE_MS);
    const isHarmless = call.isOnlyLarge === true && this.#runningBytes + bytes <= harmlessBytes;
    const slots = isHarmless ? maxRunningCalls : this.#maxRunning;
    return this.#running.size < Math.min(slots, maxRunningCalls) && hasBytes;
  }

  /** Completes the removal of a call that was taken from the queue, and returns the call. */
  #dequeued(link: Link<Waiting> | undefined): LimitedCall {
    assert(link !== undefined, "a call was taken from an empty queue");
    this.#byAge.remove(link);
    if (this.#byAge.size === 0) {
      this.#cancelExpiry?.();
      this.#cancelExpiry = null;
    }
    return link.value.call;
  }

  #start(call: LimitedCall): void {
    if (!call.takesSlot) {
      call.start(() => {});
      return;
    }
    const running: Running = { call, startedMs: this.#clock.monotonicMs(), link: null };
    this.#startedMs = running.startedMs;
    running.link = this.#running.add(running);
    this.#runningBytes += runningBytesOf(call);
    call.start(ending => {
      if (!this.#end(running)) return;
      if (ending === "done") this.#count(call.bytes);
      this.#learn(running.startedMs, ending);
      this.#startNext();
    });
  }

  /** Returns false if the call was no longer running. */
  #end(running: Running): boolean {
    if (running.link === null || !this.#running.remove(running.link)) return false;
    this.#runningBytes -= runningBytesOf(running.call);
    return true;
  }

  #count(bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    const kept = Math.max(0, 1 - (nowMs - this.#endedMs) / THROUGHPUT_MS);
    this.#bytesPerMs = kept * this.#bytesPerMs + bytes / THROUGHPUT_MS;
    this.#endedMs = nowMs;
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
      this.#maxRunning = Math.min(this.#options.limits.maxRunningCalls, this.#maxRunning + 1);
    else if (lateMs > LATE_MS) this.#allow(Math.max(1, this.#maxRunning >> 1), nowMs);
  }

  #allow(maxRunning: number, nowMs: number): void {
    this.#maxRunning = maxRunning;
    this.#boundSinceMs = nowMs;
  }

  #startNext(): void {
    // An expired call must not start, even if the timer has not fired yet.
    this.#rejectExpired();
    if (this.#cancelLook !== null) return;
    for (let next = this.#queue.peek(); next !== undefined; next = this.#queue.peek()) {
      if (!this.#hasRoom(next.value.call) || this.#yieldsToAccepts()) return;
      const call = this.#dequeued(this.#queue.take());
      this.#start(call);
      this.#startFollowers(call.source);
    }
  }

  /** Starts the calls of a connection that waited only for a call that has left the queue. */
  #startFollowers(source: Source): void {
    while (this.#queue.peekOf(source)?.value.call.takesSlot === false)
      this.#start(this.#dequeued(this.#queue.takeOf(source)));
  }

  /** The time until the oldest queued call expires. */
  get #expiresInMs(): number {
    const { limits, waitLimit } = this.#options;
    return limits[waitLimit] - this.oldestWaitMs;
  }

  #rejectExpired(): void {
    const sources: Source[] = [];
    while (this.#byAge.first !== undefined && this.#expiresInMs < 0) {
      // The oldest call of all is also the first call of its connection.
      const { source } = this.#byAge.first.call;
      this.#dequeued(this.#queue.takeOf(source)).refuse();
      sources.push(source);
    }
    for (const source of sources) this.#startFollowers(source);
  }

  /** Makes sure that queued calls get a response even if no running call ever finishes. */
  #scheduleExpiry(): void {
    if (this.#cancelExpiry !== null || this.#byAge.size === 0) return;
    this.#cancelExpiry = this.#clock.after(Math.max(0, this.#expiresInMs) + EXPIRY_SLACK_MS, () => {
      this.#cancelExpiry = null;
      this.#startNext();
      this.#scheduleExpiry();
    });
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
