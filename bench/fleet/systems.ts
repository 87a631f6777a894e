/** The clusters that the fleet benchmark can start, kill and restart node by node. */
import type { ChildProcess } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { type PlannedNode, PROGRAM, planHoldfast } from "../load/cluster.js";
import { planEtcd } from "../peers/etcd/cluster.js";
import { buildEtcdServer, buildFleetDriver } from "../peers/go-programs.js";
import { until } from "../processes.js";
import type { Cores } from "./cores.js";

export interface FleetSystem {
  readonly nodes: readonly PlannedNode[];
  /** The current process of each node. */
  readonly running: ChildProcess[];
  readonly driver: readonly [string, ...string[]];
  /** The file with the nodes' CA certificates, if the nodes use TLS. */
  readonly caFile?: string;
}

interface FleetOptions {
  readonly nodeCount: number;
  readonly cores: Cores;
  readonly usesTls: boolean;
  readonly usesGo: boolean;
  /** The interpreter for Python clients. */
  readonly python: string | undefined;
}

const nearby = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

async function driverFor({ usesGo, python }: FleetOptions): Promise<FleetSystem["driver"]> {
  if (usesGo) return [await buildFleetDriver(), "holdfast"];
  if (python === undefined) return [process.execPath, nearby("./driver.js")];
  process.env.PYTHONPATH = nearby("../../../clients/python/src");
  return [python, "-B", nearby("../../../bench/fleet/driver.py")];
}

function started(
  planned: readonly PlannedNode[],
  cores: Cores,
): Pick<FleetSystem, "nodes" | "running"> {
  const nodes = planned.map(node => ({ ...node, start: () => cores.startNode(node.start) }));
  return { nodes, running: nodes.map(node => node.start()) };
}

export async function holdfast(
  directory: string,
  clients: number,
  options: FleetOptions,
): Promise<FleetSystem> {
  const { usesTls, nodeCount, cores } = options;
  const driver = await driverFor(options);
  const tls = usesTls ? ["--auto-tls", "--peer-auto-tls"] : [];
  const flags = [`--max-connections=${Math.max(2 * clients, 1000)}`, ...tls];
  const scheme = usesTls ? "https" : "http";
  const nodes = await planHoldfast(directory, scheme, flags, PROGRAM, nodeCount);
  const system = { ...started(nodes, cores), driver };
  if (!usesTls) return system;
  const files = nodes.map(({ name }) => join(directory, name, "tls/ca.crt"));
  await until("the certificates", () => Promise.resolve(files.every(file => existsSync(file))));
  const caFile = join(directory, "ca.crt");
  writeFileSync(caFile, files.map(file => readFileSync(file, "utf8")).join(""));
  return { ...system, caFile };
}

export async function etcd(directory: string, options: FleetOptions): Promise<FleetSystem> {
  const driver = await buildFleetDriver();
  const nodes = await planEtcd((await buildEtcdServer()).program, directory, options.nodeCount);
  return { ...started(nodes, options.cores), driver: [driver, "etcd"] };
}

/** Returns the body of a successful response, or "" if the node gives none. */
function bodyOf({ caFile }: FleetSystem, url: string): Promise<string> {
  const signal = AbortSignal.timeout(5000);
  return new Promise(resolve => {
    const request =
      caFile === undefined
        ? getPlain(url, { signal })
        : getSecure(url, { signal, ca: readFileSync(caFile) });
    request.on("error", () => resolve(""));
    request.on("response", response =>
      text(response).then(
        body => resolve(response.statusCode === 200 ? body : ""),
        () => resolve(""),
      ),
    );
  });
}

export async function untilHealthy(system: FleetSystem): Promise<void> {
  for (const { url } of system.nodes)
    await until(`${url}/health`, async () => (await bodyOf(system, `${url}/health`)) !== "");
}

/** A figure is null if the node does not respond, or does not report that figure. */
export interface NodeState {
  readonly isLeader: boolean;
  readonly term: number | null;
  readonly connections: number | null;
  readonly queuedHandshakes: number | null;
  readonly queuedInput: number | null;
}

export function statesOf(system: FleetSystem): Promise<NodeState[]> {
  return Promise.all(
    system.nodes.map(async ({ url }) => {
      const metrics = await bodyOf(system, `${url}/metrics`);
      const read = (name: string): number | null => {
        const [, value] = new RegExp(`^${name} (\\d+)`, "m").exec(metrics) ?? [];
        return value === undefined ? null : Number(value);
      };
      return {
        isLeader: read("(?:holdfast|etcd_server)_is_leader") === 1,
        term: read("holdfast_term"),
        connections: read('holdfast_open_connections{kind="websocket"}'),
        queuedHandshakes: read("holdfast_handshakes_queued"),
        queuedInput: read("holdfast_input_queued"),
      };
    }),
  );
}

export async function nodeIdAt(system: FleetSystem, url: string): Promise<string> {
  let status = "";
  await until(`the status of ${url}`, async () => {
    status = await bodyOf(system, `${url}/v1/cluster/status`);
    return status !== "";
  });
  return (JSON.parse(status) as { nodeId: string }).nodeId;
}

export async function leaderOf(system: FleetSystem): Promise<number> {
  let leader = -1;
  await until("a leader", async () => {
    leader = (await statesOf(system)).findIndex(({ isLeader }) => isLeader);
    return leader >= 0;
  });
  return leader;
}
