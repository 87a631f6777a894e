/** Restores a cluster of one node from a backup of its current state. */
import { join } from "node:path";
import { expect } from "vitest";
import { holdfast } from "../cli/holdfast.js";
import type { Cluster } from "./cluster.js";

/** The quiet time lasts until the returned function is called. */
export async function restoreQuietly(cluster: Cluster): Promise<() => Promise<unknown>> {
  const node = cluster.nodes[0]!;
  const file = join(cluster.directory, "quiet.backup");
  const run = async (...words: string[]): Promise<void> =>
    expect(await holdfast(["backup", ...words], { endpoints: node.url })).toMatchObject({
      code: 0,
    });
  await run("save", file);
  await node.kill();
  node.empty();
  const member = ["--name", node.name, "--data-dir", node.dataDirectory];
  const flags = ["--initial-cluster", node.initialCluster, "--quiet-time", "24h"];
  await run("restore", file, ...member, ...flags);
  node.start();
  await cluster.ready();
  return () => node.post("/v1/recovery/update", { quietMs: 0 });
}
