/** Builds etcd and the drivers in Go with Go's own tools, from the versions that go.mod names. */
import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheFolder } from "../cache.js";
import { runToEnd } from "../processes.js";
import { WORKLOADS, type Workload } from "../workloads.js";
import { versionOf } from "./versions.js";

const SOURCE = fileURLToPath(new URL("../../../bench/peers", import.meta.url));

export interface EtcdServer {
  readonly program: string;
  /** Such as `3.7.4`. */
  readonly version: string;
}

/** Go downloads what is missing and caches what it has compiled: the first time takes minutes. */
async function build(name: string, packageName: string): Promise<string> {
  const program = join(cacheFolder(), name);
  mkdirSync(cacheFolder(), { recursive: true });
  await runToEnd("go", ["-C", SOURCE, "build", "-o", program, packageName]);
  return program;
}

export const buildEtcdDriver = (): Promise<string> => build("etcd-driver", "./etcd");

/** Builds the drivers that the workloads name in `by`. */
export async function buildDriversFor(
  workloads: readonly Workload[],
): Promise<ReadonlyMap<Workload["by"], string>> {
  const drivers = new Map<Workload["by"], string>();
  const needed = new Set(workloads.map(({ by }) => by));
  if (needed.has("etcd-client")) drivers.set("etcd-client", await buildEtcdDriver());
  if (needed.has("go-client")) drivers.set("go-client", await build("go-driver", "./go-client"));
  return drivers;
}

export const buildFleetDriver = (): Promise<string> => build("fleet-driver", "./fleet");

export const buildSilentFaultsDriver = (): Promise<string> =>
  build("silent-faults-driver", "./silent-faults");

export const buildRelay = (): Promise<string> => build("relay", "./relay");

export const buildZooKeeperDriver = (): Promise<string> => build("zookeeper-driver", "./zookeeper");

export const buildEtcdctl = (): Promise<string> => build("etcdctl", "go.etcd.io/etcd/etcdctl/v3");

/** Builds the driver of `bench core` in `folder`, with the Go client of `checkout`. */
export async function buildCoreDriver(folder: string, checkout: string): Promise<string> {
  for (const file of ["go.mod", "go.sum"]) copyFileSync(join(SOURCE, file), join(folder, file));
  const [program, modfile] = [join(folder, "core-driver"), `-modfile=${join(folder, "go.mod")}`];
  const replace = `-replace=holdfast/clients/go=${join(checkout, "clients/go")}`;
  await runToEnd("go", ["-C", SOURCE, "mod", "edit", modfile, replace]);
  await runToEnd("go", ["-C", SOURCE, "build", modfile, "-mod=mod", "-o", program, "./core"]);
  return program;
}

export async function buildEtcdServer(): Promise<EtcdServer> {
  const program = await build("etcd", "go.etcd.io/etcd/server/v3");
  return { program, version: await versionOf(program, ["--version"], /etcd Version: (\S+)/) };
}

export async function buildEveryGoProgram(): Promise<void> {
  await buildEtcdServer();
  await buildEtcdctl();
  await buildDriversFor(WORKLOADS);
  await buildFleetDriver();
  await buildSilentFaultsDriver();
  await buildZooKeeperDriver();
}
