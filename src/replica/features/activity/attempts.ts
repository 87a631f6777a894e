/**
 * Counts the attempts of work queues for the metrics. The counts are kept apart from the state,
 * which drops a queue whenever the queue is empty.
 */
import type { Mutable } from "../../../base/mutable.js";
import type { QueueAttempts } from "../../coordinator/index.js";

export const MAX_COUNTED_QUEUES = 200;
/** A full table drops the queues that have been unused for this long. */
const UNUSED_MS = 3_600_000;
const SWEEP_EVERY_MS = 60_000;

type Counts = Mutable<QueueAttempts> & { usedMs: number };

export class Attempts {
  readonly #queues = new Map<string, Counts>();
  #nextSweepMs = 0;

  /** Returns the counts of a queue, or null if the table is full. `nowMs` is the cluster time. */
  of(name: string, nowMs: number): Counts | null {
    let counts = this.#queues.get(name);
    if (counts === undefined) {
      if (!this.#makeRoom(nowMs)) return null;
      counts = { name, done: 0, failed: 0, dead: 0, usedMs: nowMs };
      this.#queues.set(name, counts);
    }
    counts.usedMs = nowMs;
    return counts;
  }

  all(): readonly QueueAttempts[] {
    return [...this.#queues.values()];
  }

  #makeRoom(nowMs: number): boolean {
    if (this.#queues.size >= MAX_COUNTED_QUEUES && nowMs >= this.#nextSweepMs) {
      this.#nextSweepMs = nowMs + SWEEP_EVERY_MS;
      for (const [name, { usedMs }] of this.#queues)
        if (nowMs - usedMs >= UNUSED_MS) this.#queues.delete(name);
    }
    return this.#queues.size < MAX_COUNTED_QUEUES;
  }
}
