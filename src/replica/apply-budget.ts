/**
 * Limits the time spent applying committed entries in one event-loop iteration, because no
 * heartbeat, client or keep-alive is served during that time.
 */
import { ENTRY_WORK } from "../state/index.js";
import type { NodeTime } from "./time.js";

export class ApplyBudget {
  readonly #time: NodeTime;
  readonly #limitMs: number;
  /** The work done by the entries applied in this iteration. See `src/state/work.ts`. */
  #work = 0;
  /**
   * The time at which the first entry of this iteration was applied, or null if no entry has been
   * applied yet.
   */
  #sinceMs: number | null = null;

  constructor(time: NodeTime, limitMs: number) {
    this.#time = time;
    this.#limitMs = limitMs;
  }

  /** Called before an entry is applied. */
  begin(): void {
    this.#sinceMs ??= this.#time.nowMs();
  }

  spend(work: number): void {
    this.#work += work;
  }

  get isSpent(): boolean {
    if (this.#work >= ENTRY_WORK) return true;
    return this.#sinceMs !== null && this.#time.nowMs() - this.#sinceMs >= this.#limitMs;
  }

  /** Resets the budget at the end of an event-loop iteration. */
  renew(): void {
    this.#work = 0;
    this.#sinceMs = null;
  }
}
