/**
 * `npm run bench -- catch-up`: three real nodes sustain large writes at full load. The load is then
 * reduced, and a follower is stopped and has to catch up. Exits with 1 if a lock is lost, a member
 * stays behind, or the follower needs more than one snapshot.
 */
import type { ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { leaderAmong, type PlannedNode, planHoldfast, untilReady } from "../load/cluster.js";
import { answers, stopProcess, workFolder } from "../processes.js";
import { commandOf, measured, writeResult } from "../result-file.js";
import { type Sample, sample } from "./sample.js";
import { Writers } from "./writers.js";

const { values: flags } = parseArgs({
  options: {
    "state-mb": { type: "string", default: "300" },
    "value-bytes": { type: "string", default: "20000" },
    /** The duration of the full load. */
    seconds: { type: "string", default: "30" },
    /** The rate while the follower catches up, as a percentage of the rate at full load. */
    percent: { type: "string", default: "50" },
    /** The outages, separated by commas. Each is a number of seconds, or `long`. */
    outages: { type: "string", default: "15,long" },
    /** How many seconds the follower has to catch up. */
    patience: { type: "string", default: "300" },
    /** The file `dist/cjs/node.cjs` of another build. */
    program: { type: "string" },
    output: { type: "string" },
  },
});

const PRINT_EVERY = 5;

const about = measured(commandOf("catch-up"), 1);
const directory = workFolder();
const nodes = await planHoldfast(directory, "http", ["--log-level=info"], flags.program);
const start = (node: PlannedNode): ChildProcess => node.start(["--max-old-space-size=3200"]);
const running = nodes.map(start);
const endpoints = nodes.map(({ url }) => url);
await untilReady(endpoints);
const writers = new Writers(endpoints);

const sampleAll = (): Promise<Sample[]> =>
  Promise.all(nodes.map(({ url, name }) => sample(url, join(directory, name))));
const highest = (samples: readonly Sample[], field: keyof Sample): number =>
  Math.max(0, ...samples.map(one => one[field] || 0));
const areReady = async (): Promise<boolean> =>
  (await Promise.all(endpoints.map(url => answers(`${url}/readyz`)))).every(Boolean);

interface Phase {
  readonly name: string;
  readonly seconds: number;
  readonly mbPerSecond: number;
  readonly elections: number;
  /** The most snapshots that one node has installed. */
  readonly snapshots: number;
  readonly memoryMb: number;
  readonly diskMb: number;
  readonly isDone: boolean;
}

/** Samples the nodes every second, for `limit` seconds or until `until` holds. */
async function phase(name: string, limit: number, until?: () => Promise<boolean>): Promise<Phase> {
  const [beganMs, beganMb, first] = [performance.now(), writers.writtenMb, await sampleAll()];
  const seconds = (): number => (performance.now() - beganMs) / 1_000;
  const rate = (): number => Number(((writers.writtenMb - beganMb) / seconds()).toFixed(1));
  const all: Sample[] = [];
  let isDone = false;
  for (let step = 1; !isDone && seconds() < limit; step += 1) {
    await delay(1_000);
    isDone = (await until?.()) ?? false;
    const now = await sampleAll();
    for (const [n, one] of now.entries())
      all.push({ ...one, installed: one.installed - (first[n]?.installed || 0) });
    const positions = now.map(one => `${one.applied} (snapshot ${one.snapshot})`).join(", ");
    if (step % PRINT_EVERY === 0)
      console.log(`${name}, ${seconds().toFixed()} s: ${rate()} MB/s, applied ${positions}`);
  }
  return {
    name,
    seconds: Math.round(seconds()),
    mbPerSecond: rate(),
    elections: highest(all, "term") - highest(first, "term"),
    snapshots: highest(all, "installed"),
    memoryMb: highest(all, "memoryMb"),
    diskMb: highest(all, "diskMb"),
    isDone: isDone || until === undefined,
  };
}

/** Returns a condition that holds once two snapshots have replaced the node's current log. */
async function hasCompacted(node: number): Promise<() => Promise<boolean>> {
  const { applied } = (await sampleAll())[node] as Sample;
  const later = new Set<number>();
  return async () => {
    const { snapshot } = (await sampleAll())[node] as Sample;
    if (snapshot > applied) later.add(snapshot);
    return later.size >= 2;
  };
}

const patience = positive("patience", flags.patience);
await writers.fill(positive("state-mb", flags["state-mb"]));
await writers.holdLocks();
writers.start(positive("value-bytes", flags["value-bytes"]));
const full = await phase("full load", positive("seconds", flags.seconds));
const phases = [full, await phase("ready at full load", patience, areReady)];

const reduced = (full.mbPerSecond * positive("percent", flags.percent)) / 100;
for (const outage of flags.outages.split(",").filter(Boolean)) {
  const leader = await leaderAmong(nodes);
  const follower = (leader + 1) % nodes.length;
  writers.limitTo(outage === "long" ? Number.POSITIVE_INFINITY : reduced);
  await stopProcess(running[follower] as ChildProcess);
  if (outage === "long") phases.push(await phase("long outage", 3_600, await hasCompacted(leader)));
  else phases.push(await phase("outage", positive("outages", outage)));

  writers.limitTo(reduced);
  running[follower] = start(nodes[follower] as PlannedNode);
  phases.push(await phase("catching up", patience, areReady));
}

const { lostLocks, failed: failedWrites } = writers;
await writers.stop();
for (const { name } of nodes)
  for (const line of readFileSync(join(directory, `${name}.log`), "utf8").split("\n"))
    if (/snapshot|leader|warn|error/i.test(line)) console.log(`${name}: ${line}`);
console.table(phases);
console.log(`${lostLocks} lost locks, ${failedWrites} failed writes`);
const result = { ...about, phases, lostLocks, failedWrites };
console.log(`written to ${writeResult("catch-up.json", result, flags.output)}`);
const isGood = ({ name, isDone, snapshots }: Phase): boolean =>
  isDone && (name !== "catching up" || snapshots <= 1);
process.exit(lostLocks === 0 && phases.every(isGood) ? 0 : 1);
