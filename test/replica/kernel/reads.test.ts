/** Long reads: the node's other work runs between their slices. */
import { expect, test } from "vitest";
import type { Failure } from "../../../src/replica/coordinator/index.js";
import { FlushScheduler } from "../../../src/replica/host/turns/flush-scheduler.js";
import { NodeTime } from "../../../src/replica/kernel/clock/time.js";
import { REPLICA_LIMITS } from "../../../src/replica/kernel/limits.js";
import { Reads } from "../../../src/replica/kernel/reads/reads.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { Cluster } from "../cluster.js";
import { FakeCluster } from "../fake-log.js";

/** A node's reads, on a clock that advances with each of them. */
function desk() {
  const loop = new VirtualEventLoop();
  const turn = new FlushScheduler(loop, () => {
    reads.flush();
    reads.flushLong();
  });
  let spentMs = 0;
  const clock = {
    monotonicMs: () => loop.monotonicMs() + spentMs,
    wallMs: () => 0,
    after: () => () => {},
  };
  let confirm: ((confirmed: boolean) => void) | null = null;
  const [log] = new FakeCluster(loop, 1).logs;
  if (log === undefined) throw new Error("a cluster of one has a log");
  log.barrier = done => {
    confirm = done;
  };
  const reads = new Reads(log, REPLICA_LIMITS, new NodeTime(clock), turn, () => false);
  const ran: number[] = [];
  const failed: Failure[] = [];
  const task = (i: number, tookMs = 4, isLong = false) => ({
    isLong,
    run: () => {
      ran.push(i);
      spentMs += tookMs;
    },
    fail: (failure: Failure) => failed.push(failure),
  });
  const own = (i: number) => reads.readOwn(task(i));
  const ownLong = (i: number) => reads.readOwn(task(i, 25, true));
  return { loop, reads, ran, failed, confirm: () => confirm?.(true), task, own, ownLong };
}

/** A hundred reads of 4 ms each, requested in one turn. */
function scene() {
  const made = desk();
  for (let i = 0; i < 100; i++) made.reads.read(made.task(i));
  made.loop.turn();
  return made;
}

// A frame can hold 10,000 of them.
test("long reads run a few per iteration, in order, and all of them", () => {
  const { loop, reads, ran, failed, confirm } = scene();
  confirm();
  expect(ran).toEqual([0, 1, 2]);
  loop.turn();
  expect(ran).toEqual([0, 1, 2, 3, 4, 5]);
  while (loop.turn()) expect(ran.length % 3 === 0 || ran.length === 100).toBe(true);
  expect(ran).toEqual(Array.from({ length: 100 }, (_, i) => i));
  expect(failed).toEqual([]);
  expect(reads.served).toBe(100);
});

test("reads of a node's own state run at once, a few per iteration, behind earlier ones", () => {
  const { loop, reads, ran, confirm, own } = scene();
  const first = Array.from({ length: 5 }, (_, i) => 1_000 + i);
  for (const i of first) own(i);
  expect(ran).toEqual(first.slice(0, 3));
  loop.turn();
  expect(ran).toEqual(first);
  confirm();
  own(2_000);
  while (loop.turn()) {}
  expect(ran).toEqual([...first, ...Array.from({ length: 100 }, (_, i) => i), 2_000]);
  expect(reads.served).toBe(106);
});

test("a node that stops fails the confirmed reads that have not run yet, each once", () => {
  const { loop, reads, ran, failed, confirm } = scene();
  confirm();
  reads.stop();
  while (loop.turn()) {}
  expect(ran.length + failed.length).toBe(100);
  expect(new Set(failed.map(({ code }) => code))).toEqual(new Set(["SHUTTING_DOWN"]));
});

test("a node's own reads are queued like others, so a frame full of them is no exception", () => {
  const s = new Cluster(1, { maxPendingReads: 0 });
  const read = { key: "k", consistency: "serializable" } as const;
  expect(s.code(s.client().call("kv.get", read))).toBe("OVERLOADED");
});

test("a quick read overtakes any number of long ones, and waits for at most one of them", () => {
  const { loop, ran, own, ownLong } = desk();
  for (let i = 0; i < 100; i++) ownLong(i);
  loop.turn();
  expect(ran).toEqual([0]);
  own(1_000);
  expect(ran).toEqual([0, 1_000]);
  while (loop.turn()) {}
  expect(ran.length).toBe(101);
});

test("while calls keep arriving, long reads leave the others most of the time", () => {
  const { loop, reads, ran, own, ownLong } = desk();
  for (let i = 0; i < 10; i++) ownLong(i);
  for (let other = 1_000; ran.length < 120; other++) {
    reads.callArrived();
    own(other); // 4 ms
    loop.turn();
  }
  const between = ran.join(" ").split(/\b\d\b/);
  // After each 25 ms of reads, other work gets at least 75 ms.
  for (const others of between.slice(1, -1)) {
    expect(others.trim().split(" ").length).toBeGreaterThanOrEqual(19);
  }
  expect(ran.filter(i => i < 10).length).toBeGreaterThan(4);
});

test("long reads that cannot run in time are refused as they come, and quick ones are not", () => {
  const { loop, ran, failed, own, ownLong } = desk();
  for (let i = 0; i < 20; i++) ownLong(i);
  while (loop.turn()) {}
  for (let i = 0; i < 1_000; i++) ownLong(i);
  expect(failed.length).toBeGreaterThan(500);
  expect(new Set(failed.map(({ code }) => code))).toEqual(new Set(["OVERLOADED"]));
  const refused = failed.length;
  own(2_000);
  expect(ran.at(-1)).toBe(2_000);
  expect(failed.length).toBe(refused);
});
