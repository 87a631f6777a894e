/** `npm run bench -- keys-priorities`: dedupe keys and priorities. README.md has the method. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { BULLMQ_VERSION, startBullmq } from "../peers/bullmq/queue.js";
import { redisVersion } from "../peers/versions.js";
import { workFolder } from "../processes.js";
import { startHoldfastQueue } from "../queues/holdfast-queue.js";
import { measureInTurns, type RatesInTurns } from "../queues/measured-queue.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { type KeyCosts, type MemorySample, measureKeyCosts, measureMemory } from "./keys.js";
import { keyCostsTable, memoryTable, priorityRatesTable, urgentTable } from "./tables.js";
import { measureUrgent, type UrgentWaits } from "./urgent.js";

export type PriorityRates = RatesInTurns<"holdfast" | "bullmq">;

export interface KeysAndPriorities extends Measured {
  readonly throughput: PriorityRates;
  readonly memory: readonly MemorySample[];
  readonly keyCosts: readonly [KeyCosts, KeyCosts];
  readonly urgent: readonly UrgentWaits[];
}

const { values: flags } = parseArgs({
  options: {
    items: { type: "string", default: "20000" },
    keys: { type: "string", default: "100000" },
    replacements: { type: "string", default: "1000000" },
    rounds: { type: "string", default: "6" },
    output: { type: "string" },
  },
});
const items = positive("items", flags.items);
const keys = positive("keys", flags.keys);
const replacements = positive("replacements", flags.replacements);
const rounds = positive("rounds", flags.rounds);

const about = measured(commandOf("keys-priorities"), rounds);
const peers = { bullmq: BULLMQ_VERSION, redis: await redisVersion() };
const folder = workFolder();

// Throughput comes first, because the other steps would leave their garbage in the clients' heap.
const labelling = { label: "priority", values: ["high", "normal", "low"], isOn: true } as const;
const systems = {
  holdfast: () => startHoldfastQueue(join(folder, "holdfast"), labelling),
  bullmq: () => startBullmq(join(folder, "redis"), labelling.values.length),
};
const throughput = await measureInTurns(systems, items, rounds);
console.log(`\n${priorityRatesTable(throughput)}\n`);

const memory = measureMemory(replacements);
console.log(`${memoryTable(memory)}\n`);

const keyCosts = measureKeyCosts(keys, rounds);
console.log(`${keyCostsTable(keyCosts)}\n`);

const urgent = [await measureUrgent(false), await measureUrgent(true)];
console.log(`${urgentTable(urgent)}\n`);

const result: KeysAndPriorities = { ...about, peers, throughput, memory, keyCosts, urgent };
console.log(`written to ${writeResult("keys-priorities.json", result, flags.output)}`);
