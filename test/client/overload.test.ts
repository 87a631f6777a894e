/** A client of an overloaded cluster must not add to the load, but must still leave a dead node. */
import { afterEach, expect, test } from "vitest";
import { connectOver } from "../../clients/typescript/core/client.js";
import type { Client } from "../../clients/typescript/core/index.js";
import { randomStream } from "../../src/base/random.js";
import { Cluster, type FakeNode, watchFate } from "./cluster.js";

let cluster = new Cluster();
const fleet: Client[] = [];
afterEach(async () => {
  for (const client of fleet.splice(0)) void client.close();
  await cluster.close();
});

type Three = [FakeNode, FakeNode, FakeNode];

const FLEET_PACE_MS = 6000;

/** Returns a client at the first node, whose lease has just been renewed. */
async function holder(isCrowded: boolean, nodes = 3) {
  cluster = new Cluster(nodes);
  if (isCrowded) cluster.paceMs = FLEET_PACE_MS;
  const client = cluster.connect();
  const held = await cluster.outcome(client.lock("x").acquire());
  await cluster.advance(5000);
  return { client, held, nodes: cluster.nodes as Three };
}

const dials = (): number[] => cluster.nodes.map(node => node.connections.length);
const open = (): number[] =>
  cluster.nodes.map(node => node.connections.filter(one => one.isOpen).length);

test.each([false, true])(
  "accepted handshakes outlast the lease and are not repeated (crowded: %s)",
  async isCrowded => {
    const { client, held, nodes } = await holder(isCrowded);
    for (const node of nodes) node.isOverloaded = true;
    const read = (): void =>
      void client.kv.get("k").catch(() => client.state === "closed" || read());
    read();
    nodes[0].isDown = true;
    nodes[0].connection.cut();
    await cluster.advance(59_000);
    expect(held.signal.aborted).toBe(true);
    expect([dials(), open()]).toEqual([
      [1, 1, 1],
      [0, 1, 1],
    ]);
    await cluster.advance(2000);
    expect(nodes[1].connections[0]?.isOpen).toBe(false);
  },
);

test.each([30, 33, 36, 39, 42, 45])(
  "beside two slow nodes, a node that comes back after %i s is found within two paces",
  async seconds => {
    const { client, nodes } = await holder(true);
    for (const node of nodes.slice(1)) node.isOverloaded = true;
    const read = (): void =>
      void client.kv.get("k").catch(() => client.state === "closed" || read());
    nodes[0].isDown = true;
    nodes[0].connection.cut();
    read();
    await cluster.advance(seconds * 1000);
    nodes[0].isDown = false;
    await cluster.advance(2 * FLEET_PACE_MS + 100);
    expect(open()).toEqual([1, 0, 0]);
  },
);

test("a node that comes back is found while a frozen node holds a handshake", async () => {
  const { client, nodes } = await holder(false);
  nodes[1].isOverloaded = true;
  nodes[0].isDown = true;
  nodes[2].isDown = true;
  nodes[0].connection.cut();
  await cluster.advance(20_000);
  nodes[0].isDown = false;
  await cluster.advance(2000);
  expect([client.state, dials()[1]]).toEqual(["ready", 1]);
});

test("a single endpoint is dialled again, ever more slowly, while its first handshake is kept", async () => {
  const { client, nodes } = await holder(false, 1);
  nodes[0].isOverloaded = true;
  nodes[0].connection.cut();
  await cluster.advance(4000);
  expect(open()).toEqual([3]);
  // Further handshakes are at most eight paces apart.
  await cluster.advance(26_000);
  expect([dials(), open()]).toEqual([[10], [9]]);
  nodes[0].isOverloaded = false;
  watchFate(client.kv.get("k"));
  await cluster.advance(10_000);
  expect([client.state, open()]).toEqual(["ready", [1]]);
});

test.each(["its lease is lost", "its connection closes"])(
  "a client that replaces a connection keeps its handshakes when %s",
  async what => {
    const { nodes } = await holder(true);
    nodes[0].isDeaf = true;
    for (const node of nodes) node.isOverloaded = true;
    await cluster.advance(9000);
    if (what === "its connection closes") nodes[0].connection.cut();
    await cluster.advance(20_000);
    expect(nodes[1].connections.map(one => one.isOpen)).toEqual([true]);
  },
);

test("a client of a crowded cluster leaves a frozen node in time", async () => {
  const { held, nodes } = await holder(true);
  nodes[0].isDeaf = true;
  await cluster.advance(15_000);
  expect([held.signal.aborted, open()]).toEqual([false, [0, 1, 0]]);
});

test.each([
  [false, 1000, 0],
  [true, 1000, 400],
  [true, 4800, 20],
])(
  "the most urgent lease reconnects first (crowded: %s, renewed %i ms ago)",
  async (isCrowded, ageMs, delayMs) => {
    const { nodes } = await holder(isCrowded);
    await cluster.advance(ageMs);
    nodes[0].connection.cut();
    const cutAtMs = cluster.now();
    await cluster.settle();
    while (nodes[1].hellos.length === 0) await cluster.advance(10);
    expect(cluster.now() - cutAtMs).toBe(delayMs);
  },
);

test("a reconnect to a crowded node sends one keep-alive, and repeats it if it is not answered", async () => {
  const { nodes } = await holder(true);
  cluster.scripts["lease.keepalive"] = () => {};
  nodes[0].connection.cut();
  await cluster.advance(1500);
  expect(nodes[1].of("lease.keepalive")).toHaveLength(1);
  await cluster.advance(500);
  expect(nodes[1].of("lease.keepalive")).toHaveLength(2);
});

test("a client of a crowded cluster sits out an election with few requests", async () => {
  const { client, nodes } = await holder(true);
  cluster.scripts["kv.put"] = request => request.fail("NO_QUORUM");
  cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
  const before = nodes[0].requests.length;
  watchFate(client.kv.put("k", "v"));
  await cluster.advance(3000);
  expect(dials()).toEqual([1, 0, 0]);
  expect(nodes[0].requests.length - before).toBeLessThan(15);
});

test("a crowded fleet is even again before each of several kills that are a minute apart", async () => {
  cluster = new Cluster(3);
  cluster.paceMs = FLEET_PACE_MS;
  const endpoints = cluster.nodes.map(({ url }) => url.replace("/v1/ws", ""));
  for (let n = 0; n < 30; n++) {
    const random = randomStream(1, `client ${n}`);
    const platform = { ...cluster.platform, below: (bound: number) => random.below(bound) };
    const client = connectOver(platform, endpoints);
    fleet.push(client);
    watchFate(client.lock(`lock ${n}`).acquire());
  }
  await cluster.advance(6000);
  const homes = open();
  for (const at of [0, 1, 0, 1, 0]) {
    const node = cluster.nodes[at] as FakeNode;
    node.isDown = true;
    for (const connection of node.connections) connection.cut();
    await cluster.advance(8000);
    node.isDown = false;
    await cluster.advance(52_000);
    expect(open()).toEqual(homes);
  }
});

test("a displaced client of a crowded cluster prefers its home when it is displaced again", async () => {
  const { nodes } = await holder(true);
  nodes[0].connection.cut();
  await cluster.advance(2000);
  nodes[1].connection.cut();
  await cluster.advance(2000);
  expect(open()).toEqual([1, 0, 0]);
});

test("a lease is renewed at the third endpoint while two handshakes get no response", async () => {
  const { held, nodes } = await holder(true);
  await cluster.advance(4000);
  nodes[1].isOverloaded = true;
  nodes[2].isOverloaded = true;
  nodes[0].connection.cut();
  await cluster.advance(10_000);
  expect([held.signal.aborted, open()]).toEqual([false, [1, 0, 0]]);
});

test("kept handshakes are closed within 5 s once no call needs a connection", async () => {
  cluster = new Cluster(1);
  cluster.node.isOverloaded = true;
  watchFate(cluster.connect({ timeoutMs: 9000 }).kv.get("k"));
  await cluster.advance(11_000);
  expect(cluster.nodes[0]?.connections[0]?.isOpen).toBe(true);
  await cluster.advance(3000);
  expect(open()).toEqual([0]);
});
