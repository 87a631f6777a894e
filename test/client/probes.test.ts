/** A client leaves a node that is silent or not serving, and stays at a node that is only slow. */
import { afterEach, expect, test } from "vitest";
import { connectOver } from "../../clients/typescript/core/client.js";
import type { Platform } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeNode, type FakeRequest, keepAll, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

const dials = () => cluster.nodes.map(node => node.connections.length);
const open = () => cluster.nodes.map(node => node.connections.filter(one => one.isOpen).length);

async function connected({ size = 3 } = {}) {
  cluster = new Cluster(size);
  cluster.scripts["kv.get"] = request => request.ok({ key: "a", value: "b" });
  cluster.scripts["watch.start"] = request => request.ok({ revision: 1 });
  const log: string[] = [];
  const client = cluster.connect({ timeoutMs: 100_000, logger: { warn: line => log.push(line) } });
  await cluster.outcome(client.kv.get("a"));
  return { client, log, nodes: cluster.nodes as [FakeNode, FakeNode, FakeNode] };
}

test("a holder whose keep-alives are answered sends no probes", async () => {
  const { client, nodes } = await connected();
  await cluster.outcome(client.lock("x").acquire());
  await cluster.advance(60_000);
  expect(nodes[0].probes).toEqual([]);
});

test("a client that only waits probes half as often, and follows the node's pace", async () => {
  const { client, nodes } = await connected();
  const fromMs = cluster.now();
  client.kv.watch({ prefix: "a" });
  await cluster.advance(3500);
  cluster.paceMs = 3000;
  await cluster.advance(7000);
  expect(nodes[0].probes.map(ms => ms - fromMs)).toEqual([
    500, 1000, 1500, 2000, 3000, 4000, 10_000,
  ]);
});

test("a late response does not make a client dial", async () => {
  const { client } = await connected();
  watchFate(client.kv.put("k", "v"));
  await cluster.advance(60_000);
  expect([dials(), client.state]).toEqual([[1, 0, 0], "ready"]);
});

test("a client whose calls time out before a probe is due still leaves a silent node", async () => {
  const { client, nodes } = await connected();
  nodes[0].isDeaf = true;
  for (let call = 0; call < 4; call++) {
    watchFate(client.kv.get("a", { timeoutMs: 100 }));
    await cluster.advance(350);
  }
  expect(open()).toEqual([0, 1, 0]);
});

test("a client leaves a node that is not serving although that node answers its reads", async () => {
  const { client, nodes } = await connected();
  nodes[0].isServing = false;
  watchFate(client.kv.put("k", "v"));
  for (let call = 0; call < 6; call++) await cluster.outcome(client.kv.get("a"));
  expect(open()).toEqual([0, 1, 0]);
});

test("while no node is serving, a watcher stays, backs off and says so", async () => {
  const { client, log, nodes } = await connected();
  client.kv.watch({ prefix: "a" });
  for (const node of nodes) node.isServing = false;
  await cluster.advance(60_000);
  expect([nodes[0].connections[0]?.isOpen, client.state]).toEqual([true, "no-quorum"]);
  expect(nodes[1].connections.length).toBeLessThan(40);
  nodes[2].isServing = true;
  await cluster.advance(3000);
  expect([open(), client.state]).toEqual([[0, 0, 1], "ready"]);
  expect(log).toEqual([expect.stringMatching(/has no quorum/), "holdfast: connected again"]);
});

test.each([{}, { leader: undefined }])(
  "a watch that resumes at a node that is not serving is no recovery (welcome: %o)",
  async welcome => {
    const { client, log, nodes } = await connected();
    client.kv.watch({ prefix: "a" });
    await cluster.advance(100);
    const states: string[] = [];
    client.onState(state => states.push(state));
    for (const node of nodes) Object.assign(node, { isServing: false, welcome });
    nodes[0].isDeaf = true;
    await cluster.advance(30_000);
    expect(states).toEqual(["connecting", "no-quorum"]);
    expect(log).toHaveLength(1);
    for (const node of nodes) Object.assign(node, { isServing: true, welcome: {} });
    await cluster.advance(3000);
    expect([client.state, ...log.slice(1)]).toEqual(["ready", "holdfast: connected again"]);
  },
);

test("a silent connection is kept for a while if no other node responds", async () => {
  const { client, nodes } = await connected({ size: 1 });
  client.kv.watch({ prefix: "a" });
  Object.assign(nodes[0], { isDeaf: true, isDown: true });
  await cluster.advance(10_000);
  expect([open(), client.state]).toEqual([[1], "connecting"]);
  await cluster.advance(2000);
  expect(open()).toEqual([0]);
});

test("a connection that responds before its replacement stays in use", async () => {
  const { client, nodes } = await connected({ size: 2 });
  nodes[0].probeDelayMs = 700;
  nodes[1].isOverloaded = true;
  client.kv.watch({ prefix: "a" });
  await cluster.advance(60_000);
  // Only the first probe is overdue, because later probes allow for the measured delay.
  expect([dials(), open()].flat()).toEqual([1, 1, 1, 0]);
});

test("a client that was blocked does not blame its node", async () => {
  const { client, nodes } = await connected();
  nodes[0].probeDelayMs = 510;
  client.kv.watch({ prefix: "a" });
  await cluster.advance(600);
  cluster.stall(3000);
  await cluster.advance(1000);
  expect(dials()).toEqual([1, 0, 0]);
});

test.each([
  ["name", (choose: (all: string[]) => unknown) => choose(["2", "1", "0"])],
  ["load balancer", () => dials().reduce((sum, one) => sum + one) % 3],
])("a holder behind one %s gets past two frozen nodes", async (_, route) => {
  cluster = new Cluster(3);
  const platform: Platform = {
    ...cluster.platform,
    dial: (_url, events) =>
      cluster.platform.dial(`ws://node${route(all => events.choose?.(all))}:2379/v1/ws`, events),
  };
  const client = connectOver(platform, "holdfast:2379", { ttlMs: 5000 });
  const held = await cluster.outcome(client.lock("x").acquire());
  for (const node of cluster.nodes.slice(0, 2)) node.isDeaf = true;
  await cluster.advance(10_000);
  expect([held.signal.aborted, open()]).toEqual([false, [0, 0, 1]]);
  void client.close();
});

test("a holder gets past two frozen nodes if the balancer's name also has a dead address", async () => {
  cluster = new Cluster(4);
  Object.assign(cluster.nodes[3] as FakeNode, { isDown: true });
  let turn = 0;
  const platform: Platform = {
    ...cluster.platform,
    dial: (_url, events) => {
      const node = events.choose?.(["::1", "127.0.0.1"]) === "::1" ? 3 : turn++ % 3;
      return cluster.platform.dial(`ws://node${node}:2379/v1/ws`, events);
    },
  };
  const client = connectOver(platform, "localhost:2379", { ttlMs: 5000 });
  const held = await cluster.outcome(client.lock("x").acquire());
  for (const node of cluster.nodes.slice(0, 2)) node.isDeaf = true;
  turn = 0;
  await cluster.advance(10_000);
  expect([held.signal.aborted, open()]).toEqual([false, [0, 0, 1, 0]]);
  void client.close();
});

test.each([
  ["a pace", 6000, {}, 6000],
  ["the time for a password", 500, { user: "a", password: "b" }, 3000],
])("while no node is serving, handshakes are %s apart", async (_, paceMs, options, gapMs) => {
  cluster = new Cluster(3);
  cluster.paceMs = paceMs;
  for (const node of cluster.nodes) node.isServing = false;
  cluster.connect(options).kv.watch({ prefix: "a" });
  await cluster.advance(gapMs - 1);
  expect(dials()).toEqual([1, 1, 0]);
  await cluster.advance(1);
  expect(dials()).toEqual([1, 1, 1]);
});

test("a late response to the keep-alive in the hello prevents a further search", async () => {
  const { client, nodes } = await connected();
  const held = await cluster.outcome(client.lock("x").acquire());
  for (const node of nodes) node.isDown = true;
  nodes[0].connection.cut();
  await cluster.advance(9000);
  cluster.scripts["lease.keepalive"] = () => {};
  nodes[1].isDown = false;
  await cluster.advance(500);
  keepAll(nodes[1].of("lease.keepalive")[0] as FakeRequest);
  await cluster.advance(3000);
  expect([held.signal.aborted, dials()]).toEqual([false, [1, 1, 0]]);
});
