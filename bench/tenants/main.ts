/** `npm run bench -- tenants`: the fairness and the cost of tenants. README.md has the method. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { BULLMQ_VERSION, startBullmq } from "../peers/bullmq/queue.js";
import { redisVersion } from "../peers/versions.js";
import { workFolder } from "../processes.js";
import { startHoldfastQueue } from "../queues/holdfast-queue.js";
import { measureInTurns, type RatesInTurns } from "../queues/measured-queue.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { CASES, type CaseName, type Fairness, measureFairness } from "./fairness.js";
import { fairnessTable, tenantRatesTable, throttledTables } from "./tables.js";
import { measureThrottled, type Throttled } from "./throttled.js";

export interface TenantRates extends RatesInTurns<"tenants" | "labels" | "bullmq"> {
  readonly tenants: number;
}

/** A step is absent if `--only` has left it out. */
export interface Tenants extends Measured {
  readonly fairness?: readonly Fairness[];
  readonly throughput?: TenantRates;
  readonly throttled?: Throttled;
}

const STEPS = ["fairness", "throughput", "throttled"];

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

async function measureThroughput(): Promise<TenantRates> {
  const folder = workFolder();
  const values = Array.from({ length: tenants }, (_, at) => `tenant-${at}`);
  const start = (name: string, isOn: boolean) =>
    startHoldfastQueue(join(folder, name), { label: "tenant", values, isOn });
  const systems = {
    tenants: () => start("tenants", true),
    labels: () => start("labels", false),
    bullmq: () => startBullmq(join(folder, "redis")),
  };
  return { tenants, ...(await measureInTurns(systems, items, rounds)) };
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
