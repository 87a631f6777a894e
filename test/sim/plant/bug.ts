/** An injected bug as data: a piece of one built file, and its replacement. */
import type { Plan } from "../defaults.js";
import type { Overrides } from "../script.js";
import type { Change } from "../tool/injection.js";

export interface Bug extends Change {
  readonly name: string;
  /** The number of seeds that usually suffices to find it. `sim:plant` allows more. */
  readonly withinSeeds: number;
  /** What it breaks, and how that shows. */
  readonly why: string;
  /**
   * The violation must match this: for bugs that would otherwise be found for another reason first.
   * A ReferenceError, TypeError or SyntaxError counts only if it is named here, since mostly the
   * injected text itself is wrong then.
   */
  readonly by?: RegExp;
  /** Restricts the draw to seeds in which the bug can show itself, where those are rare. */
  readonly overrides?: Overrides;
  /** The bug must be found by seeds as `npm run sim` runs them, with no draw disabled. */
  readonly inDefaultMix?: true;
}

/** Plays a scenario in each seed, without random faults in between. */
export const scenario = (plan: Plan): Overrides => ({ plan, blind: false, calm: false });
