/** Three etcd nodes as real processes on loopback. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { PlannedNode } from "../../load/cluster.js";
import { advertisedUrls } from "../../load/distance.js";
import {
  answers,
  type Cluster,
  freePorts,
  startProcess,
  stopProcess,
  until,
} from "../../processes.js";

/** The nodes, not started yet. */
export async function planEtcd(
  program: string,
  directory: string,
  count = 3,
  roundTripMs = 0,
): Promise<PlannedNode[]> {
  const ports = await freePorts(2 * count);
  const indexes = Array.from({ length: count }, (_, i) => i);
  const url = (at: number) => `http://127.0.0.1:${ports[at]}`;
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
      `--advertise-client-urls=${url(2 * i)}`,
      `--listen-peer-urls=${url(2 * i + 1)}`,
      `--initial-advertise-peer-urls=${peerUrls[i]}`,
      `--initial-cluster=${initial}`,
      "--log-level=error",
      // etcd keeps every revision, so documents would fill the default of 2 GiB within a run.
      `--quota-backend-bytes=${64 * 2 ** 30}`,
    ];
    const start = () => startProcess(program, flags, join(directory, `${name}.log`));
    return { name, url: url(2 * i), start };
  });
}

export async function startEtcd(
  program: string,
  directory: string,
  roundTripMs = 0,
): Promise<Cluster> {
  const planned = await planEtcd(program, directory, 3, roundTripMs);
  const nodes = planned.map(node => node.start());
  const stop = async () => {
    await Promise.all(nodes.map(stopProcess));
  };
  try {
    for (const { url } of planned) await until("etcd's health", () => answers(`${url}/health`));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    endpoints: planned.map(({ url }) => new URL(url).host),
    pids: nodes.map(({ pid = 0 }) => pid),
    stop,
  };
}
