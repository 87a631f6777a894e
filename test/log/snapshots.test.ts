/** Snapshots: of a node's own state, at the start, and for lagging followers during appends. */
import { describe, expect, test } from "vitest";
import type { LogIndex } from "../../src/base/ids.js";
import { DEFAULT_LOG_LIMITS } from "../../src/log/index.js";
import { Cluster, type TestNode } from "./cluster.js";

/** Raft keeps hardly any entries in memory, so that a follower that was down needs a snapshot. */
const SHORT_TAIL = { raft: { ...DEFAULT_LOG_LIMITS.raft, tailBytes: 1_000 } };

function three(seed = 1): Cluster {
  const cluster = new Cluster(["a", "b", "c"], seed, SHORT_TAIL);
  cluster.startAll();
  cluster.append("first");
  cluster.untilAllHave("first");
  return cluster;
}

function fill(cluster: Cluster, from: number, count: number): void {
  for (let at = from; at < from + count; at++) cluster.append(`entry ${at}`);
  cluster.untilAllHave(`entry ${from + count - 1}`);
}

function snapshotAll(nodes: readonly TestNode[], cluster: Cluster): void {
  for (const node of nodes) cluster.until(node.snapshot(), `a snapshot of ${node.name}`);
}

describe("own snapshots", () => {
  test("a node starts from its snapshot and the log after it, each entry once", () => {
    const cluster = three();
    fill(cluster, 0, 30);
    snapshotAll(cluster.nodes, cluster);
    fill(cluster, 30, 10);
    const { texts } = cluster.node("a").host;
    for (const node of cluster.nodes) node.crash();
    cluster.startAll();
    cluster.append("after");
    cluster.untilAllHave("after");
    for (const { host } of cluster.nodes) {
      expect(host.restores).toBe(1);
      expect(host.texts).toEqual([...texts, "after"]);
    }
  });

  test("the size of the log since the last one is that on disk, also after a start", () => {
    const cluster = new Cluster(["a"]);
    cluster.startAll();
    const a = cluster.node("a");
    for (let at = 0; at < 20; at++) {
      cluster.append(`${at}`);
      cluster.untilAllHave(`${at}`);
    }
    // Each was written in a batch of its own, which takes at least a sector.
    const { bytesSinceSnapshot } = a.running.status();
    expect(bytesSinceSnapshot).toBeGreaterThanOrEqual(20 * 512);
    a.crash();
    a.start();
    cluster.until(() => cluster.serving() === a, "it serves again");
    expect(a.running.status().bytesSinceSnapshot).toBeGreaterThanOrEqual(bytesSinceSnapshot);
    cluster.until(a.snapshot(), "a snapshot");
    cluster.append("after");
    cluster.untilAllHave("after");
    expect(a.running.status().bytesSinceSnapshot).toBeLessThan(5 * 512);
  });

  test("a host that holds back its replay can write one", () => {
    const cluster = three();
    fill(cluster, 0, 10);
    const a = cluster.node("a");
    a.crash();
    a.start();
    Object.assign(a.host, { mayApply: (index: number) => index <= 2 });
    cluster.until(() => a.host.last === 2, "the replay is held");
    cluster.until(a.snapshot(), "a snapshot");
    expect([a.started, a.running.status().snapshotIndex]).toEqual([null, 2]);
  });

  test("the members are known after a start from a snapshot", () => {
    const cluster = three();
    snapshotAll(cluster.nodes, cluster);
    for (const node of cluster.nodes) node.crash();
    for (const node of cluster.nodes) node.start({ names: ["z"] });
    cluster.append("after");
    cluster.untilAllHave("after");
    expect(cluster.node("b").running.members()).toHaveLength(3);
  });

  test("the bytes since the newest snapshot grow with the log and decrease when one is durable", () => {
    const cluster = three();
    const { running } = cluster.node("b");
    const before = running.status().bytesSinceSnapshot;
    fill(cluster, 0, 20);
    const full = running.status().bytesSinceSnapshot;
    expect(full - before).toBeGreaterThan(20 * "entry 10".length - 10);
    snapshotAll([cluster.node("b")], cluster);
    const status = running.status();
    expect(status.bytesSinceSnapshot).toBe(0);
    expect(status.snapshotIndex).toBe(status.appliedIndex);
  });

  test("one at a time; an aborted one leaves the next free, and is reported as not durable", () => {
    const cluster = three();
    const { running, host } = cluster.node("a");
    const at = host.last as LogIndex;
    const first = running.beginSnapshot(at);
    expect(first).not.toBeNull();
    expect(running.beginSnapshot(at)).toBeNull();
    first?.write(new Uint8Array(10), () => undefined);
    first?.abort();
    snapshotAll([cluster.node("a")], cluster);
    expect(running.status().snapshotIndex).toBe(at);
  });
});

describe("lagging followers", () => {
  test("a follower that was down during several snapshots catches up while appends continue", () => {
    const cluster = three(2);
    const away = cluster.followers()[0] as TestNode;
    cluster.sendAway(away);
    for (let round = 0; round < 4; round++) {
      fill(cluster, round * 100, 100);
      snapshotAll(cluster.up, cluster);
    }
    for (const node of cluster.up) node.host.onWanted = () => node.snapshot();
    away.start();
    let appended = 0;
    const caughtUp = (): boolean => away.host.texts.includes("entry 399");
    cluster.until(() => {
      if (appended < 500) cluster.leader().append(`live ${appended++}`);
      return caughtUp();
    }, "caught up");
    expect(appended).toBe(500);
    expect(away.host.restores).toBeGreaterThan(0);
    cluster.append("end");
    cluster.untilAllHave("end");
    cluster.assertAgreement();
    // The received snapshot is its own now: it starts from it.
    away.crash();
    away.start();
    cluster.append("again");
    cluster.untilAllHave("again");
    cluster.assertAgreement();
  });

  test("the host is asked for a newer snapshot if the newest is too old, which is then sent", () => {
    const cluster = three();
    const away = cluster.followers()[0] as TestNode;
    cluster.sendAway(away);
    fill(cluster, 0, 100);
    for (const node of cluster.up) node.host.onWanted = () => node.snapshot();
    away.start();
    cluster.untilAllHave("entry 99");
    expect(away.host.restores).toBe(1);
    expect(cluster.up.reduce((sum, { host }) => sum + host.wanted, 0)).toBeGreaterThan(0);
    cluster.assertAgreement();
  });

  test("a host that aborts its snapshot is asked again", () => {
    const cluster = three();
    const away = cluster.followers()[0] as TestNode;
    cluster.sendAway(away);
    fill(cluster, 0, 100);
    let asked = 0;
    for (const node of cluster.up) {
      node.host.onWanted = () => {
        asked += 1;
        if (asked > 2) node.snapshot();
        else node.running.beginSnapshot(node.host.last as LogIndex)?.abort();
      };
    }
    away.start();
    cluster.untilAllHave("entry 99");
    expect(asked).toBeGreaterThan(2);
  });

  test("many followers at once", () => {
    const cluster = new Cluster(["a", "b", "c", "d", "e"], 5, SHORT_TAIL);
    cluster.startAll();
    fill(cluster, 0, 5);
    const away = cluster.followers().slice(0, 2);
    cluster.sendAway(...away);
    fill(cluster, 10, 200);
    snapshotAll(cluster.up, cluster);
    for (const node of away) node.start();
    fill(cluster, 300, 10);
    for (const { host } of away) expect(host.restores).toBe(1);
    cluster.assertAgreement();
  });

  test("killed at any moment of receiving, the follower restarts and catches up", () => {
    for (let afterMs = 2; afterMs < 60; afterMs += 7) {
      const cluster = three(afterMs);
      const away = cluster.followers()[0] as TestNode;
      cluster.sendAway(away);
      fill(cluster, 0, 80);
      snapshotAll(cluster.up, cluster);
      away.start();
      cluster.advance(afterMs);
      cluster.leader().append("racing");
      away.crash();
      cluster.advance(20);
      away.start();
      cluster.append("end");
      cluster.untilAllHave("end");
      cluster.assertAgreement();
    }
  });

  test("a sender killed during the transfer is replaced by another", () => {
    for (let afterMs = 2; afterMs < 40; afterMs += 7) {
      const cluster = three(afterMs);
      const away = cluster.followers()[0] as TestNode;
      cluster.sendAway(away);
      fill(cluster, 0, 80);
      snapshotAll(cluster.up, cluster);
      const leader = cluster.leader();
      away.start();
      cluster.advance(afterMs);
      leader.crash();
      cluster.append("by the next");
      cluster.untilAllHave("by the next");
      leader.start();
      cluster.append("end");
      cluster.untilAllHave("end");
      cluster.assertAgreement();
    }
  });
});
