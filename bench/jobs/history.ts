/**
 * `npm run bench -- job-history` runs frequent jobs on nodes with a small heap, for twice as long
 * as their history needs to reach its budget. bench/README.md describes the method.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { type Client, connect } from "holdfast-client";
import { positive } from "../arguments.js";
import { planHoldfast, untilReady } from "../load/cluster.js";
import { endedEarly, stopProcess, until, workFolder } from "../processes.js";
import { measured, writeResult } from "../result-file.js";
import { hasReachedBudget, missesOf, type Sample } from "./history-judge.js";
import type { HistoryTask, WorkerCounts } from "./history-worker.js";

const { values: flags } = parseArgs({
  options: {
    jobs: { type: "string", default: "10000" },
    "every-s": { type: "string", default: "10" },
    "heap-mib": { type: "string", default: "256" },
    processes: { type: "string", default: "2" },
    "max-minutes": { type: "string", default: "30" },
    output: { type: "string", default: join(tmpdir(), "holdfast-job-history.json") },
  },
});
const jobs = positive("jobs", flags.jobs);
const everyMs = 1_000 * positive("every-s", flags["every-s"]);
const heapMib = positive("heap-mib", flags["heap-mib"]);
const processes = positive("processes", flags.processes);
const maxSeconds = 60 * positive("max-minutes", flags["max-minutes"]);

const WORKER = fileURLToPath(new URL("./history-worker.js", import.meta.url));
const LIVE_HEAP = new URL("./live-heap.js", import.meta.url);
const LOCK_EVERY_MS = 100;
const MIB = 1024 * 1024;

const folder = workFolder();
const locks = { locks: 0, failedLocks: 0 };

/** Acquires and releases a lock with a new name each time, which also leaves an ended lock queue. */
async function keepLocking(hf: Client, signal: AbortSignal): Promise<void> {
  for (let number = 0; !signal.aborted; number++) {
    try {
      await (await hf.lock(`probe/${number}`).acquire()).release();
      locks.locks++;
    } catch (error) {
      if (locks.failedLocks++ === 0 && !signal.aborted) console.log(`a lock failed: ${error}`);
    }
    await pause(LOCK_EVERY_MS);
  }
}

async function countsOf(workers: readonly ChildProcess[]): Promise<WorkerCounts> {
  const replies = workers.map(worker => once(worker, "message"));
  for (const worker of workers) worker.send("report");
  const all = (await Promise.all(replies)).map(([reply]) => reply as WorkerCounts);
  const sum = (name: "ready" | "runs" | "errors"): number =>
    all.reduce((total, one) => total + one[name], 0);
  const lastError = all.find(one => one.errors > 0)?.lastError ?? "";
  return { ready: sum("ready"), runs: sum("runs"), errors: sum("errors"), lastError };
}

async function sizesOf(endpoints: readonly string[], nodes: readonly ChildProcess[]) {
  const pages = await Promise.all(
    endpoints.map(async url => (await fetch(`${url}/metrics`)).text()),
  );
  const heaps = await Promise.all(
    nodes.map(({ pid }) => readFile(join(folder, `${pid}`), "utf8").catch(() => "0")),
  );
  const mostMib = (bytes: readonly (string | undefined)[]): number =>
    Math.round((10 * Math.max(...bytes.map(Number))) / MIB) / 10;
  const metric = (name: string): number =>
    mostMib(pages.map(page => new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, "m").exec(page)?.[1]));
  return {
    historyMib: metric("holdfast_state_run_history_bytes"),
    budgetMib: metric("holdfast_state_max_run_history_bytes"),
    stateMib: metric("holdfast_state_state_bytes"),
    liveHeapMib: mostMib(heaps),
    residentMib: metric("process_resident_memory_bytes"),
  };
}

function print(one: Sample): void {
  console.log(
    `${one.seconds} s: history ${one.historyMib} of ${one.budgetMib} MiB, state ${one.stateMib} MiB, ` +
      `live heap ${one.liveHeapMib} MiB, resident ${one.residentMib} MiB; ` +
      `${one.runs} runs (${one.failedClaims} errors), ${one.locks} locks (${one.failedLocks} failed)`,
  );
}

async function sampleAll(
  endpoints: readonly string[],
  nodes: readonly ChildProcess[],
  workers: readonly ChildProcess[],
): Promise<Sample[]> {
  await until("all workers to wait", async () => {
    const { ready, errors, lastError } = await countsOf(workers);
    if (errors > 0) throw new Error(`a worker failed to start: ${lastError}`);
    return ready >= jobs;
  });
  // Each sample is taken shortly before the next runs are due, when the last runs have finished.
  const beginMs = (Math.floor(Date.now() / everyMs) + 0.9) * everyMs;
  const samples: Sample[] = [];
  let lastError = "";
  for (let endSeconds = maxSeconds; (samples.at(-1)?.seconds ?? 0) < endSeconds; ) {
    const afterMs = (samples.length + 1) * everyMs;
    await pause(Math.max(0, beginMs + afterMs - Date.now()));
    const counts = await countsOf(workers);
    if (counts.lastError !== lastError) console.log(`a worker reported: ${counts.lastError}`);
    lastError = counts.lastError;
    const sample: Sample = {
      seconds: afterMs / 1_000,
      ...(await sizesOf(endpoints, nodes)),
      runs: counts.runs,
      failedClaims: counts.errors,
      ...locks,
    };
    print(sample);
    samples.push(sample);
    if (hasReachedBudget(sample)) endSeconds = Math.min(endSeconds, 2 * sample.seconds);
  }
  return samples;
}

async function main(): Promise<void> {
  const about = measured(["npm run bench -- job-history", ...process.argv.slice(2)].join(" "), 1);
  process.env.LIVE_HEAP_FOLDER = folder;
  const planned = await planHoldfast(folder);
  const endpoints = planned.map(({ url }) => url);
  const options = [`--max-old-space-size=${heapMib}`, `--import=${LIVE_HEAP}`];
  const nodes = planned.map(node => node.start(options));
  await Promise.race([untilReady(endpoints), ...nodes.map(endedEarly)]);
  const workers = Array.from({ length: processes }, (_, from) => {
    const task: HistoryTask = { endpoints, everyMs, from, step: processes, to: jobs };
    return fork(WORKER, [JSON.stringify(task)]);
  });
  const hf = connect(endpoints);
  const stop = new AbortController();
  const locking = keepLocking(hf, stop.signal);
  try {
    const crashes = [...nodes, ...workers].map(endedEarly);
    const samples = await Promise.race([sampleAll(endpoints, nodes, workers), ...crashes]);
    const misses = missesOf(samples, jobs);
    const result = { ...about, jobs, everyMs, heapMib, samples, misses };
    console.log(`written to ${writeResult("job-history.json", result, flags.output)}`);
    if (misses.length > 0) throw new Error(`the target was missed: ${misses.join("; ")}`);
    console.log("locks and claims kept working, and memory stayed flat");
  } finally {
    stop.abort();
    await Promise.all(workers.map(stopProcess));
    await hf.close();
    await locking;
    await Promise.all(nodes.map(stopProcess));
  }
}

await main().catch((error: Error) => {
  console.error(error.message);
  process.exit(1);
});
