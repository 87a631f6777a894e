import { describe, expect, it } from "vitest";
import type { LockGroupMetrics } from "../../../../src/replica/coordinator/index.js";
import { LockMetrics } from "../../../../src/replica/features/locks/metrics.js";
import { Cluster } from "../../cluster.js";

const LEADER = 1;
const TTL = 10_000;

function held(s: Cluster, at: number, name: string) {
  const result = s.result(s.client(at).call("lock.acquire", { name, ttlMs: TTL }));
  if (!("key" in result)) throw new Error("not granted");
  return result;
}

const talliesOf = (s: Cluster, at: number): readonly LockGroupMetrics[] =>
  s.replicas[at - 1]?.coordinator.lockMetrics() ?? [];
const countOf = ({ counts }: LockGroupMetrics["held"]): number =>
  Array.from(counts).reduce((sum, count) => sum + count, 0);

describe("lock metrics", () => {
  it("are counted by the first segment of the locks' names, by the leader", () => {
    const s = new Cluster(3);
    const { key } = held(s, 2, "jobs/1");
    const waits = s.client(3).call("lock.acquire", { name: "jobs/1", ttlMs: TTL, waitMs: -1 });
    held(s, 2, "rows/7/a");
    s.loop.advance(3_000);
    s.result(s.client(2).call("lock.release", { key }));
    s.result(waits);
    const [jobs, rows, ...more] = talliesOf(s, LEADER);
    expect(more).toEqual([]);
    expect([jobs?.group, rows?.group]).toEqual(["jobs", "rows"]);
    expect([jobs?.waited, rows?.waited].map(one => one && countOf(one))).toEqual([2, 1]);
    expect([jobs?.held, rows?.held].map(one => one && countOf(one))).toEqual([1, 0]);
    expect(jobs?.waited.sumMs).toBeGreaterThanOrEqual(2_900);
    expect(jobs?.held.sumMs).toBeGreaterThanOrEqual(3_000);
    const within5s = jobs?.held.boundsMs.indexOf(5_000) ?? -1;
    expect(jobs?.held.counts[within5s]).toBe(1);
    expect([...(jobs?.ends ?? [])]).toEqual([["released", 1]]);
    for (const follower of [2, 3]) expect(talliesOf(s, follower)).toEqual([]);
  });

  it("keep a first segment apart from longer segments that begin with it", () => {
    const s = new Cluster(1);
    for (const name of ["job/1", "jobs/1", "job", "jobs", "job/2"]) held(s, 1, name);
    const counts = talliesOf(s, LEADER).map(({ group, waited }) => [group, countOf(waited)]);
    expect(counts).toEqual([
      ["job", 3],
      ["jobs", 2],
    ]);
  });

  it("of several names are counted for each", () => {
    const s = new Cluster(1);
    const call = s.client(1).call("lock.acquire", { names: ["a/1", "b/1"], ttlMs: TTL });
    const granted = s.result(call);
    if (!("key" in granted)) throw new Error("not granted");
    s.result(s.client(1).call("lock.release", { key: granted.key }));
    for (const { waited, held: holds } of talliesOf(s, LEADER))
      expect([countOf(waited), countOf(holds)]).toEqual([1, 1]);
    expect(talliesOf(s, LEADER).map(({ group }) => group)).toEqual(["a", "b"]);
  });

  it("of more than a hundred groups are counted together", () => {
    const s = new Cluster(1);
    for (let n = 0; n < 103; n++) held(s, 1, `name${n}`);
    const lockMetrics = talliesOf(s, LEADER);
    expect(lockMetrics.length).toBe(101);
    expect(lockMetrics.at(-1)?.group).toBeNull();
    expect(
      lockMetrics.at(-1) && countOf(lockMetrics.at(-1)?.waited as LockGroupMetrics["held"]),
    ).toBe(3);
  });

  it("of first segments that are too long for a label are counted together", () => {
    const s = new Cluster(1);
    for (const length of [256, 257, 4_000]) held(s, 1, "n".repeat(length));
    expect(talliesOf(s, LEADER).map(({ group }) => group?.length)).toEqual([256, undefined]);
  });

  // Grants that end must be counted even if no other grant follows.
  it("have the remaining groups also if only ends were counted there", () => {
    const s = new Cluster(1);
    const grant = { ...held(s, 1, "first"), waitedMs: 0 };
    const lockMetrics = new LockMetrics(() => true);
    for (let n = 0; n < 100; n++) lockMetrics.granted({ ...grant, name: `name${n}` });
    const end = { name: "one/more", heldMs: 5, reason: "released", revision: 9 } as const;
    lockMetrics.ended({ ...grant, ...end });
    expect(lockMetrics.all().at(-1)?.group).toBeNull();
  });
});
