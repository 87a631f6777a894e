/**
 * An event loop with virtual time. It implements the Clock and EndOfTurn ports for a whole cluster
 * in one thread. Callbacks run in order of their due time, and callbacks with the same due time run
 * in the order in which they were scheduled. Runs are therefore reproducible. The loop itself
 * injects no faults.
 */
import { assert } from "../base/assert.js";
import { type Cancel, type Clock, type EndOfTurn, STAGE, type TurnStage } from "../base/ports.js";
import { TurnEnd } from "../base/turn-end.js";

interface Timer {
  readonly dueMs: number;
  readonly number: number;
  /** Null if the timer was cancelled. A cancelled timer stays in the heap until it is due. */
  callback: (() => void) | null;
}

export const FIRST_WALL_MS = 1_700_000_000_000;

export class VirtualEventLoop implements Clock, EndOfTurn {
  #nowMs = 0;
  #wallOffsetMs = FIRST_WALL_MS;
  #nextNumber = 0;
  readonly #timers = new TimerHeap();
  readonly #turnEnd = new TurnEnd();

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#wallOffsetMs + this.#nowMs;
  }

  after(delayMs: number, callback: () => void): Cancel {
    assert(delayMs >= 0 && delayMs < 2 ** 31, "a delay must be from 0 to 2^31-1 ms");
    const dueMs = this.#nowMs + delayMs;
    const timer: Timer = { dueMs, number: this.#nextNumber++, callback };
    this.#timers.add(timer);
    return () => {
      timer.callback = null;
    };
  }

  schedule(callback: () => void, stage: TurnStage = STAGE.requests): void {
    this.#turnEnd.add(callback, stage);
  }

  /** Runs `callback` in a separate iteration, without advancing the clock. */
  defer(callback: () => void): void {
    this.after(0, callback);
  }

  /** Shifts the wall clock without affecting the monotonic clock. */
  shiftWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /**
   * Runs the next iteration that is due at or before `untilMs`, including its end-of-turn
   * callbacks. Returns false if nothing is due.
   */
  turn(untilMs: number = this.#nowMs): boolean {
    if (this.#endTurn()) return true;
    const timer = this.#timers.next();
    if (timer === undefined || timer.dueMs > untilMs) return false;
    this.#timers.take();
    this.#nowMs = Math.max(this.#nowMs, timer.dueMs);
    timer.callback?.();
    this.#endTurn();
    return true;
  }

  /**
   * Runs all callbacks that are due now, including any that they schedule for the current time. The
   * clock does not advance.
   */
  settle(): void {
    while (this.turn()) {
      // Repeat until nothing is due.
    }
  }

  /** Advances the clock by `ms`, running each callback at its due time. */
  advance(ms: number): void {
    const until = this.#nowMs + ms;
    while (this.turn(until)) {
      // Repeat until nothing is due.
    }
    this.#nowMs = until;
  }

  /**
   * Advances the clock without running anything, as in a paused process. Callbacks that become due
   * in the meantime run late.
   */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /**
   * Runs the loop until `condition` is true, for at most `limitMs`. Returns whether it became true.
   */
  runUntil(condition: () => boolean, limitMs = 60_000): boolean {
    const until = this.#nowMs + limitMs;
    while (!condition()) if (!this.turn(until)) return false;
    return true;
  }

  #endTurn(): boolean {
    if (this.#turnEnd.isEmpty) return false;
    this.#turnEnd.run();
    return true;
  }
}

/**
 * A binary heap of timers, ordered by due time and then by sequence number. Unlike
 * base/deadline-heap.ts, it keeps no index for removing a timer by ID. Such an index would be
 * costly, because a simulation creates a timer for nearly every event. The index is also
 * unnecessary, because a cancelled timer can stay in the heap until the timer is due.
 */
class TimerHeap {
  readonly #timers: Timer[] = [];

  /** Returns the earliest timer that is not cancelled. */
  next(): Timer | undefined {
    while (this.#timers[0]?.callback === null) this.take();
    return this.#timers[0];
  }

  add(timer: Timer): void {
    const timers = this.#timers;
    let place = timers.length;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const above = timers[parent] as Timer;
      if (isBefore(above, timer)) break;
      timers[place] = above;
      place = parent;
    }
    timers[place] = timer;
  }

  /** Removes the earliest timer, whether or not it is cancelled. */
  take(): void {
    const timers = this.#timers;
    const last = timers.pop();
    if (last === undefined || timers.length === 0) return;
    let place = 0;
    for (;;) {
      let child = 2 * place + 1;
      if (child >= timers.length) break;
      if (child + 1 < timers.length && isBefore(timers[child + 1] as Timer, timers[child] as Timer))
        child += 1;
      const below = timers[child] as Timer;
      if (isBefore(last, below)) break;
      timers[place] = below;
      place = child;
    }
    timers[place] = last;
  }
}

const isBefore = (one: Timer, other: Timer): boolean =>
  one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.number < other.number);
