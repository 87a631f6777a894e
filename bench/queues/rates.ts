/**
 * `npm run bench -- queue-rates`: pushes, and claims with acknowledgements, beside BullMQ on Redis
 * with `appendfsync always`, in turn in one run. Holdfast syncs each write on two of three nodes,
 * Redis on one.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { documents, inTurn } from "../documents.js";
import { BULLMQ_VERSION, startBullmq } from "../peers/bullmq/queue.js";
import { redisVersion } from "../peers/versions.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { startHoldfastQueue } from "./holdfast-queue.js";
import { type MeasuredQueue, measureRound } from "./measured-queue.js";

export interface Rates extends Measured {
  readonly items: number;
  readonly concurrency: number;
  /** The items per second in each round, by system. */
  readonly rates: Readonly<Record<string, Readonly<Record<"push" | "work", readonly number[]>>>>;
}

const { values: flags } = parseArgs({
  options: {
    items: { type: "string", default: "10000" },
    rounds: { type: "string", default: "5" },
    concurrency: { type: "string", default: "64" },
    "warm-up-rounds": { type: "string", default: "2" },
    /** Pushes JSON documents of this size, instead of one item of 101 bytes. */
    "document-kb": { type: "string" },
    output: { type: "string" },
  },
});
const about = measured(commandOf("queue-rates"), Number(flags.rounds));
const peers = { bullmq: BULLMQ_VERSION, redis: await redisVersion() };
const items = Number(flags.items);
const concurrency = Number(flags.concurrency);
const kb = flags["document-kb"];
const value = kb === undefined ? undefined : inTurn(documents(1_000 * positive("document-kb", kb)));

const directory = mkdtempSync(join(tmpdir(), "holdfast-queues-"));
const queues: MeasuredQueue[] = [];
try {
  queues.push(await startHoldfastQueue(join(directory, "holdfast")));
  queues.push(await startBullmq(join(directory, "redis")));
  const found = new Map(
    queues.map(({ name }) => [name, { push: [] as number[], work: [] as number[] }]),
  );
  for (let round = -Number(flags["warm-up-rounds"]); round < Number(flags.rounds); round++) {
    for (const queue of queues) {
      const { push, work } = await measureRound(queue, items, concurrency, value);
      const rates = found.get(queue.name);
      if (round < 0 || rates === undefined) continue;
      rates.push.push(push);
      rates.work.push(work);
      console.log(`${queue.name}: ${push} pushes a second, ${work} claims with acknowledgement`);
    }
  }
  const rates = Object.fromEntries(found);
  const result: Rates = { ...about, peers, items, concurrency, rates };
  console.log(JSON.stringify(rates), writeResult("queue-rates.json", result, flags.output));
} finally {
  await Promise.all(queues.map(queue => queue.stop()));
  rmSync(directory, { recursive: true, force: true });
}
