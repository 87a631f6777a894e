/** A standby at a round trip of 100 ms: the real log over a disk and a network in memory. */
import { describe, expect, test } from "vitest";
import { DEFAULT_LOG_LIMITS } from "../../src/log/index.js";
import type { ChangeOutcome, LogMember, MemberChange } from "../../src/log/port/index.js";
import { Cluster, type TestNode } from "./cluster.js";

const VOTERS = ["a", "b", "c"];
const FAR = { kind: "add", name: "far", peerUrls: ["http://far:2380"] } as const;
const isFar = (from: string, to: string): boolean => from === "far" || to === "far";

function started(): Cluster {
  // With a short tail, an outage of a minute needs a snapshot.
  const raft = { ...DEFAULT_LOG_LIMITS.raft, tailBytes: 1_000 };
  const cluster = new Cluster(VOTERS, 1, { raft });
  cluster.network.delayBetween = (from, to) => (isFar(from, to) ? 50 : 1);
  cluster.startAll();
  for (const node of cluster.nodes) node.host.onWanted = () => void node.snapshot();
  cluster.append("before");
  cluster.untilAllHave("before");
  return cluster;
}

function change(cluster: Cluster, wanted: MemberChange): ChangeOutcome | undefined {
  const outcomes: ChangeOutcome[] = [];
  cluster.leader().running.changeMembers(wanted, outcome => void outcomes.push(outcome));
  cluster.until(() => outcomes.length > 0, `an answer to ${wanted.kind}`);
  return outcomes[0];
}

const member = (node: TestNode, name = "far"): LogMember =>
  node.running.members().find(one => one.name === name) as LogMember;

function join(cluster: Cluster): TestNode {
  const far = cluster.newcomer("far");
  far.start();
  cluster.until(() => far.host.texts.includes("before"), "the standby has the log");
  cluster.advance(1_000);
  return far;
}

function withStandby(): { cluster: Cluster; far: TestNode } {
  const cluster = started();
  change(cluster, { ...FAR, standby: true });
  return { cluster, far: join(cluster) };
}

/** Returns the time that the leader takes to commit 200 entries of 1 kB, one after the other. */
function commitMs(cluster: Cluster): number {
  const leader = cluster.leader();
  const beginMs = cluster.loop.monotonicMs();
  for (let at = 0; at < 200; at++) {
    const { index } = cluster.append(`${at}`.padEnd(1_000, "."));
    cluster.until(() => leader.host.last >= index, "the commit");
  }
  return cluster.loop.monotonicMs() - beginMs;
}

test.each<[string, (cluster: Cluster) => void]>([
  ["keeps up", () => {}],
  ["has vanished", ({ network }) => network.isolate("far", VOTERS)],
  [
    "has a link that is too slow",
    ({ network }) => {
      network.bytesEachMs = (from, to) => (isFar(from, to) ? 10 : null);
    },
  ],
])("a standby that %s does not slow commits", (_title, prepare) => {
  const { cluster } = withStandby();
  prepare(cluster);
  expect(commitMs(cluster)).toBe(commitMs(started()));
});

test.each([
  { seconds: 10, snapshots: 0 },
  { seconds: 60, snapshots: 1 },
])("after an outage of $seconds s, a standby catches up under load", ({ seconds, snapshots }) => {
  const { cluster, far } = withStandby();
  const leader = cluster.leader();
  const { restores } = far.host;
  const stored = (): number =>
    leader.running.status().followers?.find(({ id }) => id === member(far).id)?.match ?? 0;
  const write = (count: number): void => {
    for (let left = count; left > 0; left--) {
      cluster.append("x".repeat(1_000));
      cluster.advance(200);
    }
  };
  cluster.network.isolate("far", VOTERS);
  const before = stored();
  write(5 * seconds);
  expect(stored()).toBe(before);
  cluster.network.heal();
  write(5 * 10);
  expect(far.host.restores - restores).toBe(snapshots);
  expect(stored()).toBe(leader.running.status().commitIndex);
  expect(far.host.texts).toEqual(leader.host.texts);
  expect(member(far)).toMatchObject({ role: "learner", standby: true });
});

describe("the standby mark", () => {
  test("cancels the automatic promotion of a learner", () => {
    const cluster = started();
    change(cluster, { ...FAR, becomesVoter: true });
    const { id } = member(cluster.leader());
    expect(change(cluster, { kind: "standby", member: id })).toEqual({ ok: true, member: id });
    join(cluster);
    for (const node of cluster.nodes)
      expect(member(node)).toMatchObject({ role: "learner", standby: true });
  });

  test("is rejected for a voter", () => {
    const cluster = started();
    const { id } = member(cluster.leader(), "b");
    expect(change(cluster, { kind: "standby", member: id })).toMatchObject({
      refusal: "not-a-learner",
    });
  });

  test("is removed by an explicit promotion", () => {
    const { cluster, far } = withStandby();
    change(cluster, { kind: "promote", member: member(far).id, replacing: null });
    cluster.advance(1_000);
    for (const node of cluster.nodes) {
      expect(member(node).role).toBe("voter");
      expect(member(node).standby).toBeUndefined();
    }
  });

  test("survives a restart, and is removed by a takeover", () => {
    const { cluster, far } = withStandby();
    for (const node of cluster.nodes) node.crash();
    far.start();
    cluster.until(() => far.started !== null, "the restart");
    expect(member(far).standby).toBe(true);
    far.kill();
    far.start({ forceNewCluster: Uint8Array.of(1) });
    cluster.until(() => far.running.leadership().serving, "the takeover");
    expect(member(far).role).toBe("voter");
    expect(member(far).standby).toBeUndefined();
  });
});
