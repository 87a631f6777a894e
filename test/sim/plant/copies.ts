/** Bugs in the handling of a waiting request that was resent and exists on a dead connection too. */
import type { Bug } from "./bug.js";

const HALF_OPEN = {
  faults: ["halfOpen"],
  plan: "none",
  calm: false,
  operator: false,
  workMs: 12_000,
} as const;

export const COPIES: readonly Bug[] = [
  {
    name: "a dead copy of a resent claim takes the run",
    file: "dist/replica/applier.js",
    find: "this.#core.runWaits.executed(claim);",
    replace: ";",
    withinSeeds: 30,
    why: "the run stays claimed by a worker that never received it, and later runs are skipped",
    by: /never received/,
    overrides: { ...HALF_OPEN, workloads: ["job", "job"] },
  },
  {
    name: "a dead copy of a resent claim takes the item",
    file: "dist/replica/applier.js",
    find: "this.#core.itemWaits.executed(claim);",
    replace: ";",
    withinSeeds: 15,
    why: "the item stays claimed by a worker that never received it",
    by: /never received/,
    overrides: { ...HALF_OPEN, workloads: ["idle", "idle"] },
  },
];
