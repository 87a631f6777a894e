/** Decides when a slice of a large command ends. */
import type { TimeBudget } from "../../../base/time-budget.js";
import type { NodeTime } from "../clock/time.js";
import type { ReplicaLimits } from "../limits.js";

/** The clock is read once in this many steps, so small commands never read it. */
const STEPS_PER_READING = 16;

export class SliceTimer {
  readonly #budget: TimeBudget;
  readonly #limits: ReplicaLimits;
  #mayEndSlice = false;
  #steps = 0;

  constructor(time: NodeTime, limits: ReplicaLimits) {
    this.#budget = time.budget("command");
    this.#limits = limits;
  }

  /** Called before an entry is begun or resumed. */
  begin(mayEndSlice: boolean): void {
    this.#mayEndSlice = mayEndSlice;
    this.#steps = 0;
    this.#budget.renew();
  }

  /** Counts a step, and returns whether the slice is over. */
  step(): boolean {
    if (!this.#mayEndSlice) return false;
    if (++this.#steps >= this.#limits.commandSliceSteps) return true;
    return this.#steps % STEPS_PER_READING === 0 && !this.#budget.take();
  }
}
