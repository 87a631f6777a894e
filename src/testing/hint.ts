/**
 * Emits a Node warning if a test waits for something that cannot happen until the virtual clock
 * advances. The test would otherwise time out without an explanation. The warning is emitted at
 * most once per cluster.
 */

// Capture the real timers before a test can replace them with fake timers.
const { setTimeout, clearTimeout } = globalThis;

const STANDS_FOR_MS = 2_000;

export class Hint {
  readonly #afterMs: number;
  #timer: NodeJS.Timeout | null = null;
  #wasGiven = false;

  /** `afterMs` is measured in real time. */
  constructor(afterMs: number = STANDS_FOR_MS) {
    this.#afterMs = afterMs;
  }

  /** Starts the timer. Called when the cluster is idle and a client is waiting. */
  arm(nowMs: number): void {
    if (this.#wasGiven) return;
    this.disarm();
    this.#timer = setTimeout(() => {
      this.#wasGiven = true;
      const message =
        `a test client is waiting, but the virtual clock is stopped at ${nowMs} ms; only advance() ` +
        "and until() move it. To wait for a lock, write `await cluster.until(promise)`.";
      process.emitWarning(message, { code: "HOLDFAST_CLOCK_STANDS" });
    }, this.#afterMs);
    // The timer must not keep the process running.
    this.#timer.unref();
  }

  disarm(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
