/** Mistakes around an entry that a large command has paused. */
import type { Bug } from "./bug.js";

export const PAUSES: readonly Bug[] = [
  {
    name: "pause: a read barrier passes the gate",
    file: "dist/replica/kernel/gate/gated-ports.js",
    find: "log.barrier(gate.guard(done))",
    replace: "log.barrier(done)",
    withinSeeds: 10,
    why: "a read sees some keys of a delete, but not all",
    by: /half-applied/,
  },
  {
    name: "pause: a command that can pause grants nothing",
    file: "dist/state/machine.js",
    find: "yield* settleInSteps(state, before);",
    replace: "",
    withinSeeds: 10,
    why: "the waiters behind an expired holder wait for the next command",
  },
];
