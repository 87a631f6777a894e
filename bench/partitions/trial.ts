/** `npm run bench -- partitions`: how soon a set is balanced and recovers; see ../README.md. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect } from "holdfast-client";
import { positive } from "../arguments.js";
import { startHoldfast } from "../load/cluster.js";
import { until, workFolder } from "../processes.js";
import { commandOf, measured, writeResult } from "../result-file.js";
import type { Change, HostTask } from "./host.js";

const { values: flags } = parseArgs({
  options: {
    count: { type: "string", default: "1024" },
    workers: { type: "string", default: "100" },
    "settle-ms": { type: "string", default: "5000" },
    "ttl-ms": { type: "string", default: "10000" },
    "measure-ms": { type: "string", default: "30000" },
    output: { type: "string" },
  },
});
const count = positive("count", flags.count);
const workers = positive("workers", flags.workers);
const settleMs = positive("settle-ms", flags["settle-ms"]);
const ttlMs = positive("ttl-ms", flags["ttl-ms"]);
const measureMs = positive("measure-ms", flags["measure-ms"]);
if (workers < 2) throw new Error("--workers must be at least 2, because one worker is killed");

const WORKERS_A_PROCESS = 250;

/** The latest change of each partition. Tokens order the reports of different processes. */
const latest = new Map<number, Change>();
let starts = 0;

function record(change: Change): void {
  if (change.isRunning) starts++;
  if (change.token >= (latest.get(change.index)?.token ?? 0)) latest.set(change.index, change);
}

async function startHost(task: HostTask): Promise<ChildProcess> {
  const host = fork(new URL("host.js", import.meta.url), [JSON.stringify(task)]);
  host.once("exit", code => {
    if (!host.killed) throw new Error(`a worker process exited with ${code}`);
  });
  await once(host, "message");
  return host.on("message", record);
}

/** Waits until these workers run all partitions in even shares, and returns the last start time. */
async function balancedAmong(members: readonly number[]): Promise<number> {
  await until(
    `${members.length} even shares`,
    async () => {
      const shares = new Map(members.map(worker => [worker, 0]));
      for (const { worker, isRunning } of latest.values()) {
        const share = shares.get(worker);
        if (share === undefined || !isRunning) return false;
        shares.set(worker, share + 1);
      }
      return (
        latest.size === count && Math.max(...shares.values()) - Math.min(...shares.values()) <= 1
      );
    },
    120 + (settleMs + ttlMs) / 1_000,
  );
  return Math.max(...[...latest.values()].map(({ atMs }) => atMs));
}

const about = measured(commandOf("partitions"), 1);
const cluster = await startHoldfast(workFolder());
const client = connect(cluster.endpoints, { timeoutMs: 120_000 });
const task = { endpoints: cluster.endpoints, count, settleMs, ttlMs };
const others = Array.from({ length: workers - 1 }, (_, at) => at + 1);
const first = await startHost({ ...task, workers: [0] });
const hosts: ChildProcess[] = [];
for (let at = 0; at < others.length; at += WORKERS_A_PROCESS)
  hosts.push(await startHost({ ...task, workers: others.slice(at, at + WORKERS_A_PROCESS) }));

const beginMs = Date.now();
first.send("work");
const aloneMs = (await balancedAmong([0])) - beginMs;
console.log(`The first worker ran all ${count} partitions after ${aloneMs} ms.`);

starts = 0;
// The last join follows the start of the last read that misses it, so the figure is an upper bound.
let joinedMs = Date.now();
for (const host of hosts) host.send("work");
await until("all workers to join", async () => {
  const readMs = Date.now();
  if ((await client.call("partition.list", {})).sets[0]?.workers === workers) return true;
  joinedMs = readMs;
  return false;
});
const balance = {
  afterSettlingMs: (await balancedAmong([0, ...others])) - joinedMs - settleMs,
  starts,
};
console.log(
  `${workers} workers were balanced ${balance.afterSettlingMs} ms after the settling time, with ${starts} moves (minimum ${count - Math.ceil(count / workers)}).`,
);

async function position(): Promise<{ readonly revision: number; readonly commitIndex: number }> {
  const { revision } = await client.call("partition.list", {});
  return { revision, commitIndex: (await client.call("cluster.status", {})).commitIndex };
}

starts = 0;
const before = await position();
await pause(measureMs);
const after = await position();
const settled = {
  entries: after.commitIndex - before.commitIndex,
  revisions: after.revision - before.revision,
  starts,
};
console.log(
  `In ${measureMs} ms of rest, there were ${settled.entries} log entries, ${settled.revisions} revisions and ${starts} moves.`,
);

starts = 0;
const owned = [...latest.values()].filter(({ worker }) => worker === 0).length;
const killedMs = Date.now();
first.kill("SIGKILL");
const kill = { recoveryMs: (await balancedAmong(others)) - killedMs, owned, starts };
console.log(
  `The ${owned} partitions of a killed worker ran again after ${kill.recoveryMs} ms (TTL ${ttlMs} ms), with ${starts} moves.`,
);

const result = {
  ...about,
  count,
  workers,
  settleMs,
  ttlMs,
  measureMs,
  aloneMs,
  balance,
  settled,
  kill,
};
console.log(`\nwritten to ${writeResult("partitions.json", result, flags.output)}`);
for (const host of hosts) host.kill();
await client.close();
await cluster.stop();
