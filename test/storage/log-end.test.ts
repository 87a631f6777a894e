/**
 * A data directory that was copied incompletely: the end of the log is missing, and nothing in the
 * log itself shows it.
 */
import { describe, expect, it } from "vitest";
import { DIRECTORY, entry, SEGMENT_1, SMALL, shape, World } from "./world.js";

const LIMITS = { ...SMALL, segmentBytes: 8192, nextAtShare: 1 / 2 };

/** Six entries, each in a batch of one sector. */
function written(isStopped: boolean): World {
  const world = new World(1, LIMITS);
  const storage = world.fresh();
  for (let n = 1; n <= 6; n += 1) world.append(storage, { entries: [entry(n, 1)] });
  if (isStopped) world.close(storage);
  else world.disk.kill();
  world.settle();
  return world;
}

describe("after an orderly stop", () => {
  it("a log that ends too early is damage, wherever its last writes were lost", () => {
    const whole = written(true);
    for (let batches = 0; batches < 6; batches += 1) {
      const world = whole.copy();
      world.disk.rot(SEGMENT_1, bytes => bytes.fill(0, 512 * (1 + batches)));
      expect(world.stopped()).toMatchObject({
        code: "DAMAGED",
        file: SEGMENT_1,
        offset: 512 * (1 + batches),
        message: expect.stringContaining("batch 6 was on disk"),
      });
    }
    expect(shape(whole.open().recovered.entries)).toBe("1:1 2:1 3:1 4:1 5:1 6:1");
  });

  it("what is written later needs no new mark, also if the node is killed then", () => {
    const world = written(true);
    const { storage } = world.open();
    world.append(storage, { entries: [entry(7, 1)] });
    world.disk.crash();
    expect(world.open().recovered.entries).toHaveLength(7);
    world.disk.crash();
    expect(world.open().recovered.entries).toHaveLength(7);
  });

  it("a damaged mark is damage like any other", () => {
    const world = written(true);
    const file = `${DIRECTORY}/log-end`;
    world.disk.rot(file, bytes => {
      bytes[41] = (bytes[41] as number) ^ 1;
    });
    expect(world.stopped()).toMatchObject({ code: "DAMAGED", file });
  });
});

it("a mark alone is the rest of a node's data, and no empty directory", () => {
  const whole = written(true);
  const world = new World(1, LIMITS, whole);
  for (const path of world.disk.paths()) if (!path.endsWith("/log-end")) world.disk.lose(path);
  expect(world.stopped()).toMatchObject({ code: "DAMAGED", file: `${DIRECTORY}/identity` });
});

it("after a kill there is no mark, and the log ends at its last batch", () => {
  const world = written(false);
  world.disk.rot(SEGMENT_1, bytes => bytes.fill(0, 512 * 4));
  expect(shape(world.open().recovered.entries)).toBe("1:1 2:1 3:1");
});
