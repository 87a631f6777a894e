/** A lagging follower receives the log from the leader's disk while the writes continue. */
import { expect, test } from "vitest";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

const LINE = "x".repeat(1_000);

/** Returns a cluster with a stopped follower, whose next 200 entries are only on disk. */
function lagging(storage = {}, names = ["a", "b", "c"]) {
  const memory = { tailBytes: 1_000, laggingTailBytes: 20_000 };
  const cluster = new Cluster(names, 1, {
    raft: { ...TEST_LIMITS.raft, ...memory, messageBytes: 3_000, windowBytes: 9_000 },
    storage: { ...TEST_LIMITS.storage, logPerSnapshot: 100, ...storage },
    maxBacklogBytes: 20_000,
  });
  cluster.startAll();
  cluster.append("before");
  cluster.untilAllHave("before");
  const leader = cluster.leader();
  const away = cluster.followers()[0] as TestNode;
  leader.host.onWanted = () => leader.snapshot();
  away.kill();
  const write = (count: number) => {
    for (let n = 0; n < count; n += 1) {
      cluster.append(LINE);
      cluster.advance(10);
    }
  };
  const snapshot = () => cluster.until(leader.snapshot(), "a snapshot");
  const catchUp = () => {
    cluster.append("after");
    cluster.untilAllHave("after");
    cluster.assertAgreement();
  };
  const segments = () => leader.disk.paths().filter(path => path.includes("segment")).length;
  write(200);
  snapshot();
  return { cluster, leader, away, write, snapshot, catchUp, segments };
}

test("a follower needs no snapshot, and the leader then releases the log", () => {
  const { cluster, away, write, snapshot, catchUp, segments } = lagging();
  away.start();
  write(100);
  catchUp();
  expect(away.host.restores).toBe(0);
  cluster.advance(100);
  away.kill();
  for (const count of [200, 1]) {
    write(count);
    snapshot();
  }
  cluster.advance(1_000);
  expect(segments()).toBeLessThanOrEqual(3);
});

test("a former leader releases the log", () => {
  const { cluster, leader, away, write, snapshot, segments } = lagging();
  away.start();
  cluster.until(() => away.host.last > 10, "the first entries");
  away.kill();
  write(1);
  snapshot();
  cluster.advance(1_000);
  expect(segments()).toBeGreaterThan(3);
  leader.running.transferLeadership(null, () => {});
  cluster.advance(1_000);
  expect(segments()).toBeLessThanOrEqual(3);
});

test("a follower that loads a snapshot slowly receives a bounded log, and the rest afterwards", () => {
  const { cluster, leader, away, write, snapshot, catchUp } = lagging({ logPerSnapshot: 0 });
  cluster.syncMs = name => (name === away.name ? 100 : 1);
  away.start();
  const restore = away.host.restore.bind(away.host);
  let load = () => {};
  away.host.restore = (...args) => {
    load = () => restore(...args);
  };
  for (let round = 0; round < 4; round += 1) {
    write(100);
    snapshot();
  }
  const { lastIndex, snapshotIndex, snapshotsInRow } = away.running.status();
  expect(snapshotsInRow).toBe(1);
  expect(lastIndex - snapshotIndex).toBeLessThan(35);
  load();
  catchUp();
  expect(away.running.status()).toMatchObject({ installedSnapshots: 1, snapshotsInRow: 0 });
  expect([...leader.notes, ...away.notes].filter(note => note.includes("snapshot"))).toEqual(
    [
      `sending a snapshot to ${away.name}`,
      `sent a snapshot to ${away.name}`,
      `installed a snapshot from ${leader.name}`,
    ].map(text => expect.stringContaining(text)),
  );
});

test("a follower that loads a snapshot still completes the majority", () => {
  const { cluster, leader, away, write } = lagging({ logPerSnapshot: 0 });
  cluster.followers()[0]?.kill();
  away.start();
  away.host.restore = () => {};
  write(100);
  expect(leader.host.last).toBe(leader.running.status().lastIndex);
});

test.each([true, false])(
  "a learner lacks a few large entries (needed for writes: %s)",
  isNeeded => {
    const { cluster, leader, away, write } = lagging();
    away.start();
    leader.running.changeMembers({ kind: "add", name: "n", peerUrls: ["http://n:2380"] }, () => {});
    cluster.advance(100);
    const learner = cluster.newcomer("n");
    learner.start({ names: ["a", "b", "c", "n"] });
    cluster.advance(3_000);
    cluster.syncMs = name => (name === "n" || (isNeeded && name === away.name) ? 1_000 : 1);
    write(12);
    const outcomes: unknown[] = [];
    const id = learner.running.status().nodeId;
    leader.running.changeMembers({ kind: "promote", member: id, replacing: null }, outcome =>
      outcomes.push(outcome),
    );
    cluster.advance(100);
    expect(outcomes).toEqual([
      isNeeded ? { ok: false, refusal: "learner-behind" } : { ok: true, member: id },
    ]);
  },
);

test("a follower whose host declines entries still receives the log", () => {
  const { cluster, leader, away } = lagging();
  away.start();
  Object.assign(away.host, { mayApply: (index: number) => index < 10 });
  cluster.advance(3_000);
  expect(away.running.status()).toMatchObject({ lastIndex: leader.host.last, appliedIndex: 9 });
});

test("a follower waits for entries that are neither in the leader's memory nor on its disk", () => {
  const { cluster, leader, away, write, catchUp } = lagging({}, ["a", "b", "c", "d", "e"]);
  cluster.syncMs = name => (name === leader.name ? 3_000 : 1);
  write(50);
  away.start();
  catchUp();
  expect(away.host.restores).toBe(0);
  expect(leader.running.status().diskTrouble).toEqual({});
});

test.each(["IO", "DESCRIPTORS"] as const)(
  "after the read error %s, a follower gets a snapshot",
  code => {
    const { leader, away, catchUp } = lagging();
    leader.disk.fault = ({ kind, path }) =>
      kind === "read" && /segment-0+2$/.test(path) ? code : null;
    away.start();
    catchUp();
    expect(away.host.restores).toBe(1);
    expect(leader.notes.filter(note => note.includes("cannot read the log"))).toHaveLength(1);
    expect(leader.host.failures).toEqual([]);
  },
);
