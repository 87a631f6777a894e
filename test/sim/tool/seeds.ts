/** Runs many seeds on several workers, and prints a summary. */
import { randomInt } from "node:crypto";
import type { Overrides } from "../script.js";
import { drawOf, type Options } from "./options.js";
import { Pool } from "./pool.js";
import { isShrinkable, shrinkTo } from "./shrink.js";
import { Summary } from "./summary.js";
import type { Task } from "./worker.js";

/** A campaign without restrictions adds one disaster for this many seeds. */
const SEEDS_PER_DISASTER = 5;
const DEFAULT_SEEDS = 100;
const DEFAULT_MINUTES = 10;
const NO_LIMIT = Number.POSITIVE_INFINITY;

export async function seeds(options: Options): Promise<boolean> {
  const { jobs, out, twice, safetyOnly } = options;
  const isFresh = options.command === "fresh";
  const from = options.from ?? (isFresh ? randomInt(1_000_000, 1_000_000_000) : 1);
  const minutes = options.minutes ?? (isFresh && options.seeds === null ? DEFAULT_MINUTES : null);
  const many = options.seeds ?? (minutes === null ? DEFAULT_SEEDS : NO_LIMIT);
  const endMs = Date.now() + 60_000 * (minutes ?? NO_LIMIT);
  const goesOn = (seed: number): boolean => seed < from + many && Date.now() < endMs;
  const summary = new Summary();
  const pool = new Pool({ jobs });
  console.log(`the first seed is ${from}`);
  await pool.run(campaign(from, goesOn, drawOf(options), twice), (task, verdict) =>
    summary.add(task, verdict),
  );
  pool.close();
  // Fleets and fixed scenarios reach few of the rare paths.
  if (options.fleet === null && options.scenario === null) summary.print();
  for (const [kind, { seed, overrides = {} }] of summary.broken)
    if (out !== null && isShrinkable(overrides))
      await shrinkTo(out, { seed, overrides, shows: "" }, kind, jobs);
  console.log(summary.totals);
  return (safetyOnly ? summary.safetyViolations : summary.violations) === 0;
}

function* campaign(
  from: number,
  goesOn: (seed: number) => boolean,
  overrides: Overrides,
  twice: boolean,
): Generator<Task> {
  const isUnrestricted = Object.keys(overrides).length === 0;
  for (let seed = from; goesOn(seed); seed += 1) {
    yield { seed, overrides, twice };
    if (isUnrestricted && seed % SEEDS_PER_DISASTER === 0)
      yield { seed, overrides: { disaster: {} }, twice };
  }
}
