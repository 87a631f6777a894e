/** A cluster that is created again, or forced to continue, has a new ID under the same flags. */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import { afterAll, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(async () => {
  endAll();
  await cluster.close();
});

/** Returns the one ID that all APIs of all `nodes` show. */
async function idOf(nodes: readonly Node[]): Promise<string> {
  const ids = nodes.map(async node => {
    await cluster.until(`${node.name} is ready`, () => node.ready());
    const version = (await (await fetch(`${node.url}/version`)).json()) as { clusterId: string };
    const { body } = await node.post("/v3/cluster/member/list", {});
    const ofEtcd = BigInt((body.header as { cluster_id: string }).cluster_id).toString(16);
    return [version.clusterId, (await node.status()).clusterId, ofEtcd.padStart(16, "0")];
  });
  const [id = "", ...others] = new Set((await Promise.all(ids)).flat());
  expect(others).toEqual([]);
  return id;
}

const firstAnswer = (node: Node) =>
  cluster.until("a status", () => node.status().catch(() => undefined));

test("the ID survives a restart, but neither a loss of all data nor a takeover", async () => {
  const [first, ...others] = cluster.nodes as [Node, ...Node[]];
  const original = await idOf(cluster.nodes);
  await Promise.all(cluster.nodes.map(node => node.kill()));
  for (const node of cluster.nodes) node.start();
  expect(await idOf(cluster.nodes)).toBe(original);

  await Promise.all(cluster.nodes.map(node => node.kill()));
  for (const node of cluster.nodes) node.empty();
  first.start();
  expect((await firstAnswer(first)).clusterId).toBe(NO_CLUSTER_ID);
  const endpoints = cluster.endpoints.join();
  for (const command of ["status", "why"]) {
    const { out } = await new Holdfast([command], { endpoints }).ended;
    expect(out).toMatch(/no (majority|leader)/i);
  }
  for (const node of others) node.start();
  const recreated = await idOf(cluster.nodes);

  await Promise.all(cluster.nodes.map(node => node.stop()));
  first.start(undefined, ["--force-new-cluster", "--quiet-time", "1s"]);
  const early = (await firstAnswer(first)).clusterId;
  const forced = await idOf([first]);
  expect([NO_CLUSTER_ID, forced]).toContain(early);
  expect(new Set([NO_CLUSTER_ID, original, recreated, forced]).size).toBe(4);
});
