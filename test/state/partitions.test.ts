/**
 * The commands of partition sets. `test/replica/features/partitions/partitions.test.ts` covers the
 * planner.
 */
import { LIMITS } from "holdfast-protocol";
import { expect, test } from "vitest";
import {
  type Command,
  type CommandResult,
  estimateWork,
  PARTITION_LIMITS,
  partitionOfLock,
  summarizePartitions,
} from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

class Sets extends Driver {
  join(lease: string, count = 4, name = "p", more: { settleMs?: number } = {}): CommandResult {
    this.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
    return this.do({ kind: "partition.join", name, count, lease, ...more });
  }

  leave(lease: string): void {
    this.do({ kind: "partition.leave", name: "p", lease });
  }

  assign(gains: Record<string, number[]>): void {
    const moves = Object.entries(gains).map(([lease, partitions]) => ({ lease, partitions }));
    this.do({ kind: "partition.assign", name: "p", moves });
  }

  shares(name = "p"): Record<string, readonly number[]> {
    const workers = this.machine.state.partitions.workersOf(name);
    return Object.fromEntries(workers.map(({ lease, partitions }) => [lease, partitions]));
  }
}

const FORGET: Command = { kind: "partition.forget", name: "p" };

test("a repeated join keeps the share, and changes settleMs only if it gives a value", () => {
  const d = new Sets();
  expect(d.join("a")).toMatchObject({ count: 4, settleMs: 5_000 });
  d.assign({ a: [1] });
  expect(d.join("a", 4, "p", { settleMs: 0 })).toMatchObject({ settleMs: 0 });
  expect(d.join("b")).toMatchObject({ settleMs: 0 });
  expect(d.shares()).toEqual({ a: [1], b: [] });
});

test("a set keeps its count and cannot be forgotten until its last lock is released", () => {
  const d = new Sets();
  const expectInUse = (workers: number): void => {
    const details = { name: "p", count: 4, requested: 2, workers };
    expect(d.join("b", 2)).toMatchObject({ code: "COUNT_MISMATCH", details });
    expect(d.do(FORGET)).toMatchObject({ code: "SET_IN_USE", details: { workers } });
  };
  d.join("a");
  expectInUse(1);
  d.do({ kind: "lock.acquire", name: "p/3", lease: "a", wait: true });
  d.leave("a");
  expectInUse(0);
  d.do({ kind: "lease.revoke", lease: "a" });
  expect(d.join("b", 2)).toMatchObject({ count: 2 });
  d.leave("b");
  expect([d.do(FORGET), d.do(FORGET)]).toMatchObject([{ changed: true }, { changed: false }]);
  expect(d.machine.state.partitions).toMatchObject({ bytes: 0, total: 0 });
});

test("a partition in its lock delay has no owner, but still protects the count", () => {
  const d = new Sets();
  d.join("a", 1);
  d.do({ kind: "lock.configure", name: "p/0", lockDelayMs: 1_000 });
  d.do({ kind: "lock.acquire", name: "p/0", lease: "a", wait: true });
  d.do({ kind: "lease.expire", leases: ["a"], asOfIndex: 100 });
  const { state } = d.machine;
  expect(summarizePartitions(state, state.partitions.get("p")!)).toMatchObject({ unowned: 1 });
  expect(d.join("b", 2)).toMatchObject({ code: "COUNT_MISMATCH" });
});

test("an outdated plan takes effect only for current workers and partitions", () => {
  const d = new Sets();
  for (const lease of ["a", "b", "c"]) d.join(lease);
  d.assign({ a: [3, 2, 1, 0] });
  d.leave("c");
  d.assign({ c: [0], b: [3, 1, 1, 4] });
  expect(d.shares()).toEqual({ a: [0, 2], b: [1, 3] });
});

test("workers survive a snapshot, and leave all sets when their lease ends", () => {
  const d = new Sets();
  d.join("ab", 4, "p");
  d.join("b", 4, "pa");
  d.join("ab", 4, "pa");
  d.assign({ ab: [2] });
  d.machine = restored(d.machine, 50);
  expect(d.shares()).toEqual({ ab: [2] });
  d.do({ kind: "lease.revoke", lease: "ab" });
  expect([d.shares(), d.shares("pa")]).toEqual([{}, { b: [] }]);
  expect(d.do({ kind: "partition.join", name: "p", count: 4, lease: "ab" })).toMatchObject({
    code: "LEASE_ENDED",
  });
});

test("a full state rejects new workers, but neither a repeated join nor a plan", () => {
  const d = new Sets({ maxStateBytes: 1_300 });
  d.join("a");
  expect([d.join("b"), d.join("a")]).toMatchObject([{ code: "STATE_FULL" }, { count: 4 }]);
  d.assign({ a: [0, 1, 2, 3] });
  expect(d.shares()).toEqual({ a: [0, 1, 2, 3] });
});

const { count, settleMs, sets, total, workersPerSet, setsPerLease } = PARTITION_LIMITS;

test.each<[string, number, string, (d: Sets, n: number) => CommandResult]>([
  ["sets", sets, "STATE_FULL", (d, n) => d.join(`a${n}`, 1, `p${n}`)],
  ["partitions", total / count, "STATE_FULL", (d, n) => d.join(`a${n}`, count, `p${n}`)],
  ["workers of a set", workersPerSet, "STATE_FULL", (d, n) => d.join(`a${n}`)],
  ["sets of a lease", setsPerLease, "LEASE_FULL", (d, n) => d.join("a", 1, `p${n}`)],
])("the number of %s is limited", (_what, joins, code, join) => {
  const d = new Sets();
  for (let n = 1; n < joins; n++) join(d, n);
  expect([join(d, 0), join(d, joins), join(d, 0)]).toMatchObject([
    { kind: "setJoined" },
    { code },
    { kind: "setJoined" },
  ]);
});

test("the protocol states the same limits", () => {
  expect(LIMITS).toMatchObject({ partitionsPerSet: count, settleMaxMs: settleMs });
});

test.each<Command>([FORGET, { kind: "partition.join", name: "p", count: 1, lease: "a" }])(
  "a rejected $kind counts its search for holders as work",
  command => {
    const d = new Sets();
    d.join("a", count);
    d.do({ kind: "lock.acquire", name: `p/${count - 1}`, lease: "a", wait: true });
    d.leave("a");
    d.do(command);
    expect(estimateWork(d.machine.state, command)).toBe(d.machine.workOfEntry);
    const events = d.apply(...Array.from({ length: 5 }, () => ({ command })));
    expect(events.at(-1)).toMatchObject({ result: { code: "STATE_FULL" } });
  },
);

test("only the exact name of a partition's lock belongs to the set", () => {
  const d = new Sets();
  d.join("a", 11, "a/p");
  const indexOf = (lock: string) => partitionOfLock(d.machine.state, lock)?.index;
  expect(["a/p/0", "a/p/10"].map(indexOf)).toEqual([0, 10]);
  for (const lock of ["a/p", "a/p/", "a/p/11", "a/p/01", "a/p/1/1", "a/1", "1"])
    expect(indexOf(lock), lock).toBeUndefined();
});
