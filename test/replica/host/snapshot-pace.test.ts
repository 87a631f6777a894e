/** The log that is applied during a snapshot stays within a budget. */
import { describe, expect, test } from "vitest";
import { SnapshotPace } from "../../../src/replica/host/snapshots/pace.js";
import { REPLICA_LIMITS } from "../../../src/replica/kernel/limits.js";
import { Cluster } from "../cluster.js";

const MIB = 1024 * 1024;
const LARGE = 20_000;

describe("the rule", () => {
  function paceOf(sizeMib: number, freeMib: number) {
    const now = { applied: 0, stored: 0, ms: 0, wakes: 0 };
    const pace = new SnapshotPace({
      limits: { ...REPLICA_LIMITS, heapBytes: 256 * MIB },
      storedBytes: () => now.stored * MIB,
      nowMs: () => now.ms,
      wake: () => now.wakes++,
    });
    pace.begin(sizeMib * MIB, { freeBytes: freeMib * MIB, grownBytes: () => now.applied * MIB });
    const steps = () => [pace.owedBytes / MIB, pace.delays(LARGE, 0), pace.pausesApplying];
    return { pace, now, steps };
  }

  test.each([
    [16, [0, false, false]],
    [17, [8, false, false]],
    [21, [40, true, false]],
    [25, [72, true, true]],
  ])("with a room of 32 MiB, %i MiB of log take the steps %j", (applied, expected) => {
    const { now, steps } = paceOf(128, 64);
    now.applied = applied;
    expect(steps()).toEqual(expected);
  });

  test("progress releases the budget, and wakes what has waited", () => {
    const { pace, now, steps } = paceOf(128, 64);
    now.applied = 25;
    steps();
    pace.wrote(72 * MIB);
    expect([now.wakes, ...steps()]).toEqual([1, 0, false, false]);
  });

  test.each([
    [129, [0, false, false]],
    [130, [1, false, false]],
    [200, [71, true, false]],
  ])("with heap to spare, %i MiB of log on disk take the steps %j", (stored, expected) => {
    const { pace, now, steps } = paceOf(128, 4_000);
    Object.assign(now, { stored, applied: stored });
    pace.wrote(MIB);
    expect(steps()).toEqual(expected);
  });

  test("a full heap still has some room", () => {
    const { now, steps } = paceOf(128, -10);
    now.applied = 2;
    expect(steps()).toEqual([0, false, false]);
  });

  test("a small write is never delayed, and a large write only briefly", () => {
    const { pace, now } = paceOf(128, 64);
    now.applied = 100;
    const delayed = [pace.delays(4_096, 0), pace.delays(LARGE, 249), pace.delays(LARGE, 250)];
    expect(delayed).toEqual([false, true, false]);
  });

  test("nothing waits for a stalled or finished snapshot", () => {
    const { pace, now, steps } = paceOf(128, 64);
    Object.assign(now, { applied: 100, ms: 500 });
    expect(steps().slice(1)).toEqual([false, false]);
    pace.wrote(1);
    expect(steps().slice(1)).toEqual([true, true]);
    pace.end();
    expect(steps()).toEqual([0, false, false]);
  });
});

describe("a leader whose snapshot is far behind", () => {
  function behind() {
    const limits = { snapshotSliceBytes: 100, maxSnapshotRoomBytes: 10_000 };
    const s = new Cluster(3, limits);
    const put = (node: number, key: string, bytes: number) =>
      s.client(node).call("kv.put", { key, value: "v".repeat(bytes) });
    s.result(put(1, "stored", 200_000));
    s.log(1).snapshotWriteMs = 100;
    s.log(1).host.snapshotWanted();
    s.loop.runUntil(() => s.log(1).snapshots.length > 0, 1_000);
    s.result(put(1, "ahead", LARGE));
    const tookMs = (call: () => Parameters<Cluster["result"]>[0]): number => {
      const beganMs = s.loop.monotonicMs();
      s.result(call());
      return s.loop.monotonicMs() - beganMs;
    };
    return { s, put, tookMs };
  }

  test.each([1, 2])("delays only the large writes through node %i", node => {
    const { put, tookMs } = behind();
    expect(tookMs(() => put(node, "small", 10))).toBeLessThan(10);
    const largeMs = tookMs(() => put(node, "large", LARGE));
    expect(largeMs).toBeGreaterThanOrEqual(250);
    expect(largeMs).toBeLessThan(300);
  });

  test.each([1, 2])("keeps the order of a connection's writes through node %i", node => {
    const { s } = behind();
    const client = s.client(node);
    const large = client.call("kv.put", { key: "k", value: "v".repeat(LARGE) });
    s.loop.advance(20);
    s.results(large, client.call("kv.put", { key: "k", value: "last" }));
    expect(s.machines[0]?.state.kv.get("k")?.value).toBe("last");
    expect(s.replicas[node - 1]?.coordinator.status().counters["proposals_again_total"]).toBe(0);
  });

  test("pauses applying, also as a follower, but no longer once it has won an election", () => {
    const { s } = behind();
    const log = s.log(1);
    const leading = log.leadership();
    const following = { ...leading, leader: s.log(2).id, serving: false };
    const pauses = [leading, following, { ...leading, serving: false }, leading].map(now => {
      log.see(now);
      return log.host.isPaused?.();
    });
    expect(pauses).toEqual([true, true, false, false]);
  });

  test("hands a delayed write to the next leader", () => {
    const { s, put } = behind();
    const large = put(2, "large", LARGE);
    s.loop.advance(20);
    s.logs.elect(s.log(3));
    s.result(large);
    s.loop.advance(1_000);
    expect(s.machines[2]?.state.kv.get("large")?.version).toBe(1);
  });
});

test("a snapshot that lacked heap is retried at once, at the highest pace", () => {
  const heapBytes = 64 * MIB;
  const s = new Cluster(1, { heapBytes, snapshotAfterBytes: MIB, snapshotSliceBytes: 1_000 });
  const put = (key: string) =>
    s.result(s.client().call("kv.put", { key, value: "v".repeat(500_000) }));
  s.log(1).snapshotWriteMs = 20;
  for (const key of ["a", "b", "c"]) put(key);
  const largestSlice = (at: number): number => {
    s.loop.runUntil(() => s.log(1).snapshots.length > at, 500);
    for (const key of ["a", "b", "c"]) put(key);
    s.loop.advance(200);
    return Math.max(...(s.log(1).snapshots[at]?.slices.map(({ length }) => length) ?? []));
  };
  expect(largestSlice(0)).toBe(1_000);
  s.live[0] = { bytes: 0.95 * heapBytes, collections: 1 };
  s.loop.advance(40);
  s.live[0] = { bytes: 0.1 * heapBytes, collections: 2 };
  expect(largestSlice(1)).toBe(32_000);
});
