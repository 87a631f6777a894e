/** Many short random schedules. `SEED=123` runs only that one. */
import { expect, test } from "vitest";
import { cases } from "../effort.js";
import { Chaos } from "./chaos.js";

const seeds = cases(300);
const only = process.env.SEED;
const STEPS = 2000;
const REACHED = ["election", "tail cut", "snapshot installed", "read confirmed", "crash"];
const LAZY = "read confirmed in a lazy schedule";
const OVERLAPS = ["overlapping round", "overlapping batch"];
const RARE = ["joint change", "simple change", "leader removes itself", "configuration applied"];

test("Raft's promises hold under loss, disorder, crashes and lost writes", () => {
  const seen = new Map<string, number>();
  const list = only === undefined ? Array.from({ length: seeds }, (_, i) => i + 1) : [Number(only)];
  for (const seed of list) {
    try {
      const chaos = new Chaos(seed);
      chaos.run(STEPS);
      chaos.heal();
      for (const [what, count] of chaos.seen) seen.set(what, (seen.get(what) ?? 0) + count);
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  if (only !== undefined) return;
  // The schedules prove something only if they reach the rare paths.
  for (const what of REACHED) expect(seen.get(what) ?? 0, what).toBeGreaterThan(seeds / 8);
  for (const what of [...RARE, ...OVERLAPS, LAZY])
    expect(seen.get(what) ?? 0, what).toBeGreaterThan(seeds / 100);
}, 300_000);
