/**
 * `npm run bench -- diagnosis`: the CPU time that the diagnosis costs a node with 10,000 locks.
 * Each of three nodes is measured without an observer, and then with a different kind of observer.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect } from "holdfast-client";
import { positive } from "./arguments.js";
import { startHoldfast } from "./load/cluster.js";
import { processorMs, workFolder } from "./processes.js";

const { values: flags } = parseArgs({
  options: { "measure-ms": { type: "string", default: "60000" } },
});
const measureMs = positive("measure-ms", flags["measure-ms"]);
const LOCKS = 10_000;
const BATCH = 500;
/** The number of locks that also have a waiter. */
const AWAITED = 1_000;

/** Performs one round of an observer's requests. */
type Observe = (url: string) => Promise<void>;

async function post(url: string, body: object): Promise<unknown> {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** The reads of the web UI's overview, each with the version of its last result. */
const reads: { operation: string; params: object; version?: string }[] = [
  { operation: "diagnosis.list", params: {} },
  { operation: "diagnosis.history", params: { limit: 20 } },
  { operation: "cluster.status", params: {} },
  { operation: "lock.list", params: { orderBy: "wait", limit: 8 } },
  { operation: "queue.list", params: { limit: 8, workers: true, onlyVisible: true } },
  { operation: "job.list", params: { limit: 8, runs: 12, onlyVisible: true } },
  { operation: "election.list", params: { limit: 8 } },
];

const OBSERVERS: Readonly<Record<string, Observe>> = {
  "The long poll of the web UI's overview": async url => {
    const { results } = (await post(`${url}/v1/live/next`, { reads })) as {
      results: { at: number; version: string }[];
    };
    for (const { at, version } of results) Object.assign(reads[at] ?? {}, { version });
  },
  "`/metrics` every 5 s": async url => {
    await Promise.all([fetch(`${url}/metrics`).then(response => response.text()), sleep(5_000)]);
  },
  "`diagnosis.list` every second": async url => {
    await Promise.all([post(`${url}/v1/diagnosis/list`, {}), sleep(1_000)]);
  },
};

async function percentOf(pid: number, ms: number, round: () => Promise<void>): Promise<string> {
  const [beforeMs, startMs] = [processorMs(pid) ?? 0, performance.now()];
  while (performance.now() - startMs < ms) await round();
  const spentMs = (processorMs(pid) ?? 0) - beforeMs;
  return `${((100 * spentMs) / (performance.now() - startMs)).toFixed(2)}%`;
}

if (processorMs(process.pid) === null) throw new Error("this benchmark needs Linux's /proc");
const cluster = await startHoldfast(workFolder());
const holder = connect(cluster.endpoints, { ttlMs: 60_000, timeoutMs: 60_000 });
const waiter = connect(cluster.endpoints, { ttlMs: 60_000, timeoutMs: 60_000 });
try {
  for (let first = 0; first < LOCKS; first += BATCH) {
    const names = Array.from({ length: BATCH }, (_, at) => `load/${first + at}`);
    await Promise.all(names.map(name => holder.lock(name).acquire()));
  }
  for (let at = 0; at < AWAITED; at++)
    waiter
      .lock(`load/${at}`)
      .acquire()
      .catch(() => {});
  const rows = Object.entries(OBSERVERS).map(async ([title, observe], at) => {
    const [pid = 0, url = ""] = [cluster.pids[at], cluster.endpoints[at]];
    // The first rounds cost more, until V8 has compiled their code.
    await percentOf(pid, measureMs / 2, () => observe(url));
    const alone = await percentOf(pid, measureMs, () => sleep(measureMs));
    return `| ${title} | ${alone} | ${await percentOf(pid, measureMs, () => observe(url))} |`;
  });
  console.log("| Observer | Without it | With it |\n|---|---|---|");
  console.log((await Promise.all(rows)).join("\n"));
} finally {
  await Promise.allSettled([waiter.close(), holder.close()]);
  await cluster.stop();
}
