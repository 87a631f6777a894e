/** The log cannot outrun the snapshot that would shorten it. */
import { expect, it } from "vitest";
import { entry, metadata, payload, SMALL, World } from "./world.js";

const LEAD = 20_000;

/** Begins a snapshot, beside a writer that appends a large entry whenever the last is durable. */
function busy({ segmentBytes = 512 * 1024 } = {}) {
  const limits = { segmentBytes, nextAtShare: 1, gapMs: 5, maxLeadBytes: LEAD };
  const world = new World(1, { ...SMALL, ...limits });
  world.takesMs = () => 1;
  const storage = world.fresh();
  world.append(storage, { entries: [entry(1, 1)] });
  world.settle();
  const sink = storage.beginSnapshot(metadata(1, 1));
  const write = (): void =>
    storage.append({ entries: [entry(storage.lastIndex + 1, 1, 4_000)] }, write);
  write();
  return { world, storage, sink };
}

it("the log keeps to the speed of a snapshot, which is then written without gaps", () => {
  const { world, storage, sink } = busy();
  const slice = (): void => sink.write(payload(1, 1, 1_000), slice);
  slice();
  world.loop.advance(150);
  expect(storage.writtenBytes).toBeLessThan(sink.taken.sizeBytes + LEAD + 10_000);
  // With gaps, the snapshot would take 1,000 bytes in 6 ms, and so reach 25,000.
  expect(sink.taken.sizeBytes).toBeGreaterThan(35_000);
});

it("a stalled snapshot delays each batch by 200 ms, and an aborted snapshot delays nothing", () => {
  const { world, storage, sink } = busy();
  const appendedIn = (ms: number): number => {
    const before = storage.lastIndex;
    world.loop.advance(ms);
    return storage.lastIndex - before;
  };
  appendedIn(100);
  expect(appendedIn(1_000)).toBe(5);
  sink.abort();
  expect(appendedIn(50)).toBeGreaterThan(40);
});

it("the unused ends of the segments count as growth", () => {
  const { world } = busy({ segmentBytes: 8 * 1024 });
  const before = world.disk.usedBytes;
  world.loop.advance(150);
  expect(world.disk.usedBytes - before).toBeLessThan(LEAD + 8 * 1024);
});
