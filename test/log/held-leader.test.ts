/** Leadership moves to a member that can serve, and stays put while no member can. */
import { afterEach, describe, expect, test, vi } from "vitest";
import type { NodeId } from "../../src/base/ids.js";
import { HeldLeader } from "../../src/log/held-leader.js";
import { LeadershipTransfer } from "../../src/log/leadership-transfer.js";
import { Links } from "../../src/log/links.js";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

afterEach(() => void vi.restoreAllMocks());

const idOf = (node: TestNode) => node.running.status().nodeId;
const termOf = (node: TestNode) => node.running.status().term;
const leads = (node: TestNode) => node.running.status().leader === idOf(node);
const inOrderOfId = (nodes: readonly TestNode[]) => nodes.toSorted((a, b) => idOf(a) - idOf(b));

/** Starts a cluster that keeps only a few entries in memory. Its followers are in order of ID. */
function started(size: number) {
  const raft = { ...TEST_LIMITS.raft, tailBytes: 3_000, laggingTailBytes: 5_000 };
  const cluster = new Cluster(["a", "b", "c", "d", "e"].slice(0, size), 1, { raft });
  cluster.startAll();
  const leader = cluster.leader();
  cluster.advance(500);
  return { cluster, leader, followers: inOrderOfId(cluster.followers()) };
}

function write(cluster: Cluster): void {
  for (let n = 0; n < 20; n += 1) {
    cluster.append("x".repeat(1_000));
    cluster.advance(10);
  }
  cluster.advance(1_000);
}

/** Makes followers load the leader's snapshot, and waits until they have all later entries. */
function loadSnapshot(cluster: Cluster, ...nodes: readonly TestNode[]): void {
  const leader = cluster.leader();
  for (const node of nodes) {
    cluster.sendAway(node);
    write(cluster);
    cluster.until(leader.snapshot(), "a snapshot");
    node.start();
    const restore = vi.spyOn(node.host, "restore").mockImplementation(() => {});
    cluster.until(() => restore.mock.calls.length > 0, "the load");
    cluster.advance(1_000);
  }
}

/** Restarts all nodes. Each node replays its log only once it is in the returned set. */
function restartAll(cluster: Cluster): Set<TestNode> {
  const ready = new Set<TestNode>();
  write(cluster);
  for (const node of cluster.nodes) node.kill();
  for (const node of cluster.nodes) {
    node.start();
    Object.assign(node.host, { isPaused: () => !ready.has(node) });
  }
  cluster.until(() => cluster.nodes.some(node => idOf(node) !== 0 && leads(node)), "a leader");
  return ready;
}

function moveLeadership(cluster: Cluster, to: TestNode): void {
  cluster.leader().running.transferLeadership(idOf(to), () => {});
  cluster.until(() => leads(to), "the transfer");
}

/** Hides the reports of `nodes`, as if the nodes ran a release that sends none. */
function withoutReports(...nodes: readonly TestNode[]): void {
  const ids = nodes.map(idOf);
  const { isLoading } = Links.prototype;
  vi.spyOn(Links.prototype, "isLoading").mockImplementation(function (this: Links, id) {
    return ids.includes(id) ? undefined : isLoading.call(this, id);
  });
}

const untilServes = (cluster: Cluster, node: TestNode, withinMs: number) =>
  cluster.until(() => cluster.serving() === node, `${node.name} serves`, withinMs);

describe("a leader that is loading a snapshot", () => {
  test("hands over to the ready member after the old leader has crashed", () => {
    const { cluster, leader, followers } = started(3);
    const [ready, loading] = followers as [TestNode, TestNode];
    loadSnapshot(cluster, loading);
    leader.kill();
    cluster.until(() => leads(loading), "the election");
    untilServes(cluster, ready, 700);
  });

  test("passes over members that are loading, dead or silent", () => {
    const { cluster, leader, followers } = started(5);
    const [dead, silent, other, loading] = followers as [TestNode, TestNode, TestNode, TestNode];
    loadSnapshot(cluster, other, loading);
    moveLeadership(cluster, loading);
    dead.kill();
    cluster.network.isolate(silent.name, [loading.name]);
    untilServes(cluster, leader, 700);
  });

  test("hands over to a lagging member once that member has caught up", () => {
    const { cluster, leader, followers } = started(3);
    const [lagging, loading] = followers as [TestNode, TestNode];
    loadSnapshot(cluster, loading);
    cluster.syncMs = name => (name === lagging.name ? 2_000 : 1);
    cluster.append("last");
    moveLeadership(cluster, loading);
    leader.kill();
    cluster.syncMs = () => 1;
    untilServes(cluster, lagging, 3_000);
  });

  test.each([{}, { standby: true } as const])("never chooses a learner %o", standby => {
    const { cluster, leader, followers } = started(3);
    const [other, loading] = followers as [TestNode, TestNode];
    leader.host.onWanted = () => leader.snapshot();
    const peerUrls = ["http://n:2380"];
    leader.running.changeMembers({ kind: "add", name: "n", peerUrls, ...standby }, () => {});
    const learner = cluster.newcomer("n");
    learner.start({ names: [...cluster.names, "n"] });
    cluster.append("joined");
    cluster.untilAllHave("joined");
    loadSnapshot(cluster, other, loading);
    moveLeadership(cluster, loading);
    leader.kill();
    const term = termOf(loading);
    const chosen = vi.spyOn(LeadershipTransfer.prototype, "begin");
    cluster.advance(5_000);
    expect(chosen).not.toHaveBeenCalled();
    expect([leads(loading), termOf(loading)]).toEqual([true, term]);
  });

  test("prefers a member that reports that it is ready to a member that reports nothing", () => {
    const { cluster } = started(3);
    const [old, ready, loading] = inOrderOfId(cluster.nodes) as [TestNode, TestNode, TestNode];
    moveLeadership(cluster, ready);
    withoutReports(old);
    loadSnapshot(cluster, old, loading);
    moveLeadership(cluster, loading);
    untilServes(cluster, ready, 700);
  });

  test("hands over to a member that reports nothing, but only after 3 s", () => {
    const { cluster, leader, followers } = started(3);
    const [old, loading] = followers as [TestNode, TestNode];
    withoutReports(old, leader);
    loadSnapshot(cluster, loading);
    moveLeadership(cluster, loading);
    cluster.advance(2_800);
    expect(cluster.serving()).toBeNull();
    cluster.until(() => cluster.serving() !== null, "a serving leader", 400);
  });
});

describe("a graceful stop", () => {
  test.each([0, 1])("passes over follower %i, which is loading a snapshot", at => {
    const { cluster, leader, followers } = started(3);
    loadSnapshot(cluster, followers[at] as TestNode);
    leader.stop();
    untilServes(cluster, followers[1 - at] as TestNode, 50);
  });

  test("chooses a loading member if there is no other", () => {
    const { cluster, leader, followers } = started(3);
    loadSnapshot(cluster, ...followers);
    cluster.until(leader.stop(), "the stop", 50);
    cluster.until(() => followers.some(leads), "a successor", 50);
    expect(followers.map(node => node.running.status().failovers)).toEqual([0, 0]);
  });

  test("prefers the longest log to a member that reports that it is ready", () => {
    const { cluster, leader, followers } = started(3);
    const [lagging, old] = followers as [TestNode, TestNode];
    withoutReports(old);
    cluster.syncMs = name => (name === lagging.name ? 5_000 : 1);
    write(cluster);
    leader.stop();
    cluster.until(() => leads(old), "the transfer", 50);
  });
});

const POSITIONS = [3, 5].flatMap(size => Array.from({ length: size }, (_, at) => [size, at]));

describe.each(POSITIONS)("in a cluster of %i in which only member %i can serve", (size, at) => {
  test("no leader changes while all members replay, and then that member serves at once", () => {
    const { cluster } = started(size);
    const ready = restartAll(cluster);
    cluster.advance(200);
    const terms = cluster.nodes.map(termOf);
    cluster.advance(7_000);
    expect(cluster.nodes.map(termOf)).toEqual(terms);
    const first = inOrderOfId(cluster.nodes)[at] as TestNode;
    ready.add(first);
    untilServes(cluster, first, 500);
  });

  test("leadership reaches that member although the others do not report their trouble", () => {
    const { cluster } = started(size);
    const able = inOrderOfId(cluster.nodes)[at] as TestNode;
    const held = cluster.nodes.filter(node => node !== able);
    for (const { host } of held) Object.assign(host, { mayApply: () => false });
    cluster.append("held");
    untilServes(cluster, able, 60_000);
  });
});

test("a held leader waits in full before each attempt, and gives each successor a turn", () => {
  const applyQueue = { isHeld: true, isLoading: false };
  const chosen: unknown[] = [];
  const held = new HeldLeader({
    raft: { role: "leader" },
    applyQueue,
    transfer: { begin: to => void chosen.push(to), readySuccessors: () => [1, 2] as NodeId[] },
    links: { isLoading: () => false },
    patienceTicks: 10,
    shortPatienceTicks: 1,
  });
  for (let tick = 0; tick < 50; tick += 1) held.ticked(1);
  expect(chosen).toEqual([1, 2, 1, 2, 1]);
  applyQueue.isHeld = false;
  held.ticked(1);
  applyQueue.isHeld = true;
  held.ticked(10);
  expect(chosen.slice(5)).toEqual([1]);
});
