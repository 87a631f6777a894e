/** The run of continuous integration: seeds, some of them twice, and every injected bug. */
import { PLANS } from "../defaults.js";
import { BUGS } from "../plant/index.js";
import type { Options } from "./options.js";
import { controlled, huntAll, lineOf, poolWith } from "./plant.js";
import { range } from "./seeds.js";
import { Summary } from "./summary.js";

const FIRST = 36;
/** They draw plans of the adversary that none of the first ones draws. */
const FURTHER: readonly number[] = [39, 62, 98, 122];
/** They run twice: short ones. */
const TWICE: readonly number[] = [11, 12, 13, 14];

export async function ci({ jobs }: Options): Promise<boolean> {
  const startedMs = Date.now();
  const summary = new Summary();
  const quiet = new Set<number>();
  const pool = poolWith(BUGS, jobs);
  const told = (verdict: Parameters<Summary["add"]>[0]): boolean => {
    summary.add(verdict);
    const { seed, violation, isPlain } = verdict;
    if (isPlain === true && violation === null) quiet.add(seed);
    if (violation !== null) console.log(`seed ${seed}: ${violation.what}`);
    return true;
  };
  const seeds = [...range(1, FIRST), ...FURTHER.map(seed => ({ seed }))];
  const tasks = seeds.map(task => ({ ...task, twice: TWICE.includes(task.seed) }));
  await pool.run(tasks, told);
  summary.print();
  const idle = idleOf(summary.counts);
  for (const what of idle) console.log(`IDLE: ${what}`);
  const hunts = await huntAll(BUGS, jobs, hunt => console.log(lineOf(hunt)), pool);
  const missed = hunts.filter(({ found }) => found === null);
  for (const { bug } of missed) console.log(`NOT FOUND: ${bug.name}`);
  const { isQuiet, events } = await controlled(hunts, pool, quiet);
  pool.close();
  summary.printBroken();
  const hunted = hunts.reduce((sum, one) => sum + one.events, events);
  const seconds = Math.round((Date.now() - startedMs) / 1000);
  console.log(
    `${summary.seeds} seeds, ${hunts.length - missed.length} of ${hunts.length} planted bugs found, ` +
      `${(summary.events / 1e6).toFixed(1)} + ${(hunted / 1e6).toFixed(1)} million events, ${seconds} s`,
  );
  const flaws = [summary.violations, summary.neverHit.length, missed.length, idle.length];
  return isQuiet && flaws.every(count => count === 0);
}

/** The greatest share of histories that the checker may leave undecided. */
const MAX_UNKNOWN = 0.01;

/** Faults and plans that never struck, and too many histories without a verdict. */
function idleOf(counts: ReadonlyMap<string, number>): readonly string[] {
  const faults = [...counts.keys()].filter(what => what.startsWith("fault "));
  const never = [...faults, ...PLANS.map(plan => `plan ${plan}`)].filter(
    what => (counts.get(what) ?? 0) === 0,
  );
  const judged = counts.get("histories judged") ?? 0;
  const unknown = counts.get("histories unknown") ?? 0;
  const idle = never.map(what => `${what} never struck`);
  if (unknown > judged * MAX_UNKNOWN)
    idle.push(`of ${judged} histories the checker gave ${unknown} up`);
  return idle;
}
