/** A node as the discovery service for new clusters of Holdfast and of etcd. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { discovered } from "../../src/server/discovery/index.js";
import { Cluster, Node } from "../e2e/harness/cluster.js";
import { freePorts } from "../e2e/harness/ports.js";
import { until } from "../e2e/harness/until.js";
import { RealEtcd } from "./real-etcd.js";

const directory = mkdtempSync(join(tmpdir(), "holdfast-discovery-"));
let service: Cluster;
beforeAll(async () => {
  service = await Cluster.start(1);
});
afterAll(async () => {
  await service?.close();
  rmSync(directory, { recursive: true, force: true });
});

/** The URL for a new cluster of `size` members. */
async function newUrl(size: number): Promise<string> {
  const response = await fetch(`${service.nodes[0]?.url}/new?size=${size}`);
  expect(response.status).toBe(200);
  return response.text();
}

async function node(name: string, flags: readonly string[]): Promise<Node> {
  const [client, peer] = (await freePorts(2)).map(port => `http://127.0.0.1:${port}`);
  const listen = [`--listen-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  const started = new Node(name, client ?? "", directory, [...listen, ...flags]);
  started.start();
  return started;
}

const close = (all: readonly { kill(): Promise<void> }[]) =>
  Promise.all(all.map(one => one.kill()));

test("three nodes find each other, and a fourth learns that they are complete", async () => {
  const url = await newUrl(3);
  expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/[0-9a-f]{32}$/);
  const nodes = await Promise.all(
    ["a1", "a2", "a3"].map(name => node(name, [`--discovery=${url}`])),
  );
  try {
    for (const one of nodes) await until(`${one.name} to be ready`, () => one.ready());
    const late = await node("a4", [`--discovery=${url}`]);
    expect(await late.exit).toBe(4);
    expect(late.log()).toContain("is already complete with ");
  } finally {
    await close(nodes);
  }
});

test("nodes find each other by a token of the v3 API", async () => {
  const { host } = new URL(service.nodes[0]?.url ?? "");
  const discoveryToken = (await newUrl(2)).split("/").at(-1) ?? "";
  const found = await Promise.all(
    ["b1", "b2"].map((name, at) =>
      discovered({
        name,
        dataDir: join(directory, name),
        listenPeerUrls: `http://127.0.0.1:${at + 1}`,
        discoveryEndpoints: host,
        discoveryToken,
      }),
    ),
  );
  const members = found.map(({ initialCluster = "" }) => initialCluster.split(",").sort());
  expect(members[0]).toEqual(["b1=http://127.0.0.1:1", "b2=http://127.0.0.1:2"]);
  expect(members[1]).toEqual(members[0]);
});

async function bootstrap(flags: readonly string[], program?: string): Promise<void> {
  const members = await Promise.all(["c1", "c2"].map(name => RealEtcd.start(name, flags, program)));
  try {
    for (const member of members) await member.ready();
    const response = await fetch(`${members[0]?.url}/v3/cluster/member/list`, {
      method: "POST",
      body: "{}",
    });
    const body = (await response.json()) as { members: readonly { name: string }[] };
    expect(body.members.map(({ name }) => name).sort()).toEqual(["c1", "c2"]);
  } finally {
    await Promise.all(members.map(member => member.close()));
  }
}

test("an etcd of two members starts by it", async () => {
  await bootstrap([`--discovery=${await newUrl(2)}`]);
});

test("a newer etcd starts by the v3 API", async () => {
  const { host } = new URL(service.nodes[0]?.url ?? "");
  const token = (await newUrl(2)).split("/").at(-1);
  await bootstrap(
    [`--discovery-endpoints=${host}`, `--discovery-token=${token}`],
    pathOf("new-etcd"),
  );
});
