/** The run of continuous integration: fixed seeds of every kind of run, and some injected bugs. */
import { FIXED_SCENARIOS, PLANS, type Plan } from "../defaults.js";
import { parseDisaster } from "../disaster/plan.js";
import { type FleetPlan, SILENT_FAULTS } from "../fleet/plan.js";
import type { Options } from "./options.js";
import { huntAll, lineOf, poolWith } from "./plant.js";
import { SAMPLE } from "./sample.js";
import { Summary } from "./summary.js";
import type { Task } from "./worker.js";

/** A brief run has fewer seeds, and does not require every fault. See scripts/test/brief.js. */
const IS_BRIEF = process.env.TEST_BRIEF === "1";
/** The seeds from 1 to this number always run. */
const FIRST = IS_BRIEF ? 8 : 16;
/** These seeds run twice, to check that a run is deterministic. */
const TWICE: readonly number[] = [IS_BRIEF ? 1 : 11];
/** Fleets under overload. Their nodes are slow, so that the fleets are small and cheap. */
const FLEETS: readonly Task[] = [
  { ...fleet(1, { fault: "killFollower", load: 0.9, tls: true, writes: "steady" }), twice: true },
  fleet(1, { fault: "freeze", load: 0.8, tls: true, writes: "burst" }),
  fleet(1, { fault: "reset", load: 0.9, tls: true, writes: "burst" }),
  fleet(2, { fault: "killLeader", load: 2, tls: false, writes: "burst" }),
  ...SILENT_FAULTS.flatMap(silent =>
    (IS_BRIEF ? [1] : [1, 2]).map(seed => ({ seed, overrides: { fleet: { silent } } })),
  ),
];
/** Every value of every parameter occurs at least once. */
const DISASTERS: readonly Task[] = [
  "first=restore,second=none,outage=short,quiet=covers,sequences=hold,crashes=none,format=previous",
  "first=restore,second=sameBackup,outage=short,quiet=shortened,sequences=setBack,crashes=leader,format=newest",
  "first=standby,second=force,outage=short,quiet=covers,sequences=jump,crashes=none,format=previous",
  "first=force,second=restore,outage=long,quiet=tooShort,sequences=keep,crashes=none,format=newest",
  "first=restore,quiet=covers,hold=long,format=previous",
  "first=force,quiet=covers,hold=long,format=newest",
  "first=restore,holder=late",
].map((plan, at) => {
  const tenants = at === 1 ? "on" : "off";
  return { seed: at + 1, overrides: { disaster: { ...parseDisaster(plan), tenants } } };
});
/** Few seeds draw the workloads for keys and priorities together with an upgrade. */
const KEYED: readonly Task[] = ["queue-keys", "latest-values"].map(workload => ({
  seed: 1,
  overrides: { workloads: Array(3).fill(workload), upgrade: "finalized" },
}));
/** The number of further seeds that may be tried for each idle plan, and for the idle faults. */
const MAX_FURTHER = 100;
/** The greatest share of histories that the checker may leave undecided. */
const MAX_UNKNOWN = 0.01;

function fleet(seed: number, plan: Omit<FleetPlan, "slowness" | "ttlMs">): Task {
  return { seed, overrides: { fleet: { ...plan, slowness: 4 } } };
}

type Counts = ReadonlyMap<string, number>;

export async function ci({ jobs }: Options): Promise<boolean> {
  const startedMs = Date.now();
  const summary = new Summary();
  const pool = poolWith(SAMPLE, jobs);
  const first = Array.from({ length: FIRST }, (_, at) => at + 1);
  const tasks = [
    ...FLEETS,
    ...DISASTERS,
    ...KEYED,
    ...FIXED_SCENARIOS.map(scenario => ({ seed: 1, overrides: { scenario } })),
    ...first.map(seed => ({ seed, twice: TWICE.includes(seed) })),
  ];
  await pool.run(tasks, (task, verdict) => summary.add(task, verdict));
  // One at a time, because each result determines the next seed.
  if (!IS_BRIEF)
    for (const task of furtherSeeds(summary.counts)) summary.add(task, await pool.runOne(task));
  summary.print();
  const idle = IS_BRIEF ? [] : idleOf(summary.counts);
  for (const what of idle) console.log(`IDLE: ${what}`);
  const hunts = await huntAll(SAMPLE, jobs, hunt => console.log(lineOf(hunt)), pool);
  const found = hunts.filter(hunt => hunt.found !== null).length;
  pool.close();
  const hunted = hunts.reduce((sum, one) => sum + one.events, 0);
  const seconds = Math.round((Date.now() - startedMs) / 1000);
  console.log(
    `${summary.totals}, ${found} of ${hunts.length} injected bugs found, ` +
      `${(summary.events / 1e6).toFixed(1)} + ${(hunted / 1e6).toFixed(1)} million events, ${seconds} s`,
  );
  return found === hunts.length && summary.violations === 0 && idle.length === 0;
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
