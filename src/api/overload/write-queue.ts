/**
 * Queues expensive writes while a window that they need is full, and serves their clients
 * round-robin. A client that sends a thousand writes therefore delays mainly itself.
 *
 * A write stays in its windows until it has a response, so a call that waits for other clients must
 * need no window. Such a call is queued only behind an earlier write of its connection,
 * and starts as soon as that write has left the queue.
 */
import { CallQueue } from "../../base/call-queue.js";
import type { Source } from "../../base/fair-queue.js";
import { LinkedList } from "../../base/linked-list.js";
import type { Cancel, Clock } from "../../base/ports.js";
import type { ApiLimits } from "../limits.js";
import { type Flight, horizonMs, WriteWindow } from "./write-window.js";

/** The manual requires 10 Mbit/s between nodes, of which values can rely on four fifths. */
const MIN_BYTES_PER_MS = 1_000;
/** The memory that a queued call needs in addition to its values. */
const CALL_BYTES = 4 * 1024;
/**
 * The timer for expired calls fires this much later, so that calls that were sent together expire
 * together. An acknowledgement would otherwise always overtake the rejected write before it.
 */
const EXPIRY_SLACK_MS = 100;

/** A write that was `rejected` never reached the log, so it says nothing about replication. */
export type Ending = "applied" | "timedOut" | "rejected";

export interface Write {
  readonly source: Source;
  /** The total size of the values of an expensive write, and 0 for any other call. */
  readonly bytes: number;
  /** True if the write's cost does not follow from its size, as for a range delete. */
  readonly isHeavy: boolean;
  /** Starts the call, which must call `over` when it has its response. */
  start(over: (ending: Ending) => void): void;
  /** Called instead of `start` if the queue is full or the call has waited too long. */
  reject(): void;
}

interface Running {
  readonly source: Source;
  readonly flights: readonly Flight[];
}

const needsWindow = ({ bytes, isHeavy }: Write): boolean => bytes > 0 || isHeavy;

export class WriteQueue {
  readonly #clock: Clock;
  readonly #limits: ApiLimits;
  readonly #queue: CallQueue<Write>;
  readonly #distanceMs: () => number;
  readonly #values = new WriteWindow(MIN_BYTES_PER_MS);
  readonly #heavy = new WriteWindow(0);
  readonly #running = new LinkedList<Running>();
  #cancelExpiry: Cancel | null = null;

  /** For `distanceMs`, see `Coordinator.commitDistanceMs`. */
  constructor(clock: Clock, limits: ApiLimits, distanceMs: () => number) {
    this.#clock = clock;
    this.#limits = limits;
    this.#queue = new CallQueue(() => limits.maxQueuedCallBytes);
    this.#distanceMs = distanceMs;
  }

  /** How long the oldest queued call has waited, or 0 if no call is queued. */
  get oldestWaitMs(): number {
    return this.#queue.oldestWaitMs(this.#clock.monotonicMs());
  }

  /** Whether this connection has a queued call. */
  has(source: Source): boolean {
    return this.#queue.has(source);
  }

  /** Runs the write immediately if there is room, and otherwise queues it. */
  run(write: Write): void {
    if (this.#queue.size === 0 && this.#hasRoom(write)) {
      this.#start(write);
      return;
    }
    const { source, bytes } = write;
    const evicted = this.#queue.push(write, source, CALL_BYTES + bytes, this.#clock.monotonicMs());
    for (const one of evicted) this.#clock.after(0, () => one.reject());
    this.#scheduleExpiry();
  }

  rejectWaiting(source: Source): void {
    if (!this.has(source)) return;
    for (const write of this.#queue.takeAllOf(source)) write.reject();
    this.#startNext();
  }

  /** Stops tracking the running writes of a connection, which will never report their response. */
  forgetRunning({ connection }: Source): void {
    for (const { flights } of this.#running.removeIf(one => one.source.connection === connection))
      for (const flight of flights) flight.window.leave(flight, null);
    this.#startNext();
  }

  /** Discards all queued calls. */
  stop(): void {
    this.#queue.takeBefore(Number.POSITIVE_INFINITY);
    this.#scheduleExpiry();
  }

  #hasRoom({ bytes, isHeavy }: Write): boolean {
    const { maxRunningCallBytes, maxRunningCalls } = this.#limits;
    return (
      this.#values.hasRoom(bytes, maxRunningCallBytes) &&
      this.#heavy.hasRoom(Number(isHeavy), maxRunningCalls)
    );
  }

  #start(write: Write): void {
    if (!needsWindow(write)) {
      write.start(() => {});
      return;
    }
    // The distance is measured on demand, and should be known when the write has been delivered.
    this.#distanceMs();
    const startedMs = this.#clock.monotonicMs();
    const flights = [this.#values.enter(write.bytes), this.#heavy.enter(Number(write.isHeavy))];
    const link = this.#running.add({ source: write.source, flights });
    write.start(ending => {
      if (!this.#running.remove(link)) return;
      const delivery = {
        isApplied: ending === "applied",
        tookMs: this.#clock.monotonicMs() - startedMs,
        horizonMs: horizonMs(this.#distanceMs()),
      };
      for (const flight of flights)
        flight.window.leave(flight, ending === "rejected" ? null : delivery);
      this.#startNext();
    });
  }

  #startNext(): void {
    // An expired call must not start, even if the timer has not fired yet.
    const expired = this.#queue.takeBefore(
      this.#clock.monotonicMs() - this.#limits.maxQueuedWriteMs,
    );
    for (const write of expired) write.reject();
    for (const { source } of expired) this.#startFollowers(source);
    for (let next = this.#queue.peek(); next !== undefined; next = this.#queue.peek()) {
      if (!this.#hasRoom(next)) break;
      this.#queue.take();
      this.#start(next);
      this.#startFollowers(next.source);
    }
    this.#scheduleExpiry();
  }

  /** Starts the calls of a connection that waited only for a write that has left the queue. */
  #startFollowers(source: Source): void {
    for (let next = this.#queue.peekOf(source); next; next = this.#queue.peekOf(source)) {
      if (needsWindow(next)) return;
      this.#queue.takeOf(source);
      this.#start(next);
    }
  }

  /** Makes sure that queued calls get a response even if no running write ever finishes. */
  #scheduleExpiry(): void {
    if (this.#queue.size === 0) {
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
