import { expect, test } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

/** The notices that a node has printed since the last call. */
const told = (node: { notes: string[] }): string[] => node.notes.splice(0);

test("elections, a lost majority, and members that leave and return have one line each", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const leader = cluster.leader();
  const [left, gone] = cluster.followers() as [typeof leader, typeof leader];
  const { term } = leader.running.leadership();
  expect(told(leader)).toEqual([
    `this node became leader in term ${term}: no leader was in contact for an election timeout`,
  ]);
  expect(told(left)).toEqual([
    expect.stringMatching(`^${leader.name} \\([0-9a-f]+\\) became leader in term ${term}$`),
  ]);

  gone.kill();
  cluster.advance(3_000);
  expect(told(leader)).toEqual([
    expect.stringMatching(`^${gone.name} \\(.+\\) cannot be reached: .*nobody listens`),
  ]);
  gone.start();
  cluster.until(() => gone.isUp && gone.running.leadership().leader !== null, "it is back");
  cluster.advance(100);
  expect(told(leader)).toEqual([
    expect.stringMatching(`^${gone.name} \\(.+\\) is back after 3 s$`),
  ]);

  told(left);
  leader.kill();
  cluster.leader();
  const next = cluster.leader();
  expect(told(next)).toContainEqual(expect.stringMatching(/the connection to the leader closed$/));
  (next === left ? gone : left).kill();
  cluster.advance(3_000);
  const lines = told(next);
  expect(lines).toContainEqual(
    expect.stringMatching(/^lost leadership in term \d+: no response from a majority/),
  );
  expect(lines.filter(line => line.startsWith("no leader for a second"))).toHaveLength(1);
  expect(lines.filter(line => line.includes("cannot be reached"))).toHaveLength(2);
});

test("a leader that is removed says so, and not that it lost its majority", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  const leader = cluster.leader();
  const self = leader.running.members().find(({ name }) => name === leader.name);
  if (self === undefined) throw new Error("the leader is a member");
  told(leader);
  leader.running.changeMembers({ kind: "remove", member: self.id }, () => undefined);
  cluster.until(() => leader.host.failures.length > 0, "it ends");
  const lines = told(leader).filter(line => line.startsWith("lost leadership"));
  expect(lines).toEqual([expect.stringMatching(/: this node was removed from the cluster$/)]);
});

test("a new member that nobody knows says once what it waits for", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.leader();
  const node = cluster.newcomer("d");
  node.start();
  cluster.advance(3_000);
  expect(told(node)).toEqual([expect.stringMatching(/^cannot join the cluster yet: no member d/)]);
});

test("a member that lost its data and starts a cluster of its own reports what happened", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  const [lost] = cluster.followers();
  if (lost === undefined) throw new Error("there are followers");
  lost.kill();
  lost.wipe();
  lost.start({ names: [lost.name] });
  cluster.advance(3_000);
  const isWarning = (line: string): boolean =>
    line.startsWith("another cluster expects a member at");
  expect(told(lost).filter(isWarning)).toHaveLength(1);
});

test("a restarted member does not report members that were removed", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  const [node, gone] = cluster.followers() as [TestNode, TestNode];
  const leader = cluster.leader();
  const member = leader.running.members().find(({ name }) => name === gone.name);
  if (member === undefined) throw new Error("it is a member");
  leader.running.changeMembers({ kind: "remove", member: member.id }, () => undefined);
  cluster.until(() => gone.host.failures.length > 0, "it ends");
  gone.kill();
  leader.kill();
  node.kill();
  // Alone it cannot commit, so it does not apply its removal again.
  told(node);
  node.start();
  cluster.advance(3_000);
  const lines = told(node).filter(line => line.includes("cannot be reached"));
  expect(lines).toEqual([expect.stringMatching(`^${leader.name} `)]);
});
