/**
 * `npm run bench -- jobs` measures the delay from a run's scheduled time to the start of its
 * function, on three real nodes. bench/README.md describes the method.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Client, connect } from "holdfast-client";
import { positive } from "../arguments.js";
import { startHoldfast } from "../load/cluster.js";
import { endedEarly, until, workFolder } from "../processes.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import type { Start, TimingTask } from "./timing-worker.js";

const { values: flags } = parseArgs({
  options: {
    jobs: { type: "string", default: "100" },
    seconds: { type: "string", default: "15" },
    "warm-up-s": { type: "string", default: "45" },
    "burst-jobs": { type: "string", default: "10000" },
    bursts: { type: "string", default: "3" },
    "burst-every-s": { type: "string", default: "10" },
    processes: { type: "string", default: "2" },
    output: { type: "string" },
  },
});
const jobs = positive("jobs", flags.jobs);
const seconds = positive("seconds", flags.seconds);
const warmUpS = positive("warm-up-s", flags["warm-up-s"]);
const burstJobs = positive("burst-jobs", flags["burst-jobs"]);
const bursts = positive("bursts", flags.bursts);
const burstEveryS = positive("burst-every-s", flags["burst-every-s"]);
const processes = positive("processes", flags.processes);

const WORKER = fileURLToPath(new URL("./timing-worker.js", import.meta.url));
const MAX_WORKERS_PER_CLIENT = 8_600;

interface Phase {
  readonly prefix: string;
  readonly jobs: number;
  readonly everyS: number;
  /** Whether every process works on every job. Otherwise the processes divide the jobs. */
  readonly isShared: boolean;
  readonly warmUpRounds: number;
  readonly rounds: number;
}

async function workerCount(hf: Client, prefix: string): Promise<number> {
  let count = 0;
  for await (const { workers } of hf.jobs({ prefix, runs: 0 })) count += workers.length;
  return count;
}

/** Returns the delays of the runs that started, for each scheduled time that was measured. */
async function measure(
  hf: Client,
  endpoints: readonly string[],
  phase: Phase,
): Promise<number[][]> {
  const { prefix, isShared } = phase;
  const cron = `*/${phase.everyS} * * * * *`;
  const children = Array.from({ length: processes }, (_, at) => {
    const share = isShared ? { from: 0, step: 1 } : { from: at, step: processes };
    const task: TimingTask = { endpoints, prefix, cron, to: phase.jobs, ...share };
    return fork(WORKER, [JSON.stringify(task)]);
  });
  const exits = children.map(child => once(child, "exit"));
  const collect = async (): Promise<number[][]> => {
    const workers = phase.jobs * (isShared ? processes : 1);
    await until("all workers to wait", async () => {
      await pause(500);
      return (await workerCount(hf, prefix)) === workers;
    });
    const everyMs = 1_000 * phase.everyS;
    const firstMs = (Math.ceil(Date.now() / everyMs) + phase.warmUpRounds) * everyMs;
    // A run can start until the next run is due, so the last round gets its whole interval.
    await pause(firstMs + phase.rounds * everyMs - Date.now());
    const replies = children.map(child => once(child, "message"));
    for (const child of children) child.send("report");
    const starts = (await Promise.all(replies)).flatMap(([reply]) => reply as Start[]);
    return Array.from({ length: phase.rounds }, (_, round) =>
      starts.filter(({ slot }) => slot === firstMs + round * everyMs).map(one => one.delayMs),
    );
  };
  try {
    return await Promise.race([collect(), ...children.map(endedEarly)]);
  } finally {
    for (const child of children) if (child.connected) child.disconnect();
    await Promise.all(exits);
  }
}

/** A run that never started counts as infinitely late, which the JSON output shows as null. */
function summary(delays: readonly number[], due: number) {
  const sorted = delays.toSorted((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.ceil(share * due) - 1] ?? Number.POSITIVE_INFINITY;
  return { due, started: sorted.length, p50Ms: at(0.5), p99Ms: at(0.99), lastMs: at(1) };
}

export type Delays = ReturnType<typeof summary>;

export interface Jobs extends Measured {
  readonly processes: number;
  readonly steady: Delays & { readonly jobs: number };
  readonly bursts: readonly Delays[];
}

function print(title: string, one: Delays): void {
  const delays = `p50 ${one.p50Ms} ms, p99 ${one.p99Ms} ms, last ${one.lastMs} ms`;
  console.log(`${title}: ${one.started} of ${one.due} runs started; ${delays}`);
}

async function main(): Promise<void> {
  if (60 % burstEveryS !== 0 || burstEveryS > 30)
    throw new Error("--burst-every-s must divide 60, and can be at most 30");
  if (Math.max(jobs, burstJobs / processes) > MAX_WORKERS_PER_CLIENT)
    throw new Error(`a process can have ${MAX_WORKERS_PER_CLIENT} workers; increase --processes`);
  const about = measured(commandOf("jobs"), bursts);
  const { endpoints, stop } = await startHoldfast(workFolder());
  const hf = connect(endpoints, { timeoutMs: 120_000 });
  try {
    const everySecond = await measure(hf, endpoints, {
      prefix: "steady/",
      jobs,
      everyS: 1,
      isShared: true,
      warmUpRounds: warmUpS,
      rounds: seconds,
    });
    const steady = summary(everySecond.flat(), jobs * seconds);
    print(`${jobs} jobs, every second`, steady);
    for (let number = 0; number < jobs; number++) await hf.schedule(`steady/${number}`).forget();
    const rounds = await measure(hf, endpoints, {
      prefix: "burst/",
      jobs: burstJobs,
      everyS: burstEveryS,
      isShared: false,
      warmUpRounds: 0,
      rounds: bursts,
    });
    const burst = rounds.map(delays => summary(delays, burstJobs));
    for (const one of burst) print(`${burstJobs} jobs in the same second`, one);
    const result: Jobs = { ...about, processes, steady: { jobs, ...steady }, bursts: burst };
    console.log(`written to ${writeResult("jobs.json", result, flags.output)}`);
  } finally {
    await hf.close();
    await stop();
  }
}

await main().catch((error: Error) => {
  console.error(error.message);
  process.exit(1);
});
