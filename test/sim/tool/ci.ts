/** The run of continuous integration: some seeds and fleets, the saved scripts, and every injected bug. */
import { readdirSync, readFileSync } from "node:fs";
import { PLANS, type Plan } from "../defaults.js";
import { type FleetPlan, formatPlan } from "../fleet/plan.js";
import { BUGS } from "../plant/index.js";
import { parseScript } from "../script.js";
import type { Verdict } from "../verdict.js";
import type { Options } from "./options.js";
import {
  controlled,
  huntAll,
  lineOf,
  poolWith,
  reportStaleSeeds,
  withSpareSeeds,
} from "./plant.js";
import { range } from "./seeds.js";
import { Summary } from "./summary.js";
import type { Task } from "./worker.js";

/** The seeds from 1 to this number always run. */
const FIRST = 16;
/** These seeds run twice, to check that a run is deterministic. */
const TWICE: readonly number[] = [11, 13];
/** Fleets under overload. Their nodes are slow, so that the fleets are small and cheap. */
const FLEETS: readonly Task[] = [
  { ...fleet(1, { fault: "killFollower", load: 0.9, tls: true, writes: "steady" }), twice: true },
  fleet(1, { fault: "freeze", load: 0.8, tls: true, writes: "burst" }),
  fleet(1, { fault: "reset", load: 0.9, tls: true, writes: "burst" }),
  fleet(2, { fault: "killLeader", load: 2, tls: false, writes: "burst" }),
];
/** The number of further seeds that may be tried for each idle plan, and for the idle faults. */
const MAX_FURTHER = 100;
/** The greatest share of histories that the checker may leave undecided. */
const MAX_UNKNOWN = 0.01;
/** The scripts of former failures. This path is relative to the compiled file. */
const SCRIPTS = new URL("../../../test/sim/seeds/", import.meta.url);

function fleet(seed: number, plan: Omit<FleetPlan, "slowness">): Task {
  return { seed, overrides: { fleet: { ...plan, slowness: 4 } } };
}

type Counts = ReadonlyMap<string, number>;

export async function ci({ jobs }: Options): Promise<boolean> {
  const startedMs = Date.now();
  const summary = new Summary();
  const quiet = new Set<number>();
  const pool = poolWith(BUGS, jobs);
  const run = async (task: Task): Promise<Verdict> => {
    const verdict = await pool.runOne(task);
    summary.add(verdict);
    if (verdict.violation !== null)
      console.log(`seed ${task.seed}${flagsOf(task)}: ${verdict.violation.what}`);
    return verdict;
  };
  const first = range(1, FIRST);
  const runFirst = async (): Promise<void> => {
    for (const { seed } of first) {
      const { isPlain, violation } = await run({ seed, twice: TWICE.includes(seed) });
      if (isPlain === true && violation === null) quiet.add(seed);
    }
  };
  const scripts = savedScripts();
  const runScripts = async (): Promise<void> => {
    for (const [name, task] of scripts)
      if ((await run(task)).violation !== null) console.log(`the failure of ${name} has returned`);
  };
  await Promise.all(Array.from({ length: jobs }, runFirst));
  await Promise.all(Array.from({ length: jobs }, runScripts));
  const fleets = FLEETS.values();
  const runFleets = async (): Promise<void> => {
    for (const task of fleets) await run(task);
  };
  await Promise.all(Array.from({ length: jobs }, runFleets));
  // One at a time, because each result determines the next seed.
  for (const task of furtherSeeds(summary.counts)) await run(task);
  summary.print();
  const idle = idleOf(summary.counts);
  for (const what of idle) console.log(`IDLE: ${what}`);
  const hunts = await huntAll(
    BUGS.map(withSpareSeeds),
    jobs,
    hunt => console.log(lineOf(hunt)),
    pool,
  );
  const missed = hunts.filter(({ found }) => found === null);
  for (const { bug } of missed) console.log(`NOT FOUND: ${bug.name}`);
  const { isQuiet, events } = await controlled(hunts, pool, quiet);
  pool.close();
  reportStaleSeeds(hunts);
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

/** Returns the flags that replay a task. */
function flagsOf({ overrides: { plan, fleet } = {} }: Task): string {
  if (fleet !== undefined) return ` --fleet ${formatPlan(fleet)}`;
  return plan === undefined ? "" : ` --plan ${plan}`;
}

function* savedScripts(): Generator<readonly [name: string, task: Task]> {
  for (const name of readdirSync(SCRIPTS).filter(file => file.endsWith(".json"))) {
    const { seed, overrides } = parseScript(readFileSync(new URL(name, SCRIPTS), "utf8"));
    yield [name, { seed, overrides }];
  }
}

const idlePlans = (counts: Counts): readonly Plan[] =>
  PLANS.filter(plan => (counts.get(`plan ${plan}`) ?? 0) === 0);

const idleFaults = (counts: Counts): readonly string[] =>
  [...counts.keys()].filter(what => what.startsWith("fault ") && counts.get(what) === 0);

/**
 * Yields seeds until every plan and every kind of fault has struck. The caller adds the result of
 * each seed to `counts` before it takes the next seed. A fixed list of seeds would not do, because
 * most changes to the product's timing change which faults strike in a seed.
 */
export function* furtherSeeds(counts: Counts): Generator<Task> {
  let seed = FIRST;
  for (const plan of PLANS)
    for (let tries = 0; tries < MAX_FURTHER && idlePlans(counts).includes(plan); tries += 1)
      yield { seed: ++seed, overrides: { plan } };
  for (let tries = 0; tries < MAX_FURTHER && idleFaults(counts).length > 0; tries += 1)
    yield { seed: ++seed };
}

/** Faults and plans that never struck, and too many histories without a verdict. */
function idleOf(counts: Counts): readonly string[] {
  const never = [...idleFaults(counts), ...idlePlans(counts).map(plan => `plan ${plan}`)];
  const judged = counts.get("histories judged") ?? 0;
  const unknown = counts.get("histories unknown") ?? 0;
  const idle = never.map(what => `${what} never struck`);
  if (unknown > judged * MAX_UNKNOWN)
    idle.push(`of ${judged} histories the checker gave ${unknown} up`);
  return idle;
}
