/**
 * Decides when the virtual event loop runs, according to these rules:
 *
 * - Events that are due at the current time always run.
 * - `advance` moves the clock forward by a given time.
 * - While a client waits for a response that a healthy cluster would send immediately (see
 *   `isResponseDue`), the clock advances in the smallest possible steps.
 * - After each iteration in which a client ran, the test's promise callbacks run before the next
 *   iteration.
 */
import * as timers from "node:timers";
import type { VirtualEventLoop } from "./virtual-loop.js";

/** Yield to the real event loop after this many iterations in which only nodes ran. */
const MAX_TURNS = 2_000;

// Use the real `setImmediate`, so that fake timers in a test do not stop the cluster. Take it from
// `node:timers`, because Jest may replace the global function before this module is loaded.
const { setImmediate } = timers;

const macrotask = (): Promise<void> =>
  new Promise(resolve => {
    setImmediate(resolve);
  });

/** A pending call to `advance`. All pending calls share the same clock. */
interface Job {
  readonly untilMs: number;
  /** Returns true if the job can finish before `untilMs`. */
  readonly isDone: () => boolean;
  resolve(isDone: boolean): void;
  reject(error: unknown): void;
}

export class LoopDriver {
  readonly #loop: VirtualEventLoop;
  readonly #isResponseDue: () => boolean;
  /** Called when the loop becomes idle, and when it becomes busy again. */
  readonly #onIdle: (isIdle: boolean) => void;
  /** The pending jobs, in the order of their calls. */
  readonly #jobs: Job[] = [];
  #isDriving = false;
  #hasRun = false;
  #stopped: Error | null = null;

  constructor(
    loop: VirtualEventLoop,
    isResponseDue: () => boolean,
    onIdle: (isIdle: boolean) => void = () => {},
  ) {
    this.#loop = loop;
    this.#isResponseDue = isResponseDue;
    this.#onIdle = onIdle;
  }

  /**
   * Records that a client ran, so that the promise callbacks that it triggered can run before the
   * next iteration.
   */
  ran(): void {
    this.#hasRun = true;
  }

  get isAdvancing(): boolean {
    return this.#jobs.length > 0;
  }

  /** Starts the loop if it is idle, because there may be new work. */
  kick(): void {
    if (!this.#isDriving && this.#stopped === null) void this.#drive();
  }

  /**
   * Runs the loop until `ms` has passed or `isDone` returns true. Resolves with the last result of
   * `isDone`.
   */
  advance(ms: number, isDone: () => boolean = () => false): Promise<boolean> {
    if (this.#stopped !== null) return Promise.reject(this.#stopped);
    const untilMs = this.#loop.monotonicMs() + ms;
    return new Promise((resolve, reject) => {
      this.#jobs.push({ untilMs, isDone, resolve, reject });
      this.kick();
    });
  }

  /** Rejects all pending waits with `why`. */
  clear(why: Error): void {
    for (const job of this.#jobs.splice(0)) job.reject(why);
  }

  /** Stops the clock, and rejects all pending and future waits with `why`. */
  stop(why: Error): void {
    this.#stopped = why;
    this.clear(why);
  }

  async #drive(): Promise<void> {
    this.#isDriving = true;
    this.#onIdle(false);
    try {
      do {
        this.#hasRun = false;
        await macrotask();
      } while (this.#stopped === null && this.#step());
      this.#isDriving = false;
      if (this.#stopped === null) this.#onIdle(true);
    } catch (error) {
      this.#isDriving = false;
      const job = this.#jobs.shift();
      this.kick();
      // If no job is waiting, rethrow the error. It becomes an uncaught exception, as it would in a
      // real event loop.
      if (job === undefined) throw error;
      job.reject(error);
    }
  }

  /**
   * Runs the loop until a client has run or a job is done. Returns false if nothing is left to do.
   */
  #step(): boolean {
    const job = this.#nextJob();
    if (job === undefined) return this.#turn(this.#loop.monotonicMs()) || this.#stepToResponse();
    if (this.#turn(job.untilMs)) return true;
    const isDone = job.isDone();
    if (!isDone) this.#loop.advance(job.untilMs - this.#loop.monotonicMs());
    this.#jobs.splice(this.#jobs.indexOf(job), 1);
    job.resolve(isDone);
    return true;
  }

  /**
   * Returns the first job that is done. If no job is done, returns the job with the earliest
   * deadline.
   */
  #nextJob(): Job | undefined {
    let next: Job | undefined;
    for (const job of this.#jobs) {
      if (job.isDone()) return job;
      if (next === undefined || job.untilMs < next.untilMs) next = job;
    }
    return next;
  }

  #turn(untilMs: number): boolean {
    const isDone = (): boolean => this.#jobs.some(job => job.isDone());
    let turns = 0;
    while (!this.#hasRun && turns < MAX_TURNS && !isDone() && this.#loop.turn(untilMs)) turns += 1;
    return turns > 0;
  }

  /** Advances the clock to the next event, and no further. */
  #stepToResponse(): boolean {
    return this.#isResponseDue() && this.#loop.turn(Number.MAX_SAFE_INTEGER);
  }
}
