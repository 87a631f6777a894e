/** Which node a client connects to, and how it reconnects when it is one of many. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Client } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeNode, watchFate } from "./cluster.js";

let cluster: Cluster;
let home: FakeNode;
let leader: FakeNode;

beforeEach(() => {
  cluster = new Cluster(3);
  [home, leader] = cluster.nodes as [FakeNode, FakeNode];
  const leaderUrls = ["http://node1:2379"];
  for (const [at, node] of cluster.nodes.entries())
    node.welcome = { nodeId: `a${at}`, leader: "a1", leaderUrls };
  cluster.scripts["kv.put"] = request => request.ok({ key: "k", revision: 1 });
  cluster.scripts["cluster.status"] = request => {
    const members = [{ id: "a1", clientUrls: leaderUrls }];
    request.ok({ ...request.connection.node.welcome, state: "ready", members });
  };
});
afterEach(() => cluster.close());

async function becomeBusy(client: Client): Promise<void> {
  for (let n = 0; n < 50; n++) watchFate(client.kv.put("k", "v"));
  await cluster.advance(10);
}

test("a quiet client stays at a follower, and a busy client moves to the leader and back", async () => {
  const client = await cluster.connectWithLease();
  await cluster.advance(5000);
  expect(leader.hellos).toEqual([]);
  const states: string[] = [];
  client.onState(state => states.push(state));
  await becomeBusy(client);
  expect([home.connection.isOpen, leader.connection.isOpen]).toEqual([false, true]);
  await cluster.advance(70_000);
  expect([home.connection.isOpen, leader.connection.isOpen]).toEqual([true, false]);
  expect(states).toEqual([]);
});

test("a move reports a lock that was lost during the move", async () => {
  const client = cluster.connect();
  const held = await cluster.outcome(client.lock("a").acquire());
  cluster.scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "broken" });
  await becomeBusy(client);
  expect(leader.of("lock.check")).toHaveLength(1);
  expect(held.signal.aborted).toBe(true);
});

test("a move to a node of another cluster is cancelled and does not affect a lock", async () => {
  const client = cluster.connect();
  const held = await cluster.outcome(client.lock("a").acquire());
  leader.welcome = { ...leader.welcome, clusterId: "other", paceMs: 1000, serving: true };
  leader.receive = (connection, [, keepAlive]) => {
    const { leases } = (keepAlive as { params: { leases: string[] } }).params;
    const ended = leases.map(lease => ({ lease, ended: { reason: "forgotten" } }));
    connection.send({ welcome: leader.welcome }, { id: keepAlive?.id, ok: { leases: ended } });
  };
  await becomeBusy(client);
  expect([home.connection.isOpen, leader.connection.isOpen]).toEqual([true, false]);
  expect(held.signal.aborted).toBe(false);
});

test("a move is cancelled if a write stays unanswered, and the held requests are sent", async () => {
  const client = await cluster.connectWithLease();
  watchFate(client.kv.delete("unanswered"));
  await becomeBusy(client);
  const later = watchFate(client.kv.put("k", "v"));
  await cluster.advance(100);
  expect(later).toEqual({});
  await cluster.advance(200);
  expect(later).toHaveProperty("value");
  expect(leader.hellos).toEqual([]);
});

test("a reconnect renews the leases in its first frame", async () => {
  await cluster.connectWithLease();
  await cluster.advance(2000);
  home.connection.cut();
  await cluster.advance(100);
  expect(leader.connection.frames[0]?.[1]).toMatchObject({ op: "lease.keepalive" });
});

test("a client of a large fleet waits for an overloaded node, but dials another in time", async () => {
  cluster.paceMs = 6000;
  const client = await cluster.connectWithLease();
  await cluster.advance(2000);
  leader.isOverloaded = true;
  home.connection.cut();
  await cluster.advance(4500);
  expect(cluster.nodes[2]?.connections).toEqual([]);
  await cluster.advance(600);
  expect(client.state).toBe("ready");
});

test.each([0, 1])("the clients of a failed node spread over all other nodes (%i)", async drawn => {
  await cluster.connectWithLease();
  await cluster.advance(2000);
  cluster.platform.below = () => drawn;
  home.connection.cut();
  await cluster.advance(100);
  expect(cluster.nodes[1 + drawn]?.connection.isOpen).toBe(true);
});

test("a busy client stays at its preferred endpoint, and returns there after a failure", async () => {
  const near = cluster.nodes[2] as FakeNode;
  const client = cluster.connect({ preferredEndpoints: "NODE2:2379" });
  await becomeBusy(client);
  await cluster.advance(2000);
  expect(cluster.nodes.map(node => node.hellos.length)).toEqual([0, 0, 1]);
  near.connection.cut();
  for (let second = 0; second < 12; second++) {
    await becomeBusy(client);
    await cluster.advance(1000);
  }
  expect(cluster.nodes.map(node => node.hellos.length)).toEqual([1, 0, 2]);
  expect(near.connection.isOpen).toBe(true);
});

test.each([
  ["a partition worker", true, (hf: Client) => hf.partitions("p", { count: 1 }).work(() => {})],
  ["a watcher", false, (hf: Client) => hf.kv.watch({ key: "k" })[Symbol.asyncIterator]().next()],
])("whether %s returns to its preferred endpoint: %s", async (_who, returns, start) => {
  const near = cluster.nodes[2] as FakeNode;
  cluster.scripts["partition.join"] = request => request.ok({});
  near.isDown = true;
  watchFate<unknown>(start(cluster.connect({ preferredEndpoints: "node2:2379" })));
  await cluster.advance(1000);
  const streams = cluster.nodes.flatMap(node => [
    ...node.of("partition.observe"),
    ...node.of("watch.start"),
  ]);
  expect(streams).toHaveLength(1);
  streams[0]?.connection.send({ id: streams[0].id, ok: { revision: 1 } });
  near.isDown = false;
  await cluster.advance(60_000);
  expect(near.connections.at(-1)?.isOpen === true).toBe(returns);
});

test("a preferred endpoint must be one of the endpoints", () => {
  expect(() => cluster.connect({ preferredEndpoints: "node7:2379" })).toThrow(
    /"node7:2379" is not/,
  );
});

test("a quiet client asks the leader to remove a member", async () => {
  const client = await cluster.connectWithLease();
  watchFate(client.cluster.remove("n0"));
  await cluster.advance(10);
  expect([home, leader].map(node => node.of("cluster.remove").length)).toEqual([0, 1]);
});
