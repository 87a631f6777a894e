/** `npm run bench -- fleet`: many quiet lock holders, and what happens to them when nodes fail. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { goVersion } from "../peers/versions.js";
import { residentKib, startProcess, stopProcess, workFolder } from "../processes.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import { Cores } from "./cores.js";
import { type CpuPercent, cpuMeter, percentBetween } from "./cpu.js";
import { type Counts, Drivers } from "./drivers.js";
import { printProgress } from "./progress.js";
import { etcd, holdfast, leaderOf, nodeIdAt, statesOf, untilHealthy } from "./systems.js";

const { values: flags } = parseArgs({
  options: {
    clients: { type: "string", default: "3000" },
    drivers: { type: "string", default: "2" },
    nodes: { type: "string", default: "3" },
    fault: { type: "string", default: "kill" },
    repeat: { type: "string", default: "1" },
    "every-s": { type: "string" },
    "ttl-s": { type: "string", default: "15" },
    "give-up-s": { type: "string", default: "180" },
    "shared-cores": { type: "boolean", default: false },
    rivals: { type: "string" },
    tls: { type: "boolean", default: false },
    go: { type: "boolean", default: false },
    python: { type: "string" },
    etcd: { type: "boolean", default: false },
    output: { type: "string" },
  },
});
const TTL_SECONDS = positive("ttl-s", flags["ttl-s"]);
const EVERY_MS = positive("every-s", flags["every-s"] ?? flags["ttl-s"]) * 1000;
const GIVE_UP_MS = positive("give-up-s", flags["give-up-s"]) * 1000;
const REST_MS = 5000;
const CATCH_UP_MS = 2000;
const POLL_MS = 100;
const clients = positive("clients", flags.clients);
const driverCount = positive("drivers", flags.drivers);
const nodeCount = positive("nodes", flags.nodes);
const rivals = flags.rivals === undefined ? 0 : positive("rivals", flags.rivals);
const repeat = flags.fault === "none" ? 0 : positive("repeat", flags.repeat);
if (!["kill", "freeze", "rolling", "none"].includes(flags.fault))
  throw new Error("--fault must be kill, freeze, rolling or none");
if (nodeCount < 3 && repeat > 0) throw new Error("--nodes must be at least 3 to survive a fault");
if (flags.etcd && flags.tls) throw new Error("--etcd cannot be combined with --tls");

interface AtRest {
  readonly clients: number;
  readonly connectMs: number;
  readonly nodeCpuPercent: number;
  readonly nodeKibPerClient: number;
  readonly lostLocks: number;
}

interface Fault {
  readonly node: string;
  readonly lostLocks: number;
  readonly lostOnOtherNodes: number | null;
  readonly displaced: number | null;
  readonly connected: readonly (number | null)[];
  readonly onOtherNodes: number | null;
  readonly failedWrites: number;
  /** Null if the fleet had not recovered after `--give-up-s`. */
  readonly recoveryMs: number | null;
  /** The remaining figures cover the time until the fleet has recovered. */
  readonly dials: number | null;
  readonly dialsFromOtherNodes: number | null;
  readonly nodeCpuMsPerClient: number;
  readonly driverCpuMsPerClient: number;
  readonly driverCpuPercent: number;
  readonly driverDelayMs: number;
  readonly cpuPercent: CpuPercent;
}

export interface Fleet extends Measured {
  readonly ttlS: number;
  readonly nodes: number;
  readonly cores: Pick<Cores, "ofNodes" | "ofDrivers">;
  /** Null if the fleet never held all of its locks. */
  readonly atRest: AtRest | null;
  readonly faults: readonly Fault[];
  readonly lostLocks: number;
  readonly cpuPercent: CpuPercent;
  /** Why the run stopped early, if it did. */
  readonly failure: string | null;
}

const perClient = (total: number): number => Number((total / clients).toFixed(2));

const about = measured(commandOf("fleet"), repeat);
const peers: Fleet["peers"] = flags.go || flags.etcd ? { go: await goVersion() } : {};
const directory = workFolder();
const cores = new Cores(flags["shared-cores"]);
const options = { nodeCount, cores, usesTls: flags.tls, usesGo: flags.go, python: flags.python };
const system = await (flags.etcd
  ? etcd(directory, options)
  : holdfast(directory, clients, options));
const drivers = new Drivers();
const readCpu = cpuMeter(system.running, drivers.processes);
let lostLocks = 0;

async function count(): Promise<Counts> {
  const counts = await drivers.ask("count");
  lostLocks = counts.lost;
  return counts;
}

/** Returns whether every client has finished its write and holds its lock within the time limit. */
async function settles(): Promise<boolean> {
  for (const limitMs = performance.now() + GIVE_UP_MS; performance.now() < limitMs; ) {
    const { holding, writing } = await count();
    if (holding === clients && writing === 0) return true;
    await sleep(POLL_MS);
  }
  return false;
}

/** A busy loop on the nodes' cores overloads the nodes with a fleet that the drivers can carry. */
const startRival = (): unknown =>
  startProcess("sh", ["-c", "while :; do :; done"], join(directory, "rivals.log"));

async function startFleet(): Promise<AtRest> {
  const nodesKib = (): number => system.running.reduce((all, { pid }) => all + residentKib(pid), 0);
  const [emptyKib, beganMs] = [nodesKib(), performance.now()];
  drivers.start(system, driverCount, clients, TTL_SECONDS);
  // The run itself notices a driver that has exited.
  printProgress(system, drivers, readCpu).catch(() => {});
  // A large fleet needs minutes to start, so the time limit applies only if it stops growing.
  for (let held = 0; !(await settles()); ) {
    const { holding } = await count();
    if (holding <= held) throw new Error(`the fleet stopped growing at ${held} locks`);
    held = holding;
  }
  const connectMs = Math.round(performance.now() - beganMs);
  await drivers.ask("collect");
  // The nodes of a real fleet have handled writes before, so V8 has compiled that code.
  await drivers.ask("write");
  if (!(await settles())) throw new Error("the fleet did not settle after its first writes");
  for (let started = 0; started < rivals; started++) cores.startNode(startRival);
  const before = readCpu();
  await sleep(repeat === 0 ? TTL_SECONDS * 1000 : REST_MS);
  return {
    clients,
    connectMs,
    nodeCpuPercent: percentBetween(before, readCpu()).nodes,
    nodeKibPerClient: perClient(nodesKib() - emptyKib),
    lostLocks: (await count()).lost,
  };
}

/** Stops one node, lets every client write, and starts the node again if the fleet recovers. */
async function strike(at: number, isLast: boolean): Promise<Fault> {
  const { nodes, running } = system;
  const [node, victim] = [nodes[at], running[at]];
  if (node === undefined || victim === undefined) throw new Error(`there is no node ${at}`);
  await drivers.ask("collect");
  // The clients catch up on the keep-alives that the collection has delayed.
  await sleep(CATCH_UP_MS);
  const connected = (await statesOf(system)).map(({ connections }) => connections);
  // etcd's client connects to every node.
  if (!flags.etcd) await drivers.ask(`spare ${await nodeIdAt(system, node.url)} ${node.url}`);
  const [before, cpuBefore] = [await count(), readCpu()];
  drivers.longestDelayMs = 0;
  console.error(`${flags.fault}: ${node.name}`);
  const isRolling = flags.fault === "rolling";
  if (isRolling) await stopProcess(victim);
  else victim.kill(flags.fault === "freeze" ? "SIGSTOP" : "SIGKILL");
  await drivers.ask("write");
  const hasRecovered = await settles();
  const [cpu, recovered] = [readCpu(), await count()];
  const driverDelayMs = drivers.longestDelayMs;
  const untilAfter = (ms: number): Promise<void> =>
    sleep(Math.max(cpuBefore.atMs + ms - performance.now(), 0));
  // A lock that was not renewed is lost at the latest one TTL after the fault.
  const untilLossesShow = (): Promise<void> => untilAfter(TTL_SECONDS * 1000);
  if (hasRecovered) {
    if (flags.fault === "freeze") {
      await untilLossesShow();
      victim.kill("SIGCONT");
    } else running[at] = node.start();
    await untilHealthy(system);
    if (!isRolling || at === nodes.length - 1) await untilLossesShow();
    if (!isLast && (!isRolling || flags["every-s"] !== undefined)) await untilAfter(EVERY_MS);
  }
  const after = await count();
  const dialled = (name: "dials" | "dialsSpared"): number | null =>
    recovered[name] === undefined ? null : recovered[name] - (before[name] ?? 0);
  const [ofNodes, ofDrivers] = [cpu.nodes - cpuBefore.nodes, cpu.drivers - cpuBefore.drivers];
  return {
    node: node.name,
    lostLocks: after.lost - before.lost,
    lostOnOtherNodes: flags.etcd ? null : after.lostSpared - before.lostSpared,
    displaced: connected[at] ?? null,
    connected,
    onOtherNodes: flags.etcd ? null : before.spared,
    failedWrites: after.failedWrites - before.failedWrites,
    recoveryMs: hasRecovered ? Math.round(cpu.atMs - cpuBefore.atMs) : null,
    dials: dialled("dials"),
    dialsFromOtherNodes: flags.etcd ? null : dialled("dialsSpared"),
    nodeCpuMsPerClient: perClient(ofNodes),
    driverCpuMsPerClient: perClient(ofDrivers),
    driverCpuPercent: Math.round((100 * ofDrivers) / (ofNodes + ofDrivers)),
    driverDelayMs,
    cpuPercent: percentBetween(cpuBefore, cpu),
  };
}

await untilHealthy(system);
const cpuAtStart = readCpu();
const faults: Fault[] = [];
let atRest: AtRest | null = null;
let failure: string | null = null;
try {
  atRest = await startFleet();
  console.log(JSON.stringify(atRest));
  const isRolling = flags.fault === "rolling";
  const total = isRolling ? repeat * nodeCount : repeat;
  for (let done = 0; done < total; done++) {
    if (!(await settles())) throw new Error("the fleet did not settle before the next fault");
    const at = isRolling ? done % nodeCount : await leaderOf(system);
    const fault = await strike(at, done === total - 1);
    faults.push(fault);
    console.log(JSON.stringify(fault));
    if (fault.recoveryMs === null)
      throw new Error(`the fleet did not recover in ${flags["give-up-s"]} s`);
  }
} catch (error) {
  failure = (error as Error).message;
  console.error(failure);
  // If a driver has exited, the last count stands.
  await count().catch(() => {});
}
const result: Fleet = {
  ...about,
  peers,
  ttlS: TTL_SECONDS,
  nodes: nodeCount,
  cores,
  atRest,
  faults,
  lostLocks,
  cpuPercent: percentBetween(cpuAtStart, readCpu()),
  failure,
};
const file = writeResult("fleet.json", result, flags.output);
console.log(`${clients} clients lost ${lostLocks} locks; written to ${file}`);
process.exit(lostLocks === 0 && failure === null ? 0 : 1);
