/** The addresses that members announce, and members that restart at another address. */
import { describe, expect, test } from "vitest";
import { logIndex, nodeId } from "../../src/base/ids.js";
import { PeerAddresses } from "../../src/log/peer-addresses.js";
import type { ChangeOutcome } from "../../src/log/port/index.js";
import { MEMBER_ROLE } from "../../src/raft/message/index.js";
import { Cluster, type TestNode } from "./cluster.js";

const urlOf = (seenBy: TestNode, name: string): string | undefined =>
  seenBy.running
    .members()
    .find(member => member.name === name)
    ?.peerUrls.join();

describe("a member at another address", () => {
  test("is found there, becomes active, and the log contains the new address", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.startAll();
    cluster.append("one");
    cluster.untilAllHave("one");
    const [moved] = cluster.followers() as [TestNode];
    moved.kill();
    cluster.append("two");
    moved.start({ ports: { [moved.name]: 2480 } });
    cluster.untilAllHave("two");
    const { name } = moved;
    cluster.until(
      () => cluster.up.every(node => urlOf(node, name) === `http://${name}:2480`),
      "all know where it is",
    );
    const leader = cluster.leader();
    expect(leader.notes.join("\n")).toMatch(
      `has moved from http://${name}:2380 to http://${name}:2480`,
    );
    // From now on it learns the address from the log alone.
    leader.kill();
    cluster.append("three");
    cluster.untilAllHave("three");
  });

  test("is found by the flags if others have moved as well", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.startAll();
    cluster.append("one");
    cluster.untilAllHave("one");
    for (const node of cluster.nodes) node.kill();
    for (const node of cluster.nodes) node.start({ ports: { a: 2480, b: 2481, c: 2482 } });
    cluster.append("two");
    cluster.untilAllHave("two");
  });

  test.each([
    ["new addresses", { a: 2480, b: 2481, c: 2482 }],
    ["one new address", { a: 2480, b: 2380, c: 2380 }],
    ["two new addresses", { a: 2380, b: 2481, c: 2482 }],
  ])("is recorded even if it leads after a restart with %s", (_, ports) => {
    const cluster = new Cluster(["a", "b", "c"]);
    cluster.startAll();
    cluster.append("one");
    cluster.untilAllHave("one");
    for (const node of cluster.nodes) node.kill();
    for (const node of cluster.nodes) node.start({ ports });
    const isRecorded = (node: TestNode): boolean =>
      node.isUp &&
      Object.entries(ports).every(([name, port]) => urlOf(node, name) === `http://${name}:${port}`);
    cluster.until(() => cluster.nodes.every(isRecorded), "all addresses are in the log");
  });

  test("that is alone writes its address itself", () => {
    const cluster = new Cluster(["a"]);
    const [a] = cluster.nodes as [TestNode];
    a.start();
    cluster.append("one");
    a.kill();
    a.start({ ports: { a: 2480 } });
    cluster.until(() => a.isUp && urlOf(a, "a") === "http://a:2480", "its new address");
  });
});

test("a URL that an operator writes before the member moves stays", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const leader = cluster.leader();
  const [member] = cluster.followers() as [TestNode];
  const { nodeId: id } = member.running.status();
  const moved = `http://${member.name}:2480`;
  let outcome: ChangeOutcome | null = null;
  const change = { kind: "update", member: id, peerUrls: [moved] } as const;
  leader.running.changeMembers(change, done => {
    outcome = done;
  });
  cluster.until(() => outcome !== null, "the change");
  expect(outcome).toMatchObject({ ok: true });
  // It restarts once more where it was, so all connect to it anew.
  member.kill();
  cluster.advance(1_000);
  member.start();
  cluster.append("two");
  cluster.untilAllHave("two");
  cluster.advance(5_000);
  expect(cluster.up.map(node => urlOf(node, member.name))).toEqual([moved, moved, moved]);

  member.kill();
  member.start({ ports: { [member.name]: 2480 } });
  cluster.append("three");
  cluster.untilAllHave("three");
});

test("a leader does not replace its next URL with the URL in its flags", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const leader = cluster.leader();
  const next = `http://${leader.name}:2480`;
  const { nodeId: member } = leader.running.status();
  leader.running.changeMembers({ kind: "update", member, peerUrls: [next] }, () => {});
  cluster.until(() => cluster.up.every(node => urlOf(node, leader.name) === next), "the change");
  // The restarted follower reaches the leader at the former URL.
  const [follower] = cluster.followers() as [TestNode];
  follower.kill();
  follower.start();
  cluster.append("two");
  cluster.untilAllHave("two");
  const [other] = cluster.followers().filter(node => node !== follower) as [TestNode];
  other.kill();
  other.start();
  cluster.advance(5_000);
  expect(cluster.leader()).toBe(leader);
  expect(cluster.up.map(node => urlOf(node, leader.name))).toEqual([next, next, next]);
});

test("a member that restarts before its move keeps its next URL when it leads", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const [leader, [moving, other]] = [cluster.leader(), cluster.followers() as [TestNode, TestNode]];
  const next = `http://${moving.name}:2480`;
  const { nodeId: member } = moving.running.status();
  leader.running.changeMembers({ kind: "update", member, peerUrls: [next] }, () => {});
  cluster.until(() => cluster.up.every(node => urlOf(node, moving.name) === next), "the change");
  cluster.advance(3_000);
  moving.kill();
  moving.start();
  cluster.append("two");
  cluster.untilAllHave("two");
  cluster.advance(5_000);
  leader.running.transferLeadership(member, () => {});
  cluster.until(() => cluster.serving() === moving, "the transfer");
  // The restarted follower reaches the new leader at the former URL.
  for (let restarts = 0; restarts < 2; restarts++) {
    other.kill();
    other.start();
    cluster.advance(5_000);
  }
  expect(urlOf(moving, moving.name)).toBe(next);
});

test("a member tells a peer that cannot connect back from a peer that is down", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const [member, peer] = cluster.followers() as [TestNode, TestNode];
  const { nodeId: id } = peer.running.status();
  const seen = () => member.running.status().peers.find(one => one.id === id);
  expect(seen()).toEqual({ id, connected: true, halfLinked: false });
  member.kill();
  member.start({ listenPort: 2480 });
  cluster.until(() => member.isUp && seen()?.halfLinked === true, "the peer accepts");
  expect(seen()?.connected).toBe(false);
  peer.kill();
  cluster.until(() => seen()?.halfLinked === false, "the peer is down");
});

test("missing flags do not mean that a member has moved to loopback", () => {
  const addresses = new PeerAddresses([{ name: "a", peerUrls: ["http://127.0.0.1:2380"] }]);
  const a = { id: nodeId(1), name: "a", role: MEMBER_ROLE.voter, since: logIndex(0) };
  const at = (...peerUrls: string[]) => ({ ...a, peerUrls, clientUrls: [], incarnation: "" });
  expect(addresses.own(at("http://n1:2380"))).toEqual(["http://n1:2380"]);
  expect(addresses.now(at("http://0.0.0.0:2380"))).toEqual(["http://127.0.0.1:2380"]);
});

test("more client URLs than a hello can contain do not prevent a cluster from forming", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  const long = (node: TestNode): string[] =>
    Array.from({ length: 16 }, (_, at) => `http://${"x".repeat(260)}.${node.name}${at}:2379`);
  for (const node of cluster.nodes) node.start({ clientUrls: long(node) });
  cluster.append("one");
  cluster.untilAllHave("one");
  expect(cluster.node("a").notes.join()).toMatch(/only 1\d of the 16 client URLs/);
});
