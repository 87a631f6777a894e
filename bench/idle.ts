/**
 * `npm run bench -- idle`: the CPU time and the wake-ups of each node in a cluster without clients,
 * for Holdfast and etcd at the same time.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { positive } from "./arguments.js";
import { startHoldfast } from "./load/cluster.js";
import { PEERS } from "./peers/index.js";
import { type Cluster, processorMs, workFolder } from "./processes.js";

const { values: flags } = parseArgs({
  options: {
    alone: { type: "boolean", default: false },
    // A new node costs more, until V8 has compiled the code that handles heartbeats.
    "settle-ms": { type: "string", default: "240000" },
    "measure-ms": { type: "string", default: "20000" },
  },
});
const settleMs = positive("settle-ms", flags["settle-ms"]);
const measureMs = positive("measure-ms", flags["measure-ms"]);

/** How often the threads of the process have gone to sleep. */
function wakeUps(pid: number): number {
  let sum = 0;
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const status = readFileSync(`/proc/${pid}/task/${id}/status`, "utf8");
    sum += Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1] ?? 0);
  }
  return sum;
}

async function measure(name: string, pid: number, endpoint: string): Promise<string> {
  const [cpuBefore, wakeUpsBefore] = [processorMs(pid) ?? 0, wakeUps(pid)];
  await sleep(measureMs);
  const percent = (100 * ((processorMs(pid) ?? 0) - cpuBefore)) / measureMs;
  const perSecond = (1_000 * (wakeUps(pid) - wakeUpsBefore)) / measureMs;
  const metrics = await (await fetch(`http://${endpoint.replace("http://", "")}/metrics`)).text();
  const role = /^(holdfast|etcd_server)_is_leader 1$/m.test(metrics) ? "leader" : "follower";
  return `| ${name} ${role} | ${percent.toFixed(2)}% | ${perSecond.toFixed(0)} |`;
}

if (processorMs(process.pid) === null) throw new Error("this benchmark needs Linux's /proc");
const directory = workFolder();
const clusters = new Map<string, Cluster>();
try {
  clusters.set("Holdfast", await startHoldfast(join(directory, "holdfast")));
  try {
    const etcd = flags.alone ? undefined : await PEERS.etcd?.(join(directory, "etcd"));
    if (etcd !== undefined) clusters.set(`etcd ${etcd.version}`, etcd.cluster);
  } catch (error) {
    console.log(`etcd is not measured: ${(error as Error).message.trim()}`);
  }
  await sleep(settleMs);
  const rows = [...clusters].flatMap(([name, { pids, endpoints }]) =>
    pids.map((pid, at) => measure(name, pid, endpoints[at] ?? "")),
  );
  console.log("| Idle node | CPU time, of one core | Wake-ups per second |\n|---|---|---|");
  console.log((await Promise.all(rows)).join("\n"));
} finally {
  await Promise.all([...clusters.values()].map(cluster => cluster.stop()));
}
