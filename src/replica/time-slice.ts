/** A time limit for a loop whose steps cost more or less depending on their input. */
import type { Clock } from "../base/ports.js";

/**
 * A virtual clock does not advance during a loop, so a slice never ends in the simulator, which
 * therefore stays deterministic.
 */
export class TimeSlice {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #endMs: number;
  #owedSteps: number;

  /**
   * The first `minSteps` steps are always allowed, so that the loop makes progress even if the
   * process is descheduled for the whole slice.
   */
  constructor(clock: Pick<Clock, "monotonicMs">, durationMs: number, minSteps = 1) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + durationMs;
    this.#owedSteps = minSteps;
  }

  get isOver(): boolean {
    return this.#owedSteps <= 0 && this.#clock.monotonicMs() >= this.#endMs;
  }

  /** Counts a step, and returns whether the step may begin. */
  take(): boolean {
    if (this.isOver) return false;
    this.#owedSteps--;
    return true;
  }
}
