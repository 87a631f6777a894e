/** Three Holdfast nodes as real processes on loopback, with sync on, as users run them. */
import type { ChildProcess } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  answers,
  type Cluster,
  endedEarly,
  freePorts,
  startProcess,
  stopProcess,
  until,
} from "../processes.js";
import { advertisedUrls } from "./distance.js";

/** As the installed package runs it: in one file, which starts sooner than the compiled modules. */
export const PROGRAM = fileURLToPath(new URL("../../cjs/node.cjs", import.meta.url));

export interface PlannedNode {
  readonly name: string;
  readonly url: string;
  /** Starts the node, also again on the same data; with these options of Node. */
  start(options?: readonly string[]): ChildProcess;
}

export interface HoldfastNode extends PlannedNode {
  /** The node's command-line flags, for a caller that starts the process itself. */
  readonly flags: readonly string[];
}

/** The nodes, not started yet. Data and logs are below `directory`, which the caller removes. */
export async function planHoldfast(
  directory: string,
  scheme: "http" | "https" = "http",
  more: readonly string[] = [],
  program = PROGRAM,
  count = 3,
  roundTripMs = 0,
): Promise<readonly HoldfastNode[]> {
  const ports = await freePorts(2 * count);
  const indexes = Array.from({ length: count }, (_, i) => i);
  const url = (at: number) => `${scheme}://127.0.0.1:${ports[at]}`;
  mkdirSync(directory, { recursive: true });
  const listened = indexes.map(i => url(2 * i + 1));
  const peerUrls = await advertisedUrls(listened, roundTripMs, directory);
  const initial = peerUrls.map((peerUrl, i) => `n${i + 1}=${peerUrl}`).join(",");
  return indexes.map(i => {
    const name = `n${i + 1}`;
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${url(2 * i)}`,
      `--listen-peer-urls=${url(2 * i + 1)}`,
      `--initial-advertise-peer-urls=${peerUrls[i]}`,
      `--initial-cluster=${initial}`,
      "--log-level=warn",
      ...more,
    ];
    const logFile = join(directory, `${name}.log`);
    const start = (options: readonly string[] = []) =>
      startProcess(process.execPath, [...options, program, ...flags], logFile);
    return { name, url: url(2 * i), flags, start };
  });
}

export async function untilReady(endpoints: readonly string[], seconds?: number): Promise<void> {
  for (const endpoint of endpoints) {
    await until(`${endpoint}/readyz`, () => answers(`${endpoint}/readyz`), seconds);
  }
}

/** Returns the index of the leader. All nodes must be running. */
export async function leaderAmong(nodes: readonly PlannedNode[]): Promise<number> {
  let found = -1;
  await until("a leader", async () => {
    for (const [at, { url }] of nodes.entries()) {
      const response = await fetch(`${url}/v1/cluster/status`, { method: "POST", body: "{}" });
      const { leader, nodeId } = (await response.json()) as { leader?: string; nodeId: string };
      if (leader === nodeId) found = at;
    }
    return found >= 0;
  });
  return found;
}

/** Data and logs are below `directory`, which the caller removes. `program`: of another build. */
export async function startHoldfast(
  directory: string,
  program?: string,
  roundTripMs = 0,
): Promise<Cluster> {
  const planned = await planHoldfast(directory, "http", [], program, 3, roundTripMs);
  const endpoints = planned.map(node => node.url);
  const running = planned.map(node => node.start());
  const stop = async () => {
    await Promise.all(running.map(stopProcess));
  };
  try {
    await Promise.race([untilReady(endpoints), ...running.map(endedEarly)]);
  } catch (error) {
    await stop();
    throw error;
  }
  return { endpoints, pids: running.map(({ pid = 0 }) => pid), stop };
}
