/**
 * An idle log sleeps through ticks. Each scenario runs twice with the same seed, once with hosts
 * that keep the log awake, and everything must happen at the same time in both runs.
 */
import { describe, expect, test } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

const NAMES = ["a", "b", "c"];
const SEEDS = Array.from({ length: 9 }, (_, at) => at + 1);

function idleCluster(seed: number, sleeps: boolean): Cluster {
  const cluster = new Cluster(NAMES, seed);
  cluster.startAll();
  if (!sleeps) for (const { host } of cluster.nodes) host.dueMs = 0;
  cluster.leader();
  // The seed also selects the point in the heartbeat interval at which the scenario begins.
  cluster.advance(2_000 + 7 * seed);
  return cluster;
}

type Scenario = (cluster: Cluster, leader: TestNode) => () => boolean;

const hasSuccessor = (cluster: Cluster, leader: TestNode) => (): boolean =>
  cluster.up.some(node => node !== leader && node.running.leadership().serving);

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "a killed leader is replaced": (cluster, leader) => {
    leader.kill();
    return hasSuccessor(cluster, leader);
  },
  "a silent leader is replaced": (cluster, leader) => {
    cluster.network.isolate(leader.name, NAMES);
    return hasSuccessor(cluster, leader);
  },
  "a leader without a majority steps down": (cluster, leader) => {
    cluster.network.isolate(leader.name, NAMES);
    return () => leader.running.leadership().leader === null;
  },
  "a transfer to a silent follower is given up": (cluster, leader) => {
    const [follower] = cluster.followers() as [TestNode];
    cluster.network.silence(leader.name, follower.name);
    let isOver = false;
    leader.running.transferLeadership(follower.running.status().nodeId, () => {
      isOver = true;
    });
    return () => isOver;
  },
};

function durationMs(scenario: Scenario, seed: number, sleeps: boolean): number {
  const cluster = idleCluster(seed, sleeps);
  const fromMs = cluster.loop.monotonicMs();
  cluster.until(scenario(cluster, cluster.leader()), "the end of the scenario");
  return cluster.loop.monotonicMs() - fromMs;
}

describe("an idle log", () => {
  test("runs only for heartbeats, their replies and the check of the quorum", () => {
    const cluster = idleCluster(1, true);
    for (const { host } of cluster.nodes) host.turns = 0;
    cluster.advance(6_000);
    expect(cluster.followers().map(({ host }) => host.turns)).toEqual([100, 100]);
    expect(cluster.leader().host.turns).toBeLessThanOrEqual(100 + 2 * 100 + 12);
  });

  test.each(Object.entries(SCENARIOS))("takes no longer or shorter until %s", (_, scenario) => {
    const durations = (sleeps: boolean) => SEEDS.map(seed => durationMs(scenario, seed, sleeps));
    expect(durations(true)).toEqual(durations(false));
  });

  test("runs within one tick of its host's deadline", () => {
    const cluster = idleCluster(1, true);
    const { host, running } = cluster.followers()[0] as TestNode;
    for (let afterMs = 1; afterMs < 100; afterMs += 3) {
      const dueMs = cluster.loop.monotonicMs() + afterMs;
      host.dueMs = dueMs;
      running.resumeApplying?.();
      cluster.advance(afterMs - 1);
      const { turns } = host;
      cluster.advance(cluster.limits.tickMs);
      expect(host.turns).toBeGreaterThan(turns);
    }
  });

  test("starts no election after all processes were paused", () => {
    const cluster = idleCluster(1, true);
    const before = cluster.leader().running.leadership();
    cluster.loop.stall(60_000);
    cluster.advance(2_000);
    expect(cluster.leader().running.leadership()).toEqual(before);
  });
});
