/** Runs many seeds on several workers, and prints a summary. */
import type { Overrides } from "../script.js";
import { drawOf, flagsOf, type Options } from "./options.js";
import { Pool } from "./pool.js";
import { shrinkTo } from "./shrink.js";
import { IN_DISASTER, Summary } from "./summary.js";
import type { Task } from "./worker.js";

/** A campaign without restrictions adds one disaster for this many seeds. */
const SEEDS_PER_DISASTER = 5;

export async function seeds(options: Options): Promise<boolean> {
  const { from, jobs, out, twice } = options;
  const overrides = drawOf(options);
  const summary = new Summary();
  const pool = new Pool({ jobs });
  const run = (many: number, overrides: Overrides) =>
    pool.run(range(from, many, { overrides, twice }), verdict => {
      const { seed, violation } = verdict;
      summary.add(verdict, overrides.disaster !== undefined);
      if (violation !== null) console.log(`seed ${seed}${flagsOf(overrides)}: ${violation.what}`);
      return true;
    });
  const many = options.seeds ?? 100;
  await run(many, overrides);
  const isUnrestricted = Object.keys(overrides).length === 0;
  if (isUnrestricted) await run(Math.floor(many / SEEDS_PER_DISASTER), { disaster: {} });
  pool.close();
  if (options.fleet !== null) {
    // Fleet runs reach none of the rare paths, and their seeds cannot be shrunk.
    console.log(`${summary.seeds} fleets, ${summary.violations} violations`);
    return summary.violations === 0;
  }
  summary.print();
  if (out !== null)
    for (const [kind, [seed = from]] of summary.broken)
      if (!kind.startsWith(IN_DISASTER))
        await shrinkTo(out, { seed, overrides, shows: "" }, kind, jobs);
  return summary.violations === 0 && summary.neverHit.length === 0;
}

export function* range(from: number, many: number, how: Omit<Task, "seed"> = {}): Generator<Task> {
  for (let seed = from; seed < from + many; seed += 1) yield { ...how, seed };
}
