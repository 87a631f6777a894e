/** Which removed members a starting node contacts, after `--force-new-cluster` or a removal. */
import { beforeEach, describe, expect, test } from "vitest";
import type { ChangeOutcome, LogMember, MemberChange } from "../../src/log/port/index.js";
import { Cluster, TestNode } from "./cluster.js";

const FORCED = { forceNewCluster: new TextEncoder().encode("forced") };
let cluster: Cluster;
/** The pairs of hosts that have exchanged anything. */
let contacts: Set<string>;

beforeEach(() => {
  cluster = new Cluster(["a", "b", "c"]);
  contacts = new Set();
  cluster.network.delayBetween = (from, to) => {
    contacts.add([from, to].sort().join());
    return 1;
  };
  cluster.startAll();
  cluster.append("before");
  cluster.untilAllHave("before");
  const leader = cluster.leader();
  leader.host.onWanted = () => void leader.snapshot();
  change(leader, { ...addition("far"), standby: true });
  cluster.newcomer("far").start();
  cluster.untilAllHave("before");
  cluster.advance(1_000);
});

function change(leader: TestNode, wanted: MemberChange): void {
  const outcomes: ChangeOutcome[] = [];
  leader.running.changeMembers(wanted, outcome => void outcomes.push(outcome));
  cluster.until(() => outcomes.length > 0, `an answer to ${wanted.kind}`);
  expect(outcomes).toMatchObject([{ ok: true }]);
}

const addition = (name: string) =>
  ({ kind: "add", name, peerUrls: [`http://${name}:2380`] }) as const;
const removal = ({ running }: TestNode, name: string): MemberChange => ({
  kind: "remove",
  member: (running.members().find(one => one.name === name) as LogMember).id,
});
const failuresOf = ({ host, started }: TestNode): string[] =>
  [...host.failures, started?.failure ?? []].flat().map(({ code }) => code);
const contactsOf = (host: string): string[] => [...contacts].filter(pair => pair.includes(host));

function untilLeads(node: TestNode): void {
  cluster.until(() => node.running.leadership().serving, `${node.name} leads`);
  cluster.advance(3_000);
}

describe.each([
  ["the leader", () => cluster.leader()],
  ["a follower", () => cluster.followers()[0] as TestNode],
  ["a standby", () => cluster.node("far")],
])("forcing a new cluster from %s", (_, choose) => {
  let source: TestNode;
  let copy: TestNode;

  beforeEach(() => {
    source = choose();
    copy = new TestNode(cluster, "copy");
    copy.disk = source.disk.copy(cluster.diskOptions("copy"));
    // Slow syncs leave time for handshakes before the forced configuration is applied.
    cluster.syncMs = () => 20;
  });

  const startCopy = (flags = {}): void =>
    copy.start({ as: source.name, names: ["copy"], nameAt: { copy: source.name }, ...flags });

  test("in a copy leaves the original cluster running", () => {
    startCopy(FORCED);
    untilLeads(copy);
    source.kill();
    cluster.advance(5_000);
    source.start();
    cluster.append("after");
    cluster.untilAllHave("after");
    expect([copy, ...cluster.nodes].flatMap(failuresOf)).toEqual([]);
    expect(contactsOf("copy")).toEqual([]);
  });

  test("in a copy contacts no member after a crash and a start without the flag", () => {
    startCopy(FORCED);
    cluster.until(() => copy.notes.join().includes("forced a new"), "the entries are written");
    copy.crash();
    startCopy();
    untilLeads(copy);
    expect(contactsOf("copy")).toEqual([]);
  });

  test("in a copy that grows and restarts contacts only its new member", () => {
    startCopy(FORCED);
    untilLeads(copy);
    change(copy, addition("new"));
    copy.crash();
    startCopy();
    untilLeads(copy);
    copy.host.onWanted = () => void copy.snapshot();
    const added = new TestNode(cluster, "new", "existing");
    added.start({ names: ["copy"] });
    cluster.untilAllHave("forced", [added]);
    expect([contactsOf("copy"), contactsOf("new")]).toEqual([["copy,new"], ["copy,new"]]);
  });

  test("at its own address stops the old members that are still running", () => {
    source.kill();
    source.start(FORCED);
    const old = cluster.nodes.filter(node => node !== source);
    cluster.until(() => old.every(node => failuresOf(node).length > 0), "the old members stop");
    expect(old.flatMap(failuresOf)).toEqual(Array(3).fill("MEMBER_REMOVED"));
    untilLeads(source);
    expect(source.host.texts).toEqual(["before", "forced"]);
  });

  test("at its own address rejects the old members before a slow disk has committed", () => {
    source.kill();
    cluster.advance(3_000);
    source.start(FORCED);
    cluster.syncMs = name => (name === source.name ? 1_500 : 1);
    const old = cluster.nodes.filter(node => node !== source);
    cluster.until(() => old.every(node => failuresOf(node).length > 0), "the old members stop");
    cluster.syncMs = () => 1;
    untilLeads(source);
    expect(source.host.texts).toEqual(["before", "forced"]);
  });

  test("at a new address records that address, and stops no old member", () => {
    source.kill();
    startCopy(FORCED);
    untilLeads(copy);
    expect(copy.running.members()).toMatchObject([{ peerUrls: ["http://copy:2380"] }]);
    expect(cluster.nodes.flatMap(failuresOf)).toEqual([]);
  });
});

test.each([null, 1, 2, 3, 4, 6, 8, 12])(
  "the leader of two members removes itself (restart of the other member after %s ms)",
  delayMs => {
    const leader = cluster.leader();
    const [last, ...others] = cluster.followers() as [TestNode, ...TestNode[]];
    for (const { name } of others) change(leader, removal(leader, name));
    leader.running.changeMembers(removal(leader, leader.name), () => {});
    if (delayMs !== null) {
      cluster.advance(delayMs);
      last.kill();
      last.start();
    }
    cluster.until(() => failuresOf(leader).length > 0, "the old leader stops");
    untilLeads(last);
    expect([leader, last].map(failuresOf)).toEqual([["MEMBER_REMOVED"], []]);
  },
);

test("a restarted node still dials a member whose removal is not committed", () => {
  const leader = cluster.leader();
  for (const node of cluster.followers()) node.kill();
  leader.running.changeMembers(removal(leader, "far"), () => {});
  cluster.advance(50);
  leader.kill();
  contacts.clear();
  leader.start();
  cluster.advance(1_000);
  expect(leader.running.members()).toHaveLength(3);
  expect(contactsOf("far")).toEqual([`${leader.name},far`]);
});
