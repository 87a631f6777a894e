/**
 * The event loop of a node that has one core. An iteration runs the timers that are due, then the
 * input that was ready when the iteration began, and then the end-of-turn callbacks. Input that
 * arrives during an iteration waits for the next iteration, which is why long iterations slow down
 * every exchange of messages.
 *
 * A whole iteration runs at one instant of simulated time. The node's clock advances with the CPU
 * time that the iteration spends, and the node's output is delayed by `aheadMs`.
 */
import {
  type Cancel,
  type Clock,
  type EndOfTurn,
  STAGE,
  type TurnStage,
} from "../../../src/base/ports.js";
import { TurnEnd } from "../../../src/base/turn-end.js";
import type { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

const EMPTY_ITERATION_MS = 0.02;
/** Keeps rounding errors from firing a timer before its time. */
const ROUNDING_MS = 1e-6;

export class EventLoop implements Clock, EndOfTurn {
  readonly #time: VirtualEventLoop;
  readonly #turnEnd = new TurnEnd();
  #timers: (() => void)[] = [];
  #input: (() => void)[] = [];
  #busyUntilMs = 0;
  #isAwake = false;
  #isStopped = false;

  constructor(time: VirtualEventLoop) {
    this.#time = time;
  }

  get aheadMs(): number {
    return this.monotonicMs() - this.#time.monotonicMs();
  }

  monotonicMs(): number {
    return Math.max(this.#busyUntilMs, this.#time.monotonicMs());
  }

  wallMs(): number {
    return Math.floor(this.#time.wallMs() + this.aheadMs);
  }

  spend(ms: number): void {
    this.#busyUntilMs = this.monotonicMs() + ms;
  }

  after(delayMs: number, callback: () => void): Cancel {
    let isCancelled = false;
    const cancel = this.#time.after(this.aheadMs + delayMs + ROUNDING_MS, () => {
      this.#timers.push(() => isCancelled || callback());
      this.#wake();
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  schedule(callback: () => void, stage: TurnStage = STAGE.requests): void {
    this.#turnEnd.add(callback, stage);
    this.#wake();
  }

  /** Runs `callback` as input of the next iteration. */
  enter(callback: () => void): void {
    this.#input.push(callback);
    this.#wake();
  }

  /** No iteration runs from now on, because the process was killed or frozen. */
  stop(): void {
    this.#isStopped = true;
  }

  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#time.after(this.aheadMs, () => this.#iterate());
  }

  #iterate(): void {
    if (this.#isStopped) return;
    const [timers, input] = [this.#timers, this.#input];
    this.#timers = [];
    this.#input = [];
    this.spend(EMPTY_ITERATION_MS);
    for (const callback of timers) callback();
    for (const callback of input) callback();
    this.#turnEnd.run();
    this.#isAwake = false;
    if (this.#input.length > 0 || !this.#turnEnd.isEmpty) this.#wake();
  }
}
