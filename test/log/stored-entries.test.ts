/** A node applies a long log from its disk, after a start and when it is far behind. */
import { expect, test, vi } from "vitest";
import { DEFAULT_LOG_LIMITS, withMemory } from "../../src/log/index.js";
import { Raft } from "../../src/raft/index.js";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

const MIB = 1024 * 1024;

function started(
  names: readonly string[],
  maxBacklogBytes = TEST_LIMITS.maxBacklogBytes,
  windowBytes = MIB,
) {
  const raft = { ...TEST_LIMITS.raft, tailBytes: 3_000, laggingTailBytes: 5_000, windowBytes };
  const cluster = new Cluster(names, 1, { raft, sliceBytes: 4_000, maxBacklogBytes });
  cluster.startAll();
  let written = 0;
  const write = (count: number): void => {
    for (let n = 0; n < count; n += 1) {
      cluster.append(`${written++}`.padEnd(1_000, "x"));
      cluster.advance(10);
    }
    cluster.advance(1_000);
  };
  const agree = (): void => {
    cluster.append("end");
    cluster.untilAllHave("end");
    cluster.assertAgreement();
    for (const { host } of cluster.up) expect(host.applied).toHaveLength(written + 1);
  };
  return { cluster, write, agree };
}

/** Returns the function that lets the host continue. */
function pause({ host }: TestNode, hook: "isPaused" | "mayApply" = "isPaused", at = 0) {
  let isPaused = true;
  const waits = () => isPaused && host.last >= at;
  Object.assign(host, { [hook]: () => waits() === (hook === "isPaused") });
  return () => {
    isPaused = false;
  };
}

/** Returns a function that counts the entries in the node's raft. */
function entriesInMemory(node: TestNode): () => number {
  const spy = vi.spyOn(Raft.prototype, "status");
  node.running.status();
  const raft = spy.mock.contexts[0] as Raft;
  spy.mockRestore();
  return () => raft.status().lastIndex - raft.status().baseIndex;
}

test.each([0, 100])("a start applies a long log from the disk (snapshot after %i)", before => {
  const { cluster, write, agree } = started(["a"]);
  const node = cluster.node("a");
  write(before);
  if (before > 0) cluster.until(node.snapshot(), "a snapshot");
  write(300);
  node.crash();
  node.start();
  const resume = pause(node);
  cluster.advance(1_000);
  expect(node.started).toBeNull();
  expect(entriesInMemory(node)()).toBeLessThan(10);
  resume();
  agree();
});

test("a member that was added in the part on disk is known before that part is applied", () => {
  const { cluster, write } = started(["a"]);
  const node = cluster.node("a");
  write(1);
  node.running.changeMembers({ kind: "add", name: "n", peerUrls: ["http://n:2380"] }, () => {});
  write(100);
  node.crash();
  node.start();
  pause(node);
  cluster.advance(1_000);
  expect(
    node.running
      .members()
      .map(({ name }) => name)
      .sort(),
  ).toEqual(["a", "n"]);
});

test("a leader that waits in its replay sends the unapplied log from its disk", () => {
  const { cluster, write } = started(["a", "b", "c"]);
  const leader = cluster.leader();
  const [away, other] = cluster.followers() as [TestNode, TestNode];
  write(5);
  away.kill();
  write(200);
  other.kill();
  leader.kill();
  leader.start();
  pause(leader, "mayApply", 3);
  away.start();
  cluster.until(() => away.host.applied.length === 205, "the whole log");
});

test("a paused follower keeps its backlog on disk, and still completes the majority", () => {
  const { cluster, write, agree } = started(["a", "b", "c"]);
  const [slow, other] = cluster.followers() as [TestNode, TestNode];
  other.kill();
  const resume = pause(slow);
  write(300);
  expect(cluster.leader().host.applied).toHaveLength(300);
  expect(entriesInMemory(slow)()).toBeLessThan(10);
  resume();
  agree();
});

test("the backlog of a paused follower is bounded even if the majority needs it", () => {
  const { cluster, write, agree } = started(["a", "b", "c"], 20_000);
  const [slow, other] = cluster.followers() as [TestNode, TestNode];
  other.kill();
  const resume = pause(slow);
  write(100);
  expect(cluster.leader().host.applied.length).toBeLessThan(25);
  resume();
  agree();
});

test("a paused follower with a full backlog lets a new leader serve", () => {
  const { cluster, write } = started(["a", "b", "c"], 20_000, 2_000);
  const leader = cluster.leader();
  const [slow, other] = cluster.followers() as [TestNode, TestNode];
  pause(slow);
  write(100);
  leader.kill();
  cluster.until(() => other.running.leadership().serving, "a serving leader", 2_000);
});

test("a lack of file descriptors only delays the replay", () => {
  const { cluster, write, agree } = started(["a"]);
  const node = cluster.node("a");
  write(300);
  node.crash();
  node.start();
  let failures = 0;
  node.host.onCommitted = () => {
    node.disk.fault = ({ kind }) => (kind === "read" && failures++ < 3 ? "DESCRIPTORS" : null);
  };
  agree();
  expect(failures).toBeGreaterThan(3);
  expect(node.notes.filter(note => note.includes("too many open files"))).toHaveLength(1);
});

test("a new leader that cannot read its backlog lets another member serve", () => {
  const { cluster, write, agree } = started(["a", "b", "c"]);
  const leader = cluster.leader();
  const slow = cluster.followers()[0] as TestNode;
  const { nodeId } = slow.running.status();
  const resume = pause(slow);
  write(300);
  slow.disk.fault = ({ kind }) => (kind === "read" ? "DESCRIPTORS" : null);
  resume();
  leader.running.transferLeadership(nodeId, () => {});
  cluster.until(() => slow.running.leadership().leader === nodeId, "the transfer");
  cluster.until(() => cluster.serving() !== null, "a serving leader", 4_000);
  expect(cluster.serving()).not.toBe(slow);
  slow.disk.fault = () => null;
  agree();
});

test("the backlog that a snapshot replaces delays no commit while the snapshot loads", () => {
  const { cluster, write } = started(["a", "b", "c"], 20_000);
  const leader = cluster.leader();
  const [slow, other] = cluster.followers() as [TestNode, TestNode];
  leader.host.onWanted = () => leader.snapshot();
  pause(slow);
  write(100);
  cluster.network.isolate(slow.name, [leader.name, other.name]);
  cluster.advance((cluster.limits.raft.awayTicks + 1) * cluster.limits.tickMs + 70_000);
  for (let n = 0; n < 2; n += 1) {
    write(200);
    cluster.until(leader.snapshot(), "a snapshot");
  }
  write(3);
  let isLoading = false;
  slow.host.restore = () => {
    isLoading = true;
  };
  cluster.network.heal();
  cluster.until(() => isLoading, "the installation", 60_000);
  other.kill();
  cluster.append("during");
  cluster.until(() => leader.host.texts.includes("during"), "the commit", 1_000);
});

test("a backlog stays in memory until it is durable", () => {
  const { cluster, write, agree } = started(["a", "b", "c"]);
  const slow = cluster.followers()[0] as TestNode;
  const resume = pause(slow);
  cluster.syncMs = name => (name === slow.name ? 5_000 : 1);
  write(30);
  resume();
  cluster.until(() => slow.host.applied.length === 30, "the backlog", 500);
  cluster.syncMs = () => 1;
  agree();
});

test("the log that a follower has recovered does not count as its backlog", () => {
  const { cluster, write } = started(["a", "b", "c"], 20_000);
  const slow = cluster.followers()[0] as TestNode;
  write(100);
  slow.kill();
  write(3);
  slow.start();
  pause(slow);
  cluster.advance(1_000);
  const { followers, lastIndex } = cluster.leader().running.status();
  expect(followers?.map(({ match }) => match)).toEqual([lastIndex, lastIndex]);
});

test("the leader's snapshot replaces a replay", () => {
  const { cluster, write, agree } = started(["a", "b", "c"]);
  const leader = cluster.leader();
  leader.host.onWanted = () => leader.snapshot();
  const away = cluster.followers()[0] as TestNode;
  write(200);
  cluster.sendAway(away);
  write(100);
  away.start();
  const resume = pause(away, "isPaused", 20);
  cluster.until(() => away.host.restores === 1, "the snapshot");
  resume();
  agree();
  expect(away.running.status().diskTrouble).toEqual({});
});

test("a read error during the replay stops the start, and names the file", () => {
  const { cluster, write } = started(["a"]);
  const node = cluster.node("a");
  write(300);
  node.crash();
  node.start();
  node.host.onCommitted = () => {
    node.disk.fault = ({ kind }) => (kind === "read" ? "IO" : null);
  };
  cluster.until(() => node.started !== null, "the failure");
  expect(node.started?.failure).toEqual({
    code: "DISK_FAILED",
    message: expect.stringContaining("segment-"),
  });
});

test.each([
  [0, [16, 64, 32]],
  [256, [16, 64, 32]],
  [512, [32, 128, 64]],
  [8_192, [128, 128, 64]],
])("with %i MiB beside the heap, the log in memory is limited to %j MiB", (memory, expected) => {
  const { raft, maxPendingBytes, maxDiskLagBytes } = withMemory(DEFAULT_LOG_LIMITS, memory * MIB);
  const bytes = [raft.laggingTailBytes, maxPendingBytes, maxDiskLagBytes];
  expect(bytes.map(each => each / MIB)).toEqual(expected);
});
