/**
 * Records the last hour of locks and work queues for the plots of the web UI. The record is in this
 * node's memory only. Events carry the wall time of their log entry, so replayed entries are
 * counted in the minute in which they originally happened.
 */
import type { ItemOutcome, RequestEnd, StateMachine } from "../../../state/index.js";
import { Attempts } from "./attempts.js";
import { FailedTries } from "./failed-tries.js";
import { FailureSeries } from "./failure-series.js";
import { Minutes } from "./minutes.js";

/** The part of the replica's core that this module uses. */
interface ActivityCore {
  readonly machine: StateMachine;
}

export class Activity {
  readonly #core: ActivityCore;
  readonly locks = new Minutes();
  readonly queues = new Minutes();
  readonly attempts = new Attempts();
  readonly failures = new FailureSeries();
  readonly tries = new FailedTries();

  constructor(core: ActivityCore) {
    this.#core = core;
  }

  waitersChanged(name: string, before: number, after: number): void {
    this.locks.move(name, this.#core.machine.wallTimeMs, before, after);
  }

  grantEnded(end: RequestEnd): void {
    const { name, heldMs } = end;
    const { state, wallTimeMs } = this.#core.machine;
    this.failures.grantEnded(state, end);
    const waiters = state.lockQueues.get(name)?.reportedWaiters ?? 0;
    const bucket = this.locks.move(name, wallTimeMs, waiters, waiters);
    if (bucket === null) return;
    bucket.done++;
    bucket.totalMs += heldMs;
    if (heldMs > bucket.longestMs) bucket.longestMs = heldMs;
  }

  backlogChanged(queue: string, before: number, after: number, outcome: ItemOutcome): void {
    const bucket = this.queues.move(queue, this.#core.machine.wallTimeMs, before, after);
    if (bucket !== null && outcome !== null) bucket[outcome === "done" ? "done" : "failed"]++;
  }

  /** Called after a snapshot was installed. The snapshot hides the events that led to it. */
  restored(): void {
    const { wallTimeMs } = this.#core.machine;
    this.failures.restored();
    this.locks.restart(wallTimeMs);
    this.queues.restart(wallTimeMs);
  }
}
