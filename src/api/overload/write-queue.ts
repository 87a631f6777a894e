/**
 * Queues expensive writes while a window that they need is full, and serves their clients
 * round-robin. A client that sends a thousand writes therefore delays mainly itself. Each window
 * has a lane, so that large values do not hold up other clients' range deletes. A connection stays
 * in its lane while it has queued calls, which keeps their order, so a connection that sends both
 * kinds can still hold up either lane.
 *
 * A write stays in its windows until it has a response, so a call that waits for other clients must
 * need no window. Such a call is queued only behind an earlier write of its connection, and starts
 * as soon as that write has left the queue.
 */
import { CallQueue } from "../../base/call-queue.js";
import type { Source } from "../../base/fair-queue.js";
import { LinkedList } from "../../base/linked-list.js";
import type { Cancel, Clock } from "../../base/ports.js";
import type { ApiLimits } from "../limits.js";
import { ByteWindow, type Flight, horizonMs, WorkWindow } from "./write-windows.js";

/** The memory that a queued call needs in addition to its values. */
const CALL_BYTES = 4 * 1024;
/**
 * The timer for expired calls fires this much later, so that calls that were sent together expire
 * together. An acknowledgement would otherwise always overtake the rejected write before it.
 */
const EXPIRY_SLACK_MS = 100;

/**
 * The time that it took to apply a write. A write that was `rejected` never reached the log, so
 * it says nothing about replication.
 */
export type Ending = { readonly applyMs: number } | "timedOut" | "rejected";

export interface Write {
  readonly source: Source;
  /** The total size of the values of an expensive write, and 0 for any other call. */
  readonly bytes: number;
  /** The write's share of the `ByteWindow`, which is 0 unless the write is large. */
  readonly largeBytes: number;
  /** True if the write needs the `WorkWindow`, because its cost does not follow from its size. */
  readonly isHeavy: boolean;
  /** Starts the call, which must call `over` when it has its response. */
  start(over: (ending: Ending) => void): void;
  /** Called instead of `start` if the queue is full or the call has waited too long. */
  reject(): void;
}

interface Running {
  readonly write: Write;
  readonly flight: Flight;
}

type Lane = CallQueue<Write>;

const needsWindow = ({ largeBytes, isHeavy }: Write): boolean => largeBytes > 0 || isHeavy;

export class WriteQueue {
  readonly #clock: Clock;
  readonly #limits: ApiLimits;
  readonly #distanceMs: (isWorstCase?: boolean) => number;
  readonly #bytes = new ByteWindow();
  readonly #work = new WorkWindow();
  readonly #large: Lane = new CallQueue();
  readonly #heavy: Lane = new CallQueue();
  /** The lanes take turns, because a write in either lane can need the other lane's window. */
  #lanes: readonly [Lane, Lane] = [this.#large, this.#heavy];
  readonly #running = new LinkedList<Running>();
  #cancelExpiry: Cancel | null = null;

  /** For `distanceMs`, see `Coordinator.commitDistanceMs`. */
  constructor(clock: Clock, limits: ApiLimits, distanceMs: (isWorstCase?: boolean) => number) {
    this.#clock = clock;
    this.#limits = limits;
    this.#distanceMs = distanceMs;
  }

  /** How long the oldest queued call has waited, or 0 if no call is queued. */
  get oldestWaitMs(): number {
    const nowMs = this.#clock.monotonicMs();
    return Math.max(this.#large.oldestWaitMs(nowMs), this.#heavy.oldestWaitMs(nowMs));
  }

  /** Whether this connection has a queued call. */
  has(source: Source): boolean {
    return this.#laneOf(source) !== null;
  }

  /** Runs the write immediately if there is room, and otherwise queues it. */
  run(write: Write): void {
    const [large, heavy] = [this.#large, this.#heavy];
    const lane = this.#laneOf(write.source) ?? (write.largeBytes > 0 ? large : heavy);
    if (lane.size === 0 && this.#hasRoom(write)) {
      this.#start(write);
      return;
    }
    lane.push(write, write.source, CALL_BYTES + write.bytes, this.#clock.monotonicMs());
    while (large.bytes + heavy.bytes > this.#limits.maxQueuedCallBytes) {
      const evicted = (large.bytes > heavy.bytes ? large : heavy).takeFromLargest();
      this.#clock.after(0, () => evicted?.reject());
    }
    this.#scheduleExpiry();
  }

  rejectWaiting(source: Source): void {
    const lane = this.#laneOf(source);
    if (lane === null) return;
    for (const write of lane.takeAllOf(source)) write.reject();
    this.#startNext();
  }

  /** Stops tracking the running writes of a connection, which will never report their response. */
  forgetRunning({ connection }: Source): void {
    const isOwn = ({ write }: Running): boolean => write.source.connection === connection;
    for (const running of this.#running.removeIf(isOwn)) this.#leave(running);
    this.#startNext();
  }

  /** Discards all queued calls. */
  stop(): void {
    for (const lane of this.#lanes) lane.takeBefore(Number.POSITIVE_INFINITY);
    this.#scheduleExpiry();
  }

  #laneOf(source: Source): Lane | null {
    if (this.#large.has(source)) return this.#large;
    return this.#heavy.has(source) ? this.#heavy : null;
  }

  #hasRoom({ largeBytes, isHeavy }: Write): boolean {
    const { maxRunningCallBytes, maxRunningCalls } = this.#limits;
    if (isHeavy && !this.#work.hasRoom(maxRunningCalls, this.#distanceMs())) return false;
    return largeBytes === 0 || this.#bytes.hasRoom(largeBytes, maxRunningCallBytes);
  }

  #start(write: Write): void {
    if (!needsWindow(write)) {
      write.start(() => {});
      return;
    }
    // The distance is measured on demand, and should be known when the write has been delivered.
    this.#distanceMs();
    const startedMs = this.#clock.monotonicMs();
    if (write.isHeavy) this.#work.enter(startedMs);
    const flight = this.#bytes.enter(write.largeBytes, startedMs);
    const link = this.#running.add({ write, flight });
    write.start(ending => {
      if (!this.#running.remove(link)) return;
      this.#leave(link.value);
      const nowMs = this.#clock.monotonicMs();
      const isApplied = typeof ending === "object";
      if (isApplied && write.isHeavy) this.#work.measure(ending.applyMs, nowMs);
      if (ending !== "rejected" && write.largeBytes > 0) {
        const withinMs = horizonMs(this.#distanceMs(), this.#distanceMs(true));
        this.#bytes.measure(flight, isApplied, nowMs, withinMs);
      }
      this.#startNext();
    });
  }

  #leave({ write, flight }: Running): void {
    if (write.isHeavy) this.#work.leave();
    this.#bytes.leave(flight);
  }

  #startNext(): void {
    // An expired call must not start, even if the timer has not fired yet.
    for (const lane of this.#lanes) {
      const expired = lane.takeBefore(this.#clock.monotonicMs() - this.#limits.maxQueuedWriteMs);
      for (const write of expired) write.reject();
      for (const { source } of expired) this.#startFollowers(lane, source);
    }
    for (let lane = this.#readyLane(); lane !== undefined; lane = this.#readyLane()) {
      if (lane === this.#lanes[0]) this.#lanes = [this.#lanes[1], lane];
      const write = lane.take() as Write;
      this.#start(write);
      this.#startFollowers(lane, write.source);
    }
    this.#scheduleExpiry();
  }

  #readyLane(): Lane | undefined {
    const [first, second] = this.#lanes;
    const [head, next] = [first.peek(), second.peek()];
    if (head !== undefined && this.#hasRoom(head)) return first;
    const isReady = next !== undefined && this.#hasRoom(next) && !this.#takesFrom(first, next);
    return isReady ? second : undefined;
  }

  /**
   * Whether the write needs the window of another lane that has writes waiting. That window must be
   * left to drain, or a write that needs both windows might never find room in both at once.
   */
  #takesFrom(lane: Lane, { largeBytes, isHeavy }: Write): boolean {
    return lane.size > 0 && (lane === this.#large ? largeBytes > 0 : isHeavy);
  }

  /** Starts the calls of a connection that waited only for a write that has left the queue. */
  #startFollowers(lane: Lane, source: Source): void {
    for (let next = lane.peekOf(source); next && !needsWindow(next); next = lane.peekOf(source)) {
      lane.takeOf(source);
      this.#start(next);
    }
  }

  /** Makes sure that queued calls get a response even if no running write ever finishes. */
  #scheduleExpiry(): void {
    if (this.#large.size + this.#heavy.size === 0) {
      this.#cancelExpiry?.();
      this.#cancelExpiry = null;
      return;
    }
    const leftMs = Math.max(0, this.#limits.maxQueuedWriteMs - this.oldestWaitMs);
    this.#cancelExpiry ??= this.#clock.after(leftMs + EXPIRY_SLACK_MS, () => {
      this.#cancelExpiry = null;
      this.#startNext();
    });
  }
}
