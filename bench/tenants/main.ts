/** `npm run bench -- tenants`: the fairness and the cost of tenants. README.md has the method. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { BULLMQ_VERSION, startBullmq } from "../peers/bullmq/queue.js";
import { redisVersion } from "../peers/versions.js";
import { workFolder } from "../processes.js";
import { startHoldfastQueue } from "../queues/holdfast-queue.js";
import { type MeasuredQueue, measureRound } from "../queues/measured-queue.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { CASES, type CaseName, type Fairness, measureFairness } from "./fairness.js";
import { fairnessTable, tenantRatesTable, throttledTables } from "./tables.js";
import { measureThrottled, type Throttled } from "./throttled.js";

type System = "tenants" | "labels" | "bullmq";

export interface TenantRates {
  readonly tenants: number;
  readonly items: number;
  readonly concurrency: number;
  /** The items per second in each round. */
  readonly rates: Readonly<Record<System, Readonly<Record<"push" | "work", number[]>>>>;
}

/** A step is absent if `--only` has left it out. */
export interface Tenants extends Measured {
  readonly fairness?: readonly Fairness[];
  readonly throughput?: TenantRates;
  readonly throttled?: Throttled;
}

const STEPS = ["fairness", "throughput", "throttled"];
const CONCURRENCY = 64;
const WARM_UP_ROUNDS = 2;

const { values: flags } = parseArgs({
  options: {
    only: { type: "string", default: STEPS.join(",") },
    tenants: { type: "string", default: "10000" },
    items: { type: "string", default: "20000" },
    rounds: { type: "string", default: "6" },
    output: { type: "string" },
  },
});
const steps = flags.only.split(",");
if (!steps.every(step => STEPS.includes(step)))
  throw new Error(`--only takes a list of ${STEPS.join(", ")}`);
const tenants = positive("tenants", flags.tenants);
const items = positive("items", flags.items);
const rounds = positive("rounds", flags.rounds);
if (items < tenants) throw new Error("--items must be at least --tenants");

/** The systems take turns, and their order is reversed after each round. */
async function measureThroughput(): Promise<TenantRates> {
  const folder = workFolder();
  const none = () => ({ push: [], work: [] });
  const rates: TenantRates["rates"] = { tenants: none(), labels: none(), bullmq: none() };
  const queues: [System, MeasuredQueue][] = [];
  try {
    for (const system of ["tenants", "labels"] as const) {
      const labelling = { values: tenants, hasTenants: system === "tenants" };
      queues.push([system, await startHoldfastQueue(join(folder, system), labelling)]);
    }
    queues.push(["bullmq", await startBullmq(join(folder, "redis"))]);
    for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
      for (const [system, queue] of round % 2 === 0 ? queues : queues.toReversed()) {
        const { push, work } = await measureRound(queue, items, CONCURRENCY);
        if (round < 0) continue;
        rates[system].push.push(push);
        rates[system].work.push(work);
        console.log(`round ${round + 1}, ${system}: ${push} pushes/s, ${work} claims/s`);
      }
    }
  } finally {
    await Promise.all(queues.map(([, queue]) => queue.stop()));
  }
  return { tenants, items, concurrency: CONCURRENCY, rates };
}

let result: Tenants = measured(commandOf("tenants"), rounds);
// Throughput comes first, because the other steps would leave their garbage in the clients' heap.
if (steps.includes("throughput")) {
  const peers = { bullmq: BULLMQ_VERSION, redis: await redisVersion() };
  const throughput = await measureThroughput();
  result = { ...result, peers, throughput };
  console.log(`\n${tenantRatesTable(throughput)}\n`);
}
if (steps.includes("throttled")) {
  const throttled = measureThrottled(tenants, items, 3 * rounds);
  result = { ...result, throttled };
  for (const { tenants, us } of throttled.claims)
    console.log(`µs for a claim with ${tenants} tenants: ${us.join(", ")}`);
  console.log(`\n${throttledTables(throttled).join("\n\n")}\n`);
}
if (steps.includes("fairness")) {
  const fairness: Fairness[] = [];
  for (const name of Object.keys(CASES) as CaseName[]) fairness.push(await measureFairness(name));
  result = { ...result, fairness };
  console.log(`${fairnessTable(fairness)}\n`);
}
console.log(`written to ${writeResult("tenants.json", result, flags.output)}`);
