/** Clients and commands whose endpoints belong to real, separate clusters. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { nodePlatform } from "../../clients/typescript/node/platform.js";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let first: Cluster;
let second: Cluster;

beforeAll(async () => {
  [first, second] = await Promise.all([Cluster.start(3), Cluster.start(3)]);
});
afterAll(async () => {
  await endAll();
  await Promise.all([first.close(), second.close()]);
});

function clientOf(endpoints: readonly string[], home = endpoints[0] ?? "") {
  const client = connect({ endpoints, preferredEndpoints: [home], timeoutMs: 60_000, quiet: true });
  onTestFinished(() => client.close());
  return client;
}

async function linkedUrls({ url }: Node): Promise<string[]> {
  const version = (await (await fetch(`${url}/version`)).json()) as { linkedUrls: string[] };
  return version.linkedUrls;
}

const oneOfEach = (): string[] => [first, second].map(({ endpoints }) => endpoints[0] ?? "");

test("a client with the members' URLs opens no further connection", async () => {
  const follower = await first.follower();
  await until("the follower is linked", async () => (await linkedUrls(follower)).length === 3);
  const client = clientOf(first.endpoints, follower.url);
  await client.ready();
  const dial = vi.spyOn(nodePlatform, "dial");
  onTestFinished(() => dial.mockRestore());
  await client.kv.put("a", "1");
  expect(dial).not.toHaveBeenCalled();
});

test("several spellings of a node are one cluster", async () => {
  const [url = ""] = first.endpoints;
  await clientOf([url, url.replace("127.0.0.1", "localhost")]).kv.put("a", "1");
});

test("one endpoint of each of two clusters fails writes, and names both clusters", async () => {
  const client = clientOf(oneOfEach());
  await client.ready();
  const error = await client
    .lock("a")
    .acquire()
    .catch(failure => failure);
  expect(error).toMatchObject({ code: "SEPARATE_CLUSTERS", outcome: "not-applied" });
  for (const node of [first, second].flatMap(({ nodes }) => nodes.slice(0, 1)))
    expect(error.message).toContain(`${(await node.status()).clusterId} (${node.url})`);
});

test("commands that write fail, and status and why work", async () => {
  const run = (...args: string[]) => new Holdfast(args, { endpoints: oneOfEach().join() }).ended;
  for (const args of [
    ["put", "a", "2"],
    ["lock", "a", "--", "echo", "ran"],
  ]) {
    const { code, out, err } = await run(...args);
    expect({ isFailure: code !== 0, out }).toEqual({ isFailure: true, out: "" });
    expect(err).toContain("the endpoints belong to separate clusters");
  }
  expect(await run("status")).toMatchObject({ code: 0 });
  expect((await run("why")).out).not.toBe("");
});

test("a client recovers when the other cluster has lost its leader, wherever it is connected", async () => {
  const endpoints = oneOfEach();
  const clients = endpoints.map(home => clientOf(endpoints, home));
  for (const client of clients) {
    await client.ready();
    await expect(client.kv.put("b", "1")).rejects.toMatchObject({ code: "SEPARATE_CLUSTERS" });
  }
  const [leftOver, ...lost] = second.nodes;
  if (leftOver === undefined) throw new Error("the cluster has no node");
  await Promise.all(lost.map(node => node.kill()));
  await until("the node has no leader", async () => (await leftOver.status()).leader === undefined);
  await until("it lists no lost member", async () => (await linkedUrls(leftOver)).length === 1);
  for (const [at, client] of clients.entries()) await client.kv.put(`moved/${at}`, "1");
  expect(await clientOf(first.endpoints).kv.get("moved/1")).toMatchObject({ value: "1" });
});
