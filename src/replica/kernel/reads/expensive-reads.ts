/**
 * The expensive reads that have passed their barrier. Their clients take turns, and a read reserves
 * its memory only when it runs. It keeps the reservation until its response has been delivered, or
 * until it waits for another barrier. See docs/internals/expensive-requests.md.
 */
import { CallQueue } from "../../../base/call-queue.js";
import type { Source } from "../../../base/fair-queue.js";
import type { Failure } from "../../coordinator/index.js";
import type { ReplicaLimits } from "../limits.js";
import { cancelled, tooManyExpensive } from "../results/failure.js";

/** The part of a call that all of its reads share. */
export interface ExpensiveCall {
  readonly source: Source;
  /** True if the call has been cancelled, or its client has disconnected. */
  isAbandoned(): boolean;
  /** Estimates the memory that the call would keep between its steps if it began now. */
  workingBytes(): number;
  /** 0 unless the call is running. Only `ExpensiveReads` sets this field. */
  reservedBytes: number;
}

/** Exactly one of the two methods is called, exactly once. */
interface Task {
  run(): void;
  fail(failure: Failure): void;
}

interface Queued {
  readonly task: Task;
  readonly call: ExpensiveCall;
}

export class ExpensiveReads {
  readonly #limits: ReplicaLimits;
  readonly #wake: () => void;
  readonly #queue = new CallQueue<Queued>();
  #reservedBytes = 0;

  /** `wake` is called when a queued read may be able to run. */
  constructor(limits: ReplicaLimits, wake: () => void) {
    this.#limits = limits;
    this.#wake = wake;
  }

  get size(): number {
    return this.#queue.size;
  }

  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  oldestWaitMs(nowMs: number): number {
    return this.#queue.oldestWaitMs(nowMs);
  }

  add(task: Task, call: ExpensiveCall, nowMs: number): void {
    if (call.isAbandoned()) task.fail(cancelled());
    else this.#queue.push({ task, call }, call.source, 1, nowMs);
    if (this.size > this.#limits.maxQueuedReads)
      this.#queue.takeFromLargest()?.task.fail(tooManyExpensive());
    this.#wake();
  }

  /** Whether the read whose turn it is fits into the memory. A single read always fits. */
  get hasNext(): boolean {
    const next = this.#queue.peek();
    if (next === undefined) return false;
    if (this.#reservedBytes === 0) return true;
    return this.#reservedBytes + this.#bytesOf(next.call) <= this.#limits.maxRunningReadBytes;
  }

  /** Call this method only when `hasNext` is true. */
  runNext(): void {
    const { task, call } = this.#queue.take() as Queued;
    // A cancelled call has had its response, and would never release a reservation.
    if (call.isAbandoned()) {
      task.fail(cancelled());
      return;
    }
    call.reservedBytes = this.#bytesOf(call);
    this.#reservedBytes += call.reservedBytes;
    task.run();
  }

  release(call: ExpensiveCall): void {
    this.#reservedBytes -= call.reservedBytes;
    call.reservedBytes = 0;
    if (this.size > 0) this.#wake();
  }

  expire(nowMs: number): void {
    if (this.size === 0) return;
    for (const { task } of this.#queue.takeBefore(nowMs - this.#limits.maxQueuedReadMs))
      task.fail(tooManyExpensive());
    this.#wake();
  }

  disconnected(source: Source): void {
    for (const { task } of this.#queue.takeAllOf(source)) task.fail(cancelled());
  }

  takeAll(): Task[] {
    return this.#queue.takeBefore(Number.POSITIVE_INFINITY).map(({ task }) => task);
  }

  /** The minimum stands for the result, whose size is unknown until the read has run. */
  #bytesOf(call: ExpensiveCall): number {
    return Math.max(this.#limits.minReadBytes, call.workingBytes());
  }
}
