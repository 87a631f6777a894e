/** A segment that is shorter than it was created, which no crash can explain. */
import { describe, expect, it } from "vitest";
import { crc32 } from "./second-reader.js";
import { DIRECTORY, entry, SEGMENT_1, SMALL, World } from "./world.js";

const SEGMENT_2 = `${DIRECTORY}/segment-0000000000000002`;

/** Each entry is in a batch of one sector, and a segment holds seven. */
function killedAfter(entries: number, nextAtShare = 0): World {
  const world = new World(1, { ...SMALL, nextAtShare });
  const storage = world.fresh();
  for (let n = 1; n <= entries; n += 1) world.append(storage, { entries: [entry(n, 1)] });
  world.settle();
  world.disk.kill();
  return world;
}

/** Gives a segment the header that 0.7.0 writes. */
function forgetSize(world: World, path: string): void {
  world.disk.rot(path, bytes => {
    bytes.fill(0, 52, 60);
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(
      508,
      crc32(bytes.subarray(0, 508)),
      true,
    );
  });
}

const recovered = (world: World): number => world.open().recovered.entries.length;

describe.each([
  ["with a prepared segment behind it", 0],
  ["that is the last file", 1],
])("a truncated segment %s", (_, nextAtShare) => {
  it("is damaged if it may have lost a batch, and is not changed", () => {
    const whole = killedAfter(4, nextAtShare);
    for (let size = 512; size <= 5 * 512; size += 32) {
      const world = whole.copy();
      world.disk.cut(SEGMENT_1, size);
      expect(world.stopped()).toMatchObject({
        code: "DAMAGED",
        file: SEGMENT_1,
        message: expect.stringContaining(`truncated from 4096 to ${size} bytes`),
      });
      expect(world.disk.bytes(SEGMENT_1)).toHaveLength(size);
    }
  });

  it("is whole if it has lost only unused space", () => {
    const world = killedAfter(4, nextAtShare);
    world.disk.cut(SEGMENT_1, 6 * 512);
    expect(recovered(world)).toBe(4);
  });
});

it("a segment that has lost all of its batches is not taken for a prepared segment", () => {
  const world = killedAfter(9);
  world.disk.cut(SEGMENT_2, 512);
  expect(world.stopped()).toMatchObject({ code: "DAMAGED", file: SEGMENT_2 });
});

it("a full segment is whole", () => {
  expect(recovered(killedAfter(7))).toBe(7);
});

it("a crash may cut off a batch that is larger than its segment", () => {
  const world = killedAfter(2);
  world.append(world.open().storage, { entries: [entry(3, 1, 9_000)] });
  world.disk.kill();
  world.disk.cut(SEGMENT_2, 5_000);
  expect(recovered(world)).toBe(2);
});

it("recovery records the size of its copy, even for a segment of an earlier release", () => {
  const world = killedAfter(4);
  forgetSize(world, SEGMENT_1);
  expect(recovered(world)).toBe(4);
  world.disk.kill();
  world.disk.cut(SEGMENT_1, 3 * 512);
  expect(world.stopped().message).toContain("truncated");
});

describe("a segment that an earlier release has shrunk and filled after a rollback is whole", () => {
  it("if that release has prepared the next segment", () => {
    const world = killedAfter(4);
    world.disk.cut(SEGMENT_1, 5 * 512);
    forgetSize(world, SEGMENT_2);
    expect(recovered(world)).toBe(4);
  });

  it("if the log continues in the next segment", () => {
    const world = killedAfter(2);
    world.append(world.open().storage, { entries: [entry(3, 1, 3_000)] });
    world.disk.kill();
    world.disk.cut(SEGMENT_1, 3 * 512);
    expect(recovered(world)).toBe(3);
  });
});
