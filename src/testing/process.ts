/**
 * A simulated process for a node or a client. Every timer, frame and disk completion reaches the
 * process through `enter`, so that the process can be paused, resumed or killed. The process uses
 * the virtual event loop's clock.
 */
import { type Cancel, type Clock, type EndOfTurn, STAGE, type TurnStage } from "../base/ports.js";
import { TurnEnd } from "../base/turn-end.js";
import type { VirtualEventLoop } from "./virtual-loop.js";

export class Process implements Clock, EndOfTurn {
  readonly #loop: VirtualEventLoop;
  readonly #onRun: () => void;
  #alive = true;
  #paused = false;
  #held: (() => void)[] = [];
  readonly #turnEnd = new TurnEnd();
  #isEnding = false;

  /** `onRun` is called before each callback that runs in the process. */
  constructor(loop: VirtualEventLoop, onRun: () => void = () => {}) {
    this.#loop = loop;
    this.#onRun = onRun;
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  monotonicMs(): number {
    return this.#loop.monotonicMs();
  }

  wallMs(): number {
    return this.#loop.wallMs();
  }

  after(delayMs: number, callback: () => void): Cancel {
    let cancelled = false;
    // A timer that fires during a pause has its callback queued, and can still be cancelled before
    // that callback runs.
    const fire = (): void => {
      if (!cancelled) callback();
    };
    const cancelTimer = this.#loop.after(delayMs, () => this.enter(fire));
    return () => {
      cancelled = true;
      cancelTimer();
    };
  }

  schedule(callback: () => void, stage: TurnStage = STAGE.requests): void {
    if (!this.#alive) return;
    this.#turnEnd.add(callback, stage);
    this.#endSoon();
  }

  /**
   * Runs `callback` now or, if the process is paused, after it is resumed. A killed process never
   * runs the callback.
   */
  enter(callback: () => void): void {
    if (!this.#alive) return;
    if (this.#paused) {
      this.#held.push(callback);
      return;
    }
    this.#onRun();
    callback();
  }

  /** Pauses the process, like SIGSTOP. Its clocks keep running, but no callbacks run. */
  pause(): void {
    this.#paused = true;
  }

  /**
   * Resumes the process, like SIGCONT. The callbacks that arrived during the pause run in order,
   * each in its own event-loop iteration.
   */
  resume(): void {
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    for (const callback of held) this.#loop.defer(() => this.enter(callback));
  }

  end(): void {
    this.#alive = false;
    this.#held = [];
    this.#turnEnd.clear();
  }

  /**
   * Schedules the end of the current iteration. All callbacks that are already due count as part of
   * this iteration.
   */
  #endSoon(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#loop.defer(() => this.enter(this.#endTurn));
  }

  readonly #endTurn = (): void => {
    try {
      this.#turnEnd.run();
    } finally {
      this.#isEnding = false;
      if (!this.#turnEnd.isEmpty) this.#endSoon();
    }
  };
}
