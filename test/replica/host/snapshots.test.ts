/** When a replica writes snapshots of its state, and when it tries again after one has failed. */
import { describe, expect, test } from "vitest";
import type { ReplicatedLog, SnapshotSink } from "../../../src/log/port/index.js";
import { HeldCopies } from "../../../src/replica/host/snapshots/held-copies.js";
import { SnapshotPace } from "../../../src/replica/host/snapshots/pace.js";
import { Snapshots } from "../../../src/replica/host/snapshots/snapshots.js";
import { REPLICA_LIMITS, type ReplicaLimits } from "../../../src/replica/kernel/limits.js";
import type { StateMachine } from "../../../src/state/index.js";

const live = { bytes: 0, collections: 0 };
const heldCopies = (): HeldCopies =>
  new HeldCopies({
    heapBytes: 100,
    liveHeap: () => live,
    usedHeapBytes: () => live.bytes,
    stateBytes: () => 1,
    warn: () => {},
  });

function snapshotsOf(log: object, limits: ReplicaLimits, machine: object, copies: HeldCopies) {
  const nowMs = () => 0;
  return new Snapshots({
    log: log as ReplicatedLog,
    limits,
    machine: () => machine as StateMachine,
    copies,
    pace: new SnapshotPace({
      limits,

      storedBytes: () => 0,
      nowMs,
      wake: () => {},
    }),
    bytes: {},
    nowMs,
  });
}

test("one that the disk has no space for is tried again after a minute, not at once", () => {
  let begun = 0;
  let hasSpace = false;
  const sink: SnapshotSink = {
    write: (_, next) => next(hasSpace),
    finish: done => done(true),
    abort: () => {},
  };
  const log = {
    status: () => ({ bytesSinceSnapshot: hasSpace && begun > 2 ? 0 : 100 }),
    beginSnapshot: () => {
      begun += 1;
      return sink;
    },
  } as unknown as ReplicatedLog;
  const machine = {
    appliedIndex: 1,
    counters: () => ({ stateBytes: 0 }),
    snapshot: () => {
      const slices = [new Uint8Array(1)];
      return { next: () => slices.pop() ?? null };
    },
  } as unknown as StateMachine;
  const limits = { ...REPLICA_LIMITS, snapshotAfterBytes: 100, snapshotRetryMs: 60_000 };
  const copies = heldCopies();
  const snapshots = snapshotsOf(log, limits, machine, copies);
  for (let nowMs = 0; nowMs < 60_000; nowMs += 200) snapshots.look(nowMs);
  expect([begun, snapshots.failed, snapshots.written]).toEqual([1, 1, 0]);
  snapshots.look(60_000);
  expect([begun, snapshots.failed]).toEqual([2, 2]);
  // Sooner for another member that cannot catch up without.
  snapshots.want();
  snapshots.look(64_900);
  expect(begun).toBe(2);
  hasSpace = true;
  snapshots.look(65_000);
  expect([begun, snapshots.failed, snapshots.written]).toEqual([3, 2, 1]);
  // After one that succeeded the next may follow at once, for a follower that needs it.
  snapshots.want();
  snapshots.look(65_200);
  expect([begun, snapshots.written]).toEqual([4, 2]);
  // Nor is there a reason to wait after one that was cancelled for a restore.
  hasSpace = false;
  snapshots.want();
  snapshots.look(65_400);
  snapshots.abort();
  snapshots.want();
  snapshots.look(65_600);
  expect(begun).toBe(6);
  expect(copies.retainedBytes).toBe(0);
});

describe("before an orderly stop", () => {
  const MIB = 1024 * 1024;
  const stopped = (log: number, state: number, writes: (done: () => void) => void) => {
    const counters = { stateBytes: state * MIB, historyBytes: 0 };
    const status = { bytesSinceSnapshot: log * MIB };
    let begun = 0;
    const sink: SnapshotSink = {
      write: (_, next) => writes(() => next(true)),
      finish: done => done(true),
      abort: () => {},
    };
    const beginSnapshot = () => {
      begun += 1;
      return sink;
    };
    const slices = [new Uint8Array(1)];
    const machine = { appliedIndex: 1, counters: () => counters, snapshot: () => ({ next }) };
    const next = () => slices.pop() ?? null;
    const copies = heldCopies();
    const snapshots = snapshotsOf(
      { status: () => status, beginSnapshot },
      REPLICA_LIMITS,
      machine,
      copies,
    );
    let isDone = false;
    snapshots.beforeStop(0, () => {
      isDone = true;
    });
    return { begun, isDone: () => isDone, snapshots, copies };
  };
  const atOnce = (done: () => void): void => done();

  test("one is written if that is less work than to apply the log again", () => {
    const written = [stopped(16, 8, atOnce), stopped(16, 100, atOnce), stopped(1, 0, atOnce)];
    expect(written.map(({ begun }) => begun)).toEqual([1, 0, 0]);
    expect(written.map(({ isDone }) => isDone())).toEqual([true, true, true]);
  });

  test("it is waited for, until it is cancelled", () => {
    const { isDone, snapshots } = stopped(16, 8, () => {});
    expect(isDone()).toBe(false);
    snapshots.abort();
    expect(isDone()).toBe(true);
  });

  test("it is given up when the heap is nearly full", () => {
    const { isDone, snapshots, copies } = stopped(16, 8, () => {});
    snapshots.look(1);
    expect([isDone(), snapshots.failed]).toEqual([false, 0]);
    Object.assign(live, { bytes: 91, collections: 1 });
    copies.tick();
    snapshots.look(2);
    expect([isDone(), snapshots.failed]).toEqual([true, 1]);
  });
});
