/**
 * One simulated process: a clock with a rate and an origin of its own, an event loop that can be
 * paused, and an end. Everything that reaches the process, whether a timer, a byte or a disk
 * completion, goes through `enter`. It does not depend on what runs in it.
 */
import type { Cancel, Clock, EndOfTurn } from "../../src/base/ports.js";
import type { VirtualEventLoop } from "../../src/testing/virtual-loop.js";

/** The greatest difference between the clock rates of two processes, in parts per million. */
export const MAX_DRIFT_PPM = 4_000;

export interface ProcessOptions {
  readonly loop: VirtualEventLoop;
  readonly name: string;
  /** Where its monotonic clock starts, and how much faster than true time it runs. */
  readonly originMs: number;
  readonly driftPpm: number;
  /** How far its wall clock is ahead of the true one. */
  readonly wallAheadMs?: number;
  /** How many times longer than on a usual machine computing takes; 0: it takes no time. */
  readonly slowness?: number;
  /** One event computes for longer than a usual machine may: everything else waits. */
  readonly onLongEvent?: () => void;
  /** Decides whether a time slice ends early. By default, no slice does. */
  readonly endsSlice?: () => boolean;
  /** Called before anything runs in it. */
  readonly onRun: () => void;
}

export const drawDrift = (random: { below(bound: number): number }): number =>
  random.below(2 * MAX_DRIFT_PPM + 1) - MAX_DRIFT_PPM;

/** Computing time is charged in portions of this, so that most events cause no further one. */
const PORTION_MS = 1;
/**
 * In one event. The product stops after 10 ms of one kind of work, once the present piece is done;
 * the most expensive request of the workloads takes 3 ms.
 */
const MAX_EVENT_MS = 40;
/** Smaller times count as none: sums of times are not exact. */
const NO_MS = 1e-6;

/** The process that runs now: there is one thread. */
let running: Process | null = null;

/** Charges the running process for work that takes a usual machine `ms`. */
export const spend = (ms: number): void => running?.spend(ms);

const rateOf = (driftPpm: number): number => 1 + driftPpm / 1_000_000;

export class Process implements Clock, EndOfTurn {
  readonly name: string;
  readonly endsSlice: () => boolean;
  readonly #loop: VirtualEventLoop;
  /** Its monotonic clock at `#sinceMs` of true time; from there it runs at `#rate`. */
  #shownMs: number;
  #sinceMs = 0;
  /** Its monotonic clock at the end of its last event. */
  #lastSeenMs: number;
  #rate: number;
  #wallAheadMs: number;
  readonly #onRun: () => void;
  #alive = true;
  readonly #slowness: number;
  readonly #onLongEvent: () => void;
  /** Computed in the present event, in milliseconds of a usual machine. */
  #eventMs = 0;
  #pauses = 0;
  /** One of the pauses is its own: it waits for its disk, or computes. */
  #waits = false;
  #waitsUntilMs = 0;
  /** Computed and not charged yet. */
  #owedMs = 0;
  #heldTimers: (() => void)[] = [];
  #held: (() => void)[] = [];
  #ends: (() => void)[] = [];
  #endScheduled = false;
  #setBack = false;
  /** Its machine was suspended: some time has passed that its monotonic clock did not count. */
  hasSlept = false;
  /** Its clocks exceeded the permitted drift: its beliefs are not checked. */
  clocksLie = false;

  constructor(options: ProcessOptions) {
    this.#loop = options.loop;
    this.name = options.name;
    this.endsSlice = options.endsSlice ?? (() => false);
    this.#shownMs = options.originMs;
    this.#lastSeenMs = options.originMs;
    this.#rate = rateOf(options.driftPpm);
    this.#wallAheadMs = options.wallAheadMs ?? 0;
    this.#slowness = options.slowness ?? 0;
    this.#onLongEvent = options.onLongEvent ?? (() => {});
    this.#onRun = options.onRun;
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  /** It runs now: alive and not paused. */
  get isRunning(): boolean {
    return this.#alive && this.#pauses === 0;
  }

  /** How long it has computed in this event: its further effects happen later by this. */
  get aheadMs(): number {
    return Math.max(0, this.#waitsUntilMs - this.#loop.monotonicMs());
  }

  /** True time, including the waits of the present event. */
  #atMs(): number {
    return Math.max(this.#loop.monotonicMs(), this.#waitsUntilMs);
  }

  monotonicMs(): number {
    return this.#shownMs + (this.#atMs() - this.#sinceMs) * this.#rate;
  }

  wallMs(): number {
    return this.#loop.wallMs() + this.#atMs() - this.#loop.monotonicMs() + this.#wallAheadMs;
  }

  /** Changes the rate of its clock. Timers that are set may fire late by it. */
  setDrift(driftPpm: number): void {
    this.#shownMs = this.monotonicMs();
    this.#sinceMs = this.#atMs();
    this.#rate = rateOf(driftPpm);
    if (Math.abs(driftPpm) > MAX_DRIFT_PPM) this.clocksLie = true;
  }

  /** Sets its wall clock: by hand, or by a daemon that does not slew. */
  shiftWall(byMs: number): void {
    this.#wallAheadMs += byMs;
    if (byMs < 0) this.#setBack = true;
  }

  after(delayMs: number, callback: () => void): Cancel {
    const dueMs = this.monotonicMs() + delayMs;
    let cancelled = false;
    let cancelTimer: Cancel = () => {};
    const fire = (): void => {
      if (cancelled) return;
      const leftMs = dueMs - this.monotonicMs();
      if (leftMs > NO_MS) arm(leftMs);
      else callback();
    };
    const arm = (leftMs: number): void => {
      cancelTimer = this.#loop.after(leftMs / this.#rate, () =>
        this.#enter(fire, this.#heldTimers),
      );
    };
    arm(delayMs);
    return () => {
      cancelled = true;
      cancelTimer();
    };
  }

  schedule(callback: () => void): void {
    if (!this.#alive) return;
    this.#ends.push(callback);
    if (this.#endScheduled) return;
    this.#endScheduled = true;
    // Everything that is ready at this instant belongs to the same turn.
    this.#loop.defer(() => this.enter(this.#endTurn));
  }

  /** Runs `callback` in the process: now, after its pause, or never if it has ended by then. */
  enter(callback: () => void): void {
    this.#enter(callback, this.#held);
  }

  #enter(callback: () => void, held: (() => void)[]): void {
    if (!this.#alive) return;
    if (this.#pauses > 0) {
      held.push(callback);
      return;
    }
    this.#onRun();
    const before = running;
    if (before !== this) this.#eventMs = 0;
    running = this;
    try {
      callback();
    } finally {
      running = before;
      this.#lastSeenMs = this.monotonicMs();
    }
  }

  /** Its event loop is paused; afterwards its timers run first, then what arrived, in order. */
  pause(): void {
    this.#pauses += 1;
  }

  /** It computes something that takes a usual machine `ms`. */
  spend(ms: number): void {
    if (this.#slowness === 0) return;
    this.#eventMs += ms;
    this.#owedMs += ms * this.#slowness;
    if (this.#owedMs < PORTION_MS) return;
    if (this.#eventMs > MAX_EVENT_MS) this.#onLongEvent();
    const owedMs = this.#owedMs;
    this.#owedMs = 0;
    this.waitFor(owedMs);
  }

  /**
   * Its thread is busy or blocked within this event, and its own clocks advance at once. What it
   * sends or writes in the rest of the event takes effect later by that time (`aheadMs`); nothing
   * comes in until then.
   */
  waitFor(ms: number): void {
    if (ms <= 0) return;
    this.#waitsUntilMs = this.#atMs() + ms;
    if (this.#waits) return;
    this.#waits = true;
    this.pause();
    this.#resumeLater();
  }

  #resumeLater(): void {
    this.#loop.after(this.aheadMs, () => {
      if (this.aheadMs > NO_MS) {
        this.#resumeLater();
        return;
      }
      this.#waits = false;
      this.resume();
    });
  }

  resume(): void {
    if (this.#pauses === 0) return;
    this.#pauses -= 1;
    if (this.#pauses > 0) return;
    const timers = this.#heldTimers;
    const held = this.#held;
    this.#heldTimers = [];
    this.#held = [];
    for (const callback of timers) this.#enter(callback, this.#heldTimers);
    for (const callback of held) this.enter(callback);
  }

  /** As `pause`, but its monotonic clock does not count the time; call at the resume. */
  sleptFor(ms: number): void {
    // Suspensions can overlap, but a monotonic clock never goes backwards.
    this.#shownMs -= Math.min(ms * this.#rate, this.monotonicMs() - this.#lastSeenMs);
    this.hasSlept = true;
    // A suspension that the wall clock hides as well cannot be detected at all.
    if (this.#setBack) this.clocksLie = true;
  }

  end(): void {
    this.#alive = false;
    this.#heldTimers = [];
    this.#held = [];
    this.#ends = [];
  }

  readonly #endTurn = (): void => {
    this.#endScheduled = false;
    const ends = this.#ends;
    this.#ends = [];
    for (const end of ends) end();
  };
}
