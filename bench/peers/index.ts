/** The systems beside which Holdfast is measured, and how each is driven. */
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { HOLDFAST_DRIVER } from "../load/drive.js";
import type { Cluster } from "../processes.js";
import type { Workload } from "../workloads.js";
import { startEtcd } from "./etcd/cluster.js";
import { buildEtcdDriver, buildEtcdServer, buildZooKeeperDriver } from "./go-programs.js";
import { startRedis } from "./redis.js";
import { javaVersion, redisVersion } from "./versions.js";
import { startZooKeeper, zooKeeperVersion } from "./zookeeper/cluster.js";

/** A program and its first arguments. */
export type Command = readonly [string, ...string[]];

export interface System {
  /** The versions of the system and of the programs that it runs on. */
  readonly versions: Readonly<Record<string, string>>;
  readonly cluster: Cluster;
  /** What drives it; null for what it does not do. */
  driver(workload: Workload): Command | null;
}

const REDLOCK_DRIVER = fileURLToPath(new URL("./redlock/driver.js", import.meta.url));
const LOCKS: readonly string[] = ["lock-cycle", "hand-over"];

async function etcd(directory: string, roundTripMs = 0): Promise<System> {
  const driver = await buildEtcdDriver();
  const { program, version } = await buildEtcdServer();
  return {
    versions: { etcd: version },
    cluster: await startEtcd(program, directory, roundTripMs),
    driver({ workload }) {
      if (workload === "http-lock-cycle") return [process.execPath, HOLDFAST_DRIVER, "--gateway"];
      return workload === "http-put" || workload === "queue-cycle" ? null : [driver];
    },
  };
}

/** Its reads are not linearizable, so they are not compared. */
async function zooKeeper(directory: string): Promise<System> {
  const versions = { zookeeper: await zooKeeperVersion(), java: await javaVersion() };
  const driver = await buildZooKeeperDriver();
  return {
    versions,
    cluster: await startZooKeeper(directory),
    driver: ({ workload }) => (workload === "put" || LOCKS.includes(workload) ? [driver] : null),
  };
}

async function redlock(directory: string): Promise<System> {
  const manifest = createRequire(import.meta.resolve("redlock"))("../../package.json");
  const { version } = manifest as { readonly version: string };
  return {
    versions: { redlock: version.replace(/^v/, ""), redis: await redisVersion() },
    cluster: await startRedis(directory, 3),
    driver: ({ workload }) =>
      LOCKS.includes(workload) ? [process.execPath, REDLOCK_DRIVER] : null,
  };
}

/** Data and logs go into `directory`. Only etcd supports a round trip between its nodes. */
type Start = (directory: string, roundTripMs?: number) => Promise<System>;

/** By the name that `--peers` takes, and the results have. */
export const PEERS: Readonly<Record<string, Start>> = {
  etcd,
  zookeeper: zooKeeper,
  redlock,
};
