/** Damage in a segment stops a node only if its snapshot does not cover that segment. */
import { describe, expect, it } from "vitest";
import { flip } from "./file-damage.js";
import { DIRECTORY, entries, entry, metadata, payload, vote, World } from "./world.js";

const INCARNATION = "1ca12a7109000002";
const segment = (sequence: number): string =>
  `${DIRECTORY}/segment-${String(sequence).padStart(16, "0")}`;

/** Segments 1 to 6 hold seven batches each. Entry N is in batch N + 2. */
function written(...snapshots: number[]): World {
  const world = new World();
  const storage = world.fresh();
  world.append(storage, { hardState: vote(1, 7), entries: [] });
  world.peer(storage, 8, INCARNATION);
  for (let n = 1; n <= 40; n += 1) {
    world.append(storage, { entries: [entry(n, 1)] });
    world.settle();
    if (snapshots.includes(n)) world.fill(storage.beginSnapshot(metadata(n, 1)), payload(n, 1, 90));
  }
  world.disk.crash();
  return world;
}

const DAMAGES: Record<string, (world: World, path: string) => void> = {
  "a flipped bit": ({ disk }, path) => disk.rot(path, bytes => flip(bytes, 1_100)),
  "a damaged header": ({ disk }, path) => disk.rot(path, bytes => flip(bytes, 41)),
  "a lost sector": ({ disk }, path) => disk.rot(path, bytes => bytes.fill(0, 512, 1_024)),
  "a truncation": ({ disk }, path) => disk.cut(path, 2_048),
  "a missing file": ({ disk }, path) => disk.lose(path),
};

function expectWhole(world: World, snapshot: number) {
  const { recovered } = world.open();
  expect(recovered.entries).toEqual(entries(snapshot + 1, 40, 1));
  expect(recovered.hardState).toEqual(vote(1, 7));
  expect([...recovered.peers]).toEqual([[8, INCARNATION]]);
  return recovered;
}

describe.each(Object.entries(DAMAGES))("%s", (_, damage) => {
  it.each([2, 3])("in the covered segment %i is reported once", sequence => {
    // Segment 3 ends with entry 19.
    const world = written(19);
    damage(world, segment(sequence));
    expect(expectWhole(world, 19).notes).toEqual([expect.stringContaining(segment(sequence))]);
    expect(world.disk.paths().filter(path => path.includes("segment"))[0]).toBe(segment(4));
    world.disk.kill();
    expect(expectWhole(world, 19).notes).toEqual([]);
  });

  it.each([3, 4, 5])(
    "in the needed segment %i stops the node, and nothing is removed",
    sequence => {
      const world = written(18);
      DAMAGES["a flipped bit"]?.(world, segment(1));
      damage(world, segment(sequence));
      const before = world.names();
      expect(world.stopped().code).toBe("DAMAGED");
      expect(world.names()).toEqual(before);
    },
  );
});

it.each([
  [2, true],
  [4, false],
])("a read error in segment %i is ignored: %s", (sequence, isIgnored) => {
  const world = written(19);
  let failures = 1;
  world.disk.fault = ({ kind, path }) =>
    kind === "read" && path === segment(sequence) && failures-- > 0 ? "IO" : null;
  expect(world.tryOpen().ok).toBe(isIgnored);
});

it("an intact log is kept for the older snapshot", () => {
  const world = written(6, 30);
  expectWhole(world, 30);
  expect(world.disk.paths()).toContain(segment(2));
});

it("a damaged snapshot covers nothing", () => {
  const world = written(6, 30);
  DAMAGES["a flipped bit"]?.(world, segment(3));
  const newest = world.disk.paths().findLast(path => path.includes("snapshot")) as string;
  world.disk.rot(newest, bytes => flip(bytes, 41));
  expect(world.stopped()).toMatchObject({ code: "DAMAGED", file: segment(3) });
});

it("a power failure at any step of the removal loses nothing", () => {
  const whole = written(30);
  DAMAGES["a flipped bit"]?.(whole, segment(2));
  const counted = whole.copy();
  counted.open();
  for (let step = 1; step <= counted.operations; step += 1) {
    const world = whole.copy(step);
    world.start(() => {});
    world.loop.runUntil(() => world.operations >= step);
    world.disk.crash();
    expectWhole(world, 30);
  }
});
