/**
 * No node dies, but the network between them fails: around a node, in one direction, for moments,
 * or it is slow. All data between nodes passes proxies (harness/peer-net.ts). Prints the time
 * without service; the limits are those of a busy machine.
 */

import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { type Flow, LOSE, STALL } from "./harness/flow.js";
import { Writer } from "./harness/writer.js";

/** Several election timeouts: enough time for any node that can depose the leader. */
const STEADY_MS = 2_000;

let cluster: Cluster;
let run = 0;

beforeAll(async () => {
  cluster = await Cluster.start(3, [], { proxied: true });
});
afterEach(async () => {
  cluster.net.heal();
  await cluster.ready();
});
afterAll(() => cluster.close());

const writerAt = (nodes: readonly Node[]): Writer =>
  new Writer(
    nodes.map(({ url }) => url),
    `partitions/${run++}/`,
  );

const put = (node: Node, key: string) => node.post("/v1/kv/put", { key, value: `value of ${key}` });

const get = async (node: Node, key: string, consistency = "linearizable"): Promise<number> =>
  (await node.post("/v1/kv/get", { key, consistency })).status;

const knowsNoLeader = (node: Node): Promise<boolean> =>
  cluster.until(
    `${node.name} to know no leader`,
    async () => (await node.status()).leader === undefined,
  );

async function rolesOf(node: Node): Promise<{ leader: string | undefined; term: number }> {
  const { leader, term } = await node.status();
  return { leader, term };
}

/**
 * Waits for a period in which neither leader nor term changed, as `node` sees them. A machine that
 * is too busy for heartbeats may need several attempts; a node that can depose leaders makes every
 * one fail.
 */
async function steady(node: Node): Promise<void> {
  let before = await rolesOf(node);
  let sinceMs = performance.now();
  await cluster.until("a span without an election", async () => {
    const now = await rolesOf(node);
    if (now.leader === undefined || now.leader !== before.leader || now.term !== before.term) {
      sinceMs = performance.now();
    }
    before = now;
    return performance.now() - sinceMs > STEADY_MS;
  });
}

/** Prints the longest wait of `writer` since `sinceMs`, and checks that it lost nothing. */
async function finish(writer: Writer, sinceMs: number, what: string): Promise<void> {
  const gapMs = writer.acknowledged.longestGapMs(sinceMs);
  expect(await writer.stop()).toEqual([]);
  console.log(`${what}: ${gapMs.toFixed(0)} ms without service`);
}

test("a leader cut off from both followers serves nothing and reports it, the others continue, and it follows afterwards", async () => {
  const leader = await cluster.leader();
  const others = cluster.others(leader);
  const { term } = await leader.status();
  await put(leader, "cut/before");
  const writer = writerAt(others);
  await writer.more(20);
  const atMs = performance.now();
  cluster.net.around(leader, STALL);
  // At once, while it still considers itself the leader: the write is appended to its log.
  const early = Promise.all([
    put(leader, "cut/tail"),
    get(leader, "cut/before"),
    leader.post("/v1/lock/acquire", { name: "cut", ttlMs: 5_000 }),
  ]);
  await knowsNoLeader(leader);
  // Now it may only report that nothing was done; and return its own state on request.
  const late = Promise.all([put(leader, "cut/late"), leader.ready()]);
  expect(await get(leader, "cut/before", "serializable")).toBe(200);
  const next = await cluster.leader(others);
  await writer.more(20);
  await finish(writer, atMs, "leader cut off");
  expect((await next.status()).term).toBeGreaterThan(term);

  const [tail, read, lock] = await early;
  const doubt = expect.stringMatching(/OUTCOME_UNKNOWN|NO_QUORUM|UNAVAILABLE/);
  for (const answer of [tail, lock]) {
    expect(answer.status).toBeOneOf([503, 504]);
    expect(answer.body.error).toMatchObject({ code: doubt });
  }
  expect(read).toBe(503);
  const [refused, isReady] = await late;
  expect(refused.body.error).toMatchObject({ outcome: "not-applied", retryable: true });
  expect(isReady).toBe(false);
  await put(next, "cut/after");
  const parted = await next.status();

  cluster.net.heal();
  await cluster.until("the former leader to be ready", () => leader.ready());
  // It cannot have won alone: the term is the same, unless the machine stalled.
  expect((await leader.status()).term - parted.term).toBeLessThan(3);
  for (const node of cluster.nodes) {
    expect(await get(node, "cut/after"), node.name).toBe(200);
    expect(await get(node, "cut/tail"), node.name).toBe(404);
    expect(await get(node, "cut/late"), node.name).toBe(404);
  }
});

test("a leader that receives nothing steps down, and one that the others can hear replaces it", async () => {
  const leader = await cluster.leader();
  const others = cluster.others(leader);
  const writer = writerAt(others);
  await writer.more(20);
  const atMs = performance.now();
  for (const other of others) cluster.net.oneWay(other, leader, STALL);
  await cluster.leader(others);
  const late = Promise.all([put(leader, "deaf"), leader.ready()]);
  await writer.more(20);
  await finish(writer, atMs, "leader that hears nobody");
  // Its own requests for votes arrive, and change nothing.
  await steady(others[0] as Node);
  const [refused, isReady] = await late;
  expect([refused.status, isReady]).toEqual([503, false]);
});

test("a leader that nobody hears is replaced, learns it, and answers no read meanwhile", async () => {
  const leader = await cluster.leader();
  const others = cluster.others(leader);
  const writer = writerAt(others);
  await put(leader, "mute");
  await writer.more(20);
  const atMs = performance.now();
  for (const other of others) cluster.net.oneWay(leader, other, STALL);
  // Whatever it considers itself: a read needs a confirmation by others that it cannot get.
  const reads = Promise.all([get(leader, "mute"), get(leader, "mute")]);
  await cluster.leader(others);
  await writer.more(20);
  await cluster.until("it to lead no more", async () => {
    const { leader: known, nodeId } = await leader.status();
    return known !== nodeId;
  });
  await finish(writer, atMs, "leader whom nobody hears");
  await steady(others[0] as Node);
  expect(await reads).toEqual([503, 503]);
});

/**
 * Disconnects a follower from the leader alone, while nobody writes, so that its log is up to date;
 * it asks the reachable node for a vote every election timeout. Returns whether the leader stayed.
 */
async function leaderStays(): Promise<boolean> {
  const leader = await cluster.leader();
  const [cutOff, reached] = cluster.others(leader) as [Node, Node];
  await cluster.until("it to have all there is", async () => {
    return (await cutOff.status()).commitIndex === (await leader.status()).commitIndex;
  });
  const before = await rolesOf(reached);
  const stayed = async () => {
    const now = await rolesOf(reached);
    return now.leader === before.leader && now.term === before.term;
  };
  cluster.net.between(leader, cutOff, STALL);
  await cluster.until("it to have lost the leader", async () => {
    return (await cutOff.status()).leader !== before.leader;
  });
  const late = put(cutOff, "asymmetric");
  await steady(reached);
  const writer = writerAt([leader, reached]);
  await writer.more(20);
  const atMs = performance.now();
  const { body } = await late;
  if (await stayed()) expect(body.error).toMatchObject({ outcome: "not-applied" });
  cluster.net.heal();
  await cluster.until("it to be ready", () => cutOff.ready());
  await steady(reached);
  await finish(writer, atMs, "follower cut from the leader alone, then back");
  return stayed();
}

test("a follower cut off from the leader alone cannot depose it, nor after it is reconnected", async () => {
  let tries = 1;
  // A machine that is too busy for heartbeats may cause an election, but not every time.
  while (!(await leaderStays())) expect(++tries).toBeLessThan(6);
});

test("a follower with unstable connections, failing in every way, disturbs nobody and catches up", async () => {
  const leader = await cluster.leader();
  const [flapping, other] = cluster.others(leader) as [Node, Node];
  const { term } = await leader.status();
  const writer = writerAt([leader, other]);
  await writer.more(20);
  const atMs = performance.now();
  const ways: (() => void)[] = [
    () => cluster.net.around(flapping, STALL),
    () => cluster.net.around(flapping, LOSE),
    () => everyWay(flapping, "to", STALL),
    // Half-open: dialled again, accepted, and never answered.
    () => {
      cluster.net.around(flapping, STALL);
      for (const node of [leader, other]) cluster.net.cut(flapping, node, "reset");
    },
    () => {
      cluster.net.around(flapping, STALL);
      for (const node of [leader, other]) cluster.net.cut(flapping, node, "fin");
    },
    () => cluster.net.around(flapping, { kind: "trickle", bytes: 3, everyMs: 400 }),
  ];
  for (const breakLinks of ways) {
    breakLinks();
    await knowsNoLeader(flapping);
    await writer.more(5);
    cluster.net.heal();
    await cluster.until("the flapping one to be back", () => flapping.ready());
  }
  // And connections that are closed but may be dialled again at once.
  for (let cut = 0; cut < 10; cut++) {
    for (const node of [leader, other]) cluster.net.cut(flapping, node, cut % 2 ? "fin" : "reset");
    await writer.more(2);
  }
  await cluster.until("the flapping one to be ready", () => flapping.ready());
  await finish(writer, atMs, "flapping follower");
  // Otherwise each failure would have caused a new term.
  expect((await leader.status()).term - term).toBeLessThan(ways.length);
  const { revision } = await leader.status();
  await cluster.until("it to have caught up", async () => {
    return (await flapping.status()).revision >= revision;
  });
});

function everyWay(node: Node, direction: "to" | "from", flow: Flow): void {
  for (const other of cluster.others(node)) {
    if (direction === "to") cluster.net.oneWay(other, node, flow);
    else cluster.net.oneWay(node, other, flow);
  }
}

test("connections of 100 ms each way and more: the leader stays, writes and reads continue, a dead leader is replaced", async () => {
  cluster.net.everywhere({ kind: "delay", ms: 100, jitterMs: 20 });
  const leader = await cluster.leader();
  const writer = writerAt(cluster.nodes);
  await writer.more(5);
  await steady(leader);
  const { nodes } = cluster;
  await Promise.all(nodes.map(node => put(node, `slow/${node.name}`)));
  const reads = nodes.flatMap(reader => nodes.map(({ name }) => get(reader, `slow/${name}`)));
  expect(await Promise.all(reads)).toEqual(Array(nodes.length ** 2).fill(200));
  const atMs = performance.now();
  await leader.kill();
  await writer.more(5);
  await finish(writer, atMs, "leader killed on slow links");
  leader.start();
  await cluster.ready();
});

test("why prefers a node with a quorum to a node that is cut off", async () => {
  const leader = await cluster.leader();
  const [alone] = cluster.others(leader) as [Node, Node];
  cluster.net.around(alone, STALL);
  await knowsNoLeader(alone);
  const hasLeader = async (...nodes: Node[]): Promise<boolean> => {
    const endpoints = nodes.map(({ url }) => url).join();
    const { out } = await new Holdfast(["why", "--json"], { endpoints }).ended;
    return JSON.parse(out).cluster.hasLeader;
  };
  expect(await hasLeader(alone)).toBe(false);
  // Each command begins with a random endpoint.
  for (let round = 0; round < 4; round++) expect(await hasLeader(alone, leader)).toBe(true);
});
