/** A running log verifies its files, and survives the damage that it finds. */
import { expect, test } from "vitest";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

function damage(node: TestNode, kind: string): void {
  const path = node.disk.paths().findLast(each => each.includes(kind)) as string;
  node.disk.rot(path, bytes => bytes.fill(1, bytes.length - 600, bytes.length - 500));
}

test("an idle node verifies its files after a quarter of the interval, and then once in each", () => {
  const cluster = new Cluster(["a"], 1, { verifyEveryMs: 40_000 });
  const node = cluster.node("a");
  node.start();
  cluster.append("one");
  node.host.onWanted = () => node.snapshot();
  damage(node, "segment-");
  cluster.advance(9_000);
  expect(node.running.status().diskTrouble).toEqual({});
  cluster.advance(5_000);
  expect(node.running.status().diskTrouble).toHaveProperty("repairedAgoMs");
  damage(node, "snapshot-");
  cluster.advance(35_000);
  expect(node.running.status().diskTrouble?.damagedFiles).toBe(1);
  cluster.advance(5_000);
  expect(node.running.status().diskTrouble?.damagedFiles).toBe(2);
  expect(node.host.wanted).toBe(2);
  node.crash();
  node.start();
  cluster.untilAllHave("one");
});

test("a leader that finds its snapshot damaged while sending it writes a new snapshot", () => {
  const raft = { ...TEST_LIMITS.raft, tailBytes: 100, laggingTailBytes: 100 };
  const cluster = new Cluster(["a", "b", "c"], 1, { raft });
  cluster.startAll();
  const leader = cluster.leader();
  const [behind] = cluster.followers() as [TestNode];
  cluster.sendAway(behind);
  const texts = Array.from({ length: 30 }, (_, n) => `${n}`.padEnd(700, "."));
  for (const text of texts) cluster.append(text);
  cluster.untilAllHave(texts[29] as string);
  cluster.until(leader.snapshot(), "a snapshot");
  const path = leader.disk.paths().findLast(each => each.includes("snapshot-")) as string;
  leader.disk.rot(path, bytes => bytes.fill(1, 20_000, 20_001));
  behind.start();
  cluster.until(() => leader.host.wanted > 0, "a request for a snapshot");
  const reads: string[] = [];
  leader.disk.fault = ({ kind, path }) => {
    if (kind === "read") reads.push(path);
    return null;
  };
  cluster.advance(3_000);
  expect(reads).toEqual([]);
  leader.host.onWanted = () => leader.snapshot();
  cluster.untilAllHave(texts[29] as string);
  expect([leader.host.failures, behind.host.restores]).toEqual([[], 1]);
  expect(leader.running.status().diskTrouble?.damagedFiles).toBe(1);
});

test("a snapshot that does not fit is reported until a snapshot succeeds", () => {
  const cluster = new Cluster(["a"]);
  const node = cluster.node("a");
  node.start();
  cluster.append("one");
  cluster.advance(1_000);
  node.disk.capacityBytes = node.disk.usedBytes;
  node.snapshot();
  cluster.advance(1_000);
  expect(node.running.status().diskTrouble?.snapshotNeedsBytes).toBeGreaterThan(0);
  node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  cluster.until(node.snapshot(), "a snapshot");
  expect(node.running.status().diskTrouble).toEqual({});
});

test("the repair asks for no snapshot until the damaged segment's entries are applied", () => {
  const cluster = new Cluster(["a", "b", "c"], 1, { verifyEveryMs: 2_000 });
  cluster.startAll();
  const leader = cluster.leader();
  for (const follower of cluster.followers()) follower.kill();
  leader.append("uncommitted");
  cluster.advance(100);
  damage(leader, "segment-0000000000000001");
  cluster.advance(10_000);
  expect([leader.running.status().diskTrouble, leader.host.wanted]).toEqual([
    { damagedFiles: 1 },
    0,
  ]);
});

test("a member without room for the leader's snapshot says how much space it needs", () => {
  const raft = { ...TEST_LIMITS.raft, tailBytes: 100, laggingTailBytes: 100 };
  const cluster = new Cluster(["a", "b", "c"], 1, { raft });
  cluster.startAll();
  const leader = cluster.leader();
  const [behind] = cluster.followers() as [TestNode];
  cluster.sendAway(behind);
  for (const text of ["one", "two", "three"]) cluster.append(text.padEnd(700, "."));
  cluster.advance(500);
  cluster.until(leader.snapshot("x".repeat(1024 * 1024)), "a snapshot");
  behind.disk.capacityBytes = 512 * 1024;
  behind.start();
  const failure = () => behind.host.failures[0] ?? behind.started?.failure ?? null;
  cluster.until(() => failure() !== null, "the member stops");
  expect(failure()?.message).toContain("needs 4 MiB");
});

test("a repair is finished only when the files that it has written are intact", () => {
  const cluster = new Cluster(["a"], 1, { verifyEveryMs: 40_000 });
  const node = cluster.node("a");
  node.start();
  cluster.append("one");
  node.host.onWanted = () => {
    node.host.onWanted = () => node.snapshot();
    node.snapshot();
    damage(node, "segment-");
  };
  damage(node, "segment-");
  const trouble = () => node.running.status().diskTrouble;
  cluster.until(() => trouble()?.repairedAgoMs !== undefined, "the repair", 39_000);
  expect(trouble()?.damagedFiles).toBe(2);
  node.crash();
  node.start();
  cluster.untilAllHave("one");
});

test("a file that is damaged again after each repair is replaced less and less often", () => {
  const cluster = new Cluster(["a"], 1, { verifyEveryMs: 400_000 });
  const node = cluster.node("a");
  node.start();
  cluster.append("x".repeat(8_000));
  cluster.advance(1_000);
  const spare = node.disk.paths().findLast(path => path.includes("segment-"));
  node.disk.fault = ({ kind, path }) => (kind === "read" && path === spare ? "IO" : null);
  cluster.advance(160_000);
  const found = node.running.status().diskTrouble?.damagedFiles;
  expect(found).toBeGreaterThan(1);
  expect(found).toBeLessThan(15);
});
