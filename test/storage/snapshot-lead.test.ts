/** The log cannot outrun the snapshot that would shorten it. */
import { expect, it } from "vitest";
import { SnapshotPace } from "../../src/replica/host/snapshots/pace.js";
import { Snapshots } from "../../src/replica/host/snapshots/snapshots.js";
import { REPLICA_LIMITS } from "../../src/replica/kernel/limits.js";
import type { Storage } from "../../src/storage/contract.js";
import { entry, metadata, payload, SMALL, World } from "./world.js";

const LEAD = 20_000;
const SIZE = 200_000;
/** The default sizes, divided by 64. */
const LIMITS = { ...SMALL, segmentBytes: 128 * 1024, batchBytes: 16_384, installPieceBytes: 4_096 };

/**
 * Writes a snapshot at the replica's pace. Nothing delays the log, as on a follower with memory to
 * spare.
 */
function paced(world: World, storage: Storage, size: number, snapshotLeadBytes = LEAD): void {
  const limits = { ...REPLICA_LIMITS, snapshotLeadBytes, snapshotSliceBytes: 2_048 };
  const nowMs = () => world.loop.monotonicMs();
  const sink = storage.beginSnapshot(metadata(storage.lastIndex, 1));
  let left = size;
  const next = (maxBytes: number) => {
    const length = Math.min(left, maxBytes);
    left -= length;
    return length === 0 ? null : payload(1, 1, length);
  };
  const counters = () => ({ stateBytes: size, historyBytes: 0 });
  const storedBytes = () => storage.endOffset;
  const snapshots = new Snapshots({
    log: {
      status: () => ({ bytesSinceSnapshot: Infinity }),
      beginSnapshot: () => ({
        write: (slice: Uint8Array, goOn: (ok: boolean) => void, isUrgent: boolean) =>
          sink.write(slice, failure => goOn(failure === null), isUrgent),
        finish: (done: (ok: boolean) => void) => sink.finish(failure => done(failure === null)),
      }),
    },
    limits,
    machine: () => ({ appliedIndex: 1, counters, snapshot: () => ({ next }) }),
    copies: {
      headroom: () => ({ freeBytes: Infinity, grownBytes: () => 0 }),
      hold: (_: string, view: object) => ({ view, release() {} }),
    },
    pace: new SnapshotPace({ limits, storedBytes, nowMs, wake() {} }),
    bytes: {},
    nowMs,
  } as never);
  snapshots.look(0);
  expect(world.loop.runUntil(() => snapshots.written === 1, 60_000)).toBe(true);
}

/** Writes a snapshot beside a writer that appends whenever its last entry is durable. */
function snapshotBeside(entryBytes: number, writers = 1, size = SIZE) {
  const world = new World(1, { ...LIMITS, gapMs: 2, maxLeadBytes: LEAD });
  // With a backlog, the large writes of a snapshot take longer than other operations.
  world.takesMs = ({ path }) => (writers > 1 && path.includes("snapshot") ? 4 : 1);
  const storage = world.fresh();
  world.append(storage, { entries: [entry(1, 1)] });
  world.settle();
  let isWriting = true;
  const write = (): void => {
    if (isWriting)
      storage.append({ entries: [entry(storage.lastIndex + 1, 1, entryBytes)] }, write);
  };
  for (let n = 0; n < writers; n += 1) write();
  world.loop.advance(200);
  const before = world.disk.usedBytes;
  paced(world, storage, size);
  isWriting = false;
  return { world, logGrowth: world.disk.usedBytes - before - size };
}

// Every operation takes equally long, as on a node whose event loop is busy.
it.each([false, true])(
  "the log keeps up with half a batch per disk operation (snapshot: %s)",
  hasSnapshot => {
    const world = new World(1, { ...LIMITS, maxLeadBytes: LEAD });
    world.takesMs = () => 10;
    const storage = world.fresh();
    world.append(storage, { entries: [entry(1, 1)] });
    const sink = hasSnapshot ? storage.beginSnapshot(metadata(1, 1)) : null;
    const slice = payload(1, 1, 2_000);
    const write = (): void => sink?.write(slice, write);
    write();
    for (let index = 2; index < 400; index += 1) {
      storage.append({ entries: [entry(index, 1, 7_000)] }, () => {});
      world.loop.advance(10);
    }
    expect(storage.pendingBytes).toBeLessThan(LIMITS.segmentBytes);
  },
);

/** Writes a backlog of 150 full batches, and returns how long that takes. */
function drain(world: World, storage: ReturnType<World["fresh"]>): number {
  for (let n = 0; n < 300; n += 1)
    storage.append({ entries: [entry(storage.lastIndex + 1, 1, 7_000)] }, () => {});
  let ms = 0;
  for (; storage.pendingBytes > 0; ms += 10) world.loop.advance(10);
  return ms;
}

it.each([
  [false, 155],
  [true, 200],
])("a backlog rarely waits for a segment (snapshot: %s)", (hasSnapshot, operations) => {
  const world = new World(1, { ...LIMITS, nextAtShare: 1 / 16, gapMs: 2, maxLeadBytes: LEAD });
  world.takesMs = () => 10;
  const storage = world.fresh();
  world.append(storage, { entries: [entry(1, 1)] });
  const sink = hasSnapshot ? storage.beginSnapshot(metadata(1, 1)) : null;
  const slice = payload(1, 1, 2_000);
  const write = (): void => sink?.write(slice, write);
  write();
  expect(drain(world, storage)).toBeLessThan(10 * operations);
});

it("a backlog that has to wait gets segments of the full size", () => {
  const world = new World(1, LIMITS);
  const storage = world.fresh();
  const created = new Set<string>();
  world.takesMs = ({ path }) => {
    if (!path.endsWith(".part") || created.has(path)) return 1;
    created.add(path);
    return 50;
  };
  drain(world, storage);
  // Each segment holds eight or nine batches.
  expect(created.size).toBeGreaterThan(15);
  expect(created.size).toBeLessThan(21);
});

it.each([
  { slices: 50, everyMs: 40 },
  { slices: 1, everyMs: 70 },
])("a state of $slices slices needs little space under a backlog", ({ slices, everyMs }) => {
  const { segmentBytes } = LIMITS;
  const limits = { pieceBytes: 1_024, maxLeadBytes: 16 * segmentBytes, gapMs: 2 };
  const world = new World(1, { ...LIMITS, ...limits });
  world.takesMs = () => 1;
  const storage = world.fresh();
  const large = entry(1, 1, 15_000).payload;
  let peakBytes = 0;
  const write = (): void => {
    peakBytes = Math.max(peakBytes, world.disk.usedBytes);
    storage.append({ entries: [{ ...entry(storage.lastIndex + 1, 1), payload: large }] }, write);
  };
  for (let n = 0; n < 16; n += 1) write();
  for (let round = 0; round < 12; round += 1) {
    world.loop.advance(everyMs);
    paced(world, storage, slices * 2_000, limits.maxLeadBytes);
  }
  expect(peakBytes).toBeLessThan(30 * segmentBytes);
});

it.each([4_000, 9_000, 16_000])("a snapshot keeps up with entries of %i bytes", entryBytes => {
  const { world, logGrowth } = snapshotBeside(entryBytes);
  // One segment is prepared in advance.
  expect(logGrowth).toBeLessThan(SIZE + LEAD + LIMITS.segmentBytes);
  world.disk.crash();
  expect(world.open().recovered.snapshot).not.toBeNull();
});

it("a large snapshot keeps up with a backlog of large entries", () => {
  const { logGrowth } = snapshotBeside(30_000, 8, 10 * SIZE);
  expect(logGrowth).toBeLessThan(10 * SIZE + LEAD + 2 * LIMITS.segmentBytes);
});

it("an urgent slice goes to the disk in one write", () => {
  const world = new World(1, LIMITS);
  const storage = world.fresh();
  world.append(storage, { entries: [entry(1, 1)] });
  const sink = storage.beginSnapshot(metadata(1, 1));
  const content = payload(1, 1, SIZE);
  world.ok(done => sink.write(content.subarray(0, 1), done));
  world.settle();
  for (const [from, to] of [
    [1, SIZE / 2],
    [SIZE / 2, SIZE],
  ]) {
    const before = world.operations;
    world.ok(done => sink.write(content.subarray(from, to), done, true));
    expect(world.operations - before).toBe(1);
  }
  world.ok(done => sink.finish(done));
  expect(world.readSnapshot(storage)).toEqual(content);
});
