/**
 * `npm run bench -- security`: the cost of TLS and of access control. Three clusters run at the
 * same time and are measured in turn: a plain one, one whose clients and members use TLS, and one
 * with access control. The cost is the CPU time per operation, because a rate also depends on the
 * disk and on how much CPU time the machine's host grants. This needs Linux.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { connect } from "holdfast-client";
import { positive } from "../arguments.js";
import { planHoldfast, startHoldfast } from "../load/cluster.js";
import { type Driver, HOLDFAST_DRIVER, startDriver, WARM_UP_MS } from "../load/drive.js";
import { ratioByRound, ratioText } from "../load/ratio.js";
import { type Cluster, processorMs, stopProcess, until, workFolder } from "../processes.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";

export interface Round {
  readonly perSecond: number;
  /** The CPU time per operation of all nodes together, and of the load generator. */
  readonly cpuUs: Readonly<Record<"nodes" | "client", number>>;
}

export interface Security extends Measured {
  readonly lines: readonly {
    readonly workload: string;
    readonly connections: number;
    readonly plain: readonly Round[];
    readonly tls: readonly Round[];
    readonly accessControl: readonly Round[];
  }[];
}

const { values: flags } = parseArgs({
  options: {
    rounds: { type: "string", default: "7" },
    "measure-ms": { type: "string", default: "1000" },
    "warm-up-ms": { type: "string", default: `${WARM_UP_MS}` },
    output: { type: "string" },
  },
});
const rounds = positive("rounds", flags.rounds);
const measureMs = positive("measure-ms", flags["measure-ms"]);
const warmUpMs = positive("warm-up-ms", flags["warm-up-ms"]);
const SHAPES = [
  { workload: "lock-cycle", connections: 8 },
  { workload: "put", connections: 8 },
  { workload: "put", connections: 256 },
  { workload: "get", connections: 256 },
] as const;

interface Setup extends Cluster {
  /** What a client needs: a CA, or a token. */
  readonly environment: Readonly<Record<string, string>>;
}

async function plain(directory: string): Promise<Setup> {
  return { environment: {}, ...(await startHoldfast(directory)) };
}

/** Each node makes its own CA. */
async function withTls(directory: string): Promise<Setup> {
  const planned = await planHoldfast(directory, "https", ["--auto-tls", "--peer-auto-tls"]);
  const running = planned.map(node => node.start());
  const files = planned.map(({ name }) => join(directory, name, "tls/ca.crt"));
  await until("the certificates", () => Promise.resolve(files.every(file => existsSync(file))));
  const caFile = join(directory, "ca.crt");
  writeFileSync(caFile, files.map(file => readFileSync(file, "utf8")).join(""));
  const endpoints = planned.map(({ url }) => url);
  const hf = connect(endpoints, { tls: { caFile }, timeoutMs: 30_000 });
  await hf.kv.put("ready", "");
  await hf.close();
  return {
    endpoints,
    pids: running.map(({ pid = 0 }) => pid),
    environment: { HOLDFAST_CACERT: caFile },
    stop: async () => void (await Promise.all(running.map(stopProcess))),
  };
}

async function withAccessControl(directory: string): Promise<Setup> {
  const cluster = await startHoldfast(directory);
  const ask = async (operation: string, params: object): Promise<Record<string, unknown>> => {
    const response = await fetch(`${cluster.endpoints[0]}/v1/${operation}`, {
      method: "POST",
      body: JSON.stringify(params),
    });
    const result = (await response.json()) as Record<string, unknown>;
    if (!response.ok) throw new Error(`${operation}: ${JSON.stringify(result)}`);
    return result;
  };
  await ask("user/add", { user: "root", password: "for this bench" });
  await ask("user/grant", { user: "root", role: "root" });
  await ask("role/add", { role: "bench" });
  await ask("role/grant", { role: "bench", verbs: ["read", "write"], prefix: "bench/" });
  await ask("user/add", { user: "bench" });
  await ask("user/grant", { user: "bench", role: "bench" });
  const { token } = await ask("token/create", { user: "bench" });
  await ask("auth/configure", { mode: "on" });
  return { ...cluster, environment: { HOLDFAST_AUTH_TOKEN: String(token) } };
}

function cpuMs(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => {
    const ms = processorMs(pid);
    if (ms === null)
      throw new Error(`cannot read the CPU time of process ${pid}; this needs Linux`);
    return sum + ms;
  }, 0);
}

async function measureRound(driver: Driver, pids: readonly number[]): Promise<Round> {
  // A process is slower just after it has been idle during the other clusters' turns.
  await driver.turn(measureMs);
  const [nodesMs, clientMs] = [cpuMs(pids), cpuMs([driver.pid])];
  const { perSecond, completed, errors } = await driver.turn(measureMs);
  // A rejected call is cheap, and would be published as a low cost.
  if (errors > 0 || completed === 0)
    throw new Error(`${errors} calls failed, ${completed} succeeded`);
  const us = (ms: number): number => Math.round((100_000 * ms) / completed) / 100;
  return {
    perSecond: Math.round(perSecond),
    cpuUs: { nodes: us(cpuMs(pids) - nodesMs), client: us(cpuMs([driver.pid]) - clientMs) },
  };
}

/** Returns the rounds of each cluster. */
async function measure(
  clusters: readonly Setup[],
  shape: (typeof SHAPES)[number],
): Promise<Round[][]> {
  const sides = clusters.map(({ endpoints, pids, environment }) => {
    const work = { endpoints, workers: 256, ...shape };
    const driver = startDriver([process.execPath, HOLDFAST_DRIVER], work, environment);
    return { driver, pids, found: [] as Round[] };
  });
  try {
    // The first workload also warms up the nodes. The clusters take turns, because V8 shrinks the
    // heap of an idle node, which would slow down the cluster that warmed up first.
    for (let turn = 0; turn < (shape === SHAPES[0] ? 6 : 2); turn++)
      for (const { driver } of sides) await driver.turn(Math.ceil(warmUpMs / 2));
    for (let round = 0; round < rounds; round++)
      for (const { driver, pids, found } of round % 2 === 0 ? sides : sides.toReversed())
        found.push(await measureRound(driver, pids));
    return sides.map(({ found }) => found);
  } finally {
    await Promise.all(sides.map(({ driver }) => driver.stop()));
  }
}

async function main(): Promise<void> {
  const about = measured(commandOf("security"), rounds);
  const directory = workFolder();
  const clusters: Setup[] = [];
  try {
    clusters.push(await plain(join(directory, "plain")));
    clusters.push(await withTls(join(directory, "tls")));
    clusters.push(await withAccessControl(join(directory, "access-control")));
    const lines: Security["lines"][number][] = [];
    for (const shape of SHAPES) {
      const [plain = [], tls = [], accessControl = []] = await measure(clusters, shape);
      lines.push({ ...shape, plain, tls, accessControl });
      const times = (all: readonly Round[]): number[] => all.map(({ cpuUs }) => cpuUs.nodes);
      const cost = (all: readonly Round[]) => ratioText(ratioByRound(times(all), times(plain)));
      console.log(
        `${shape.workload}, ${shape.connections} connections, the nodes' CPU time: ` +
          `TLS ${cost(tls)}, access control ${cost(accessControl)}`,
      );
    }
    console.log(`written to ${writeResult("security.json", { ...about, lines }, flags.output)}`);
  } finally {
    await Promise.all(clusters.map(cluster => cluster.stop()));
  }
}

await main();
