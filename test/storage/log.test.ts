import { describe, expect, it } from "vitest";
import { logIndex } from "../../src/base/ids.js";
import type { Entry } from "../../src/raft/message/entry.js";
import { DEFAULT_STORAGE_LIMITS } from "../../src/storage/contract.js";
import {
  DIRECTORY,
  entries,
  entry,
  IDENTITY,
  payload,
  SMALL,
  shape,
  vote,
  World,
} from "./world.js";

/** The contents of the segments, without the zeros at their ends. */
function segmentsOf(world: World): string[] {
  return world
    .segments()
    .map(name => Buffer.from(world.disk.bytes(`${DIRECTORY}/${name}`) as Uint8Array))
    .map(bytes => bytes.subarray(0, bytes.findLastIndex(byte => byte !== 0) + 1))
    .filter(bytes => bytes.length > 512)
    .map(bytes => bytes.subarray(512).toString("hex"));
}

describe("the log", () => {
  it("an empty directory has no identity and nothing in it", () => {
    const { recovered, storage } = new World().open();
    expect(recovered.identity).toBeNull();
    expect(recovered.entries).toEqual([]);
    expect(recovered.hardState).toEqual({ term: 0, votedFor: null });
    expect(storage.lastIndex).toBe(0);
  });

  it("everything completed is there after a power failure, byte for byte", () => {
    const world = new World();
    const storage = world.fresh();
    const large = entry(3, 2, 5000);
    const empty = entry(4, 2, 0);
    world.append(storage, { hardState: vote(2, 7), entries: entries(1, 2, 2) });
    world.append(storage, { entries: [large, empty, { ...entry(5, 2), kind: 1 }] });
    world.peer(storage, 8, "00000000000000ff");
    world.disk.crash();
    const { recovered, storage: again } = world.open();
    expect(recovered.identity).toEqual(IDENTITY);
    expect(recovered.hardState).toEqual(vote(2, 7));
    expect(recovered.entries).toEqual([
      ...entries(1, 2, 2),
      large,
      empty,
      { ...entry(5, 2), kind: 1 },
    ]);
    expect([...recovered.peers]).toEqual([[8, "00000000000000ff"]]);
    expect([again.lastIndex, again.lastTerm]).toEqual([5, 2]);
    expect(recovered.notes).toEqual([]);
  });

  for (const synchronousBytes of [0, 64 * 1024]) {
    const way = synchronousBytes === 0 ? "through the pool" : "at once";
    it(`values of zeros, written ${way}, are there byte for byte, and so is what follows them`, () => {
      const world = new World(1, { ...SMALL, segmentBytes: 8192, synchronousBytes });
      let storage = world.fresh();
      const wanted: Entry[] = [];
      for (let n = 1; n <= 24; n += 1) {
        // Payloads that are copied and not copied, with zeros at the front, at the end, everywhere,
        // and without.
        const made = entry(n, 1, n % 2 === 0 ? 1800 : 5000);
        made.payload.fill(0, n % 3 === 0 ? 900 : 0, n % 5 === 0 ? 1700 : undefined);
        if (n % 4 === 0) made.payload.fill(7);
        wanted.push({ ...made, payload: made.payload.slice() });
        world.append(storage, { entries: [made] });
        expect(made.payload).toEqual(wanted.at(-1)?.payload);
        if (n % 7 !== 0) continue;
        world.disk.crash();
        const before = segmentsOf(world);
        const again = world.open();
        expect(again.recovered.entries).toEqual(wanted);
        expect(again.recovered.notes).toEqual([]);
        // The new copy of the last segment holds the same masked bytes.
        expect(segmentsOf(world)).toEqual(before);
        storage = again.storage;
      }
      world.disk.crash();
      expect(world.open().recovered.entries).toEqual(wanted);
    });
  }

  it("an entry at or below the last replaces the tail, also after recovery", () => {
    const world = new World();
    const storage = world.fresh();
    world.append(storage, { entries: entries(1, 6, 1) });
    world.append(storage, { entries: entries(4, 5, 3) });
    expect([storage.lastIndex, storage.lastTerm]).toEqual([5, 3]);
    world.append(storage, { truncateFrom: logIndex(5), entries: [] });
    expect([storage.lastIndex, storage.lastTerm]).toEqual([4, 3]);
    world.disk.crash();
    expect(shape(world.open().recovered.entries)).toBe("1:1 2:1 3:1 4:3");
  });

  it("the next segment is created when the one being written is full to a share", () => {
    const limits = { ...SMALL, segmentBytes: 8192, nextAtShare: 1 / 2 };
    const world = new World(1, limits);
    const first = world.fresh();
    const write = (storage: typeof first, index: number): number => {
      world.append(storage, { entries: [entry(index, 1, 900)] });
      world.settle();
      return world.segments().length;
    };
    expect([1, 2, 3, 4, 5].map(index => write(first, index))).toEqual([1, 1, 2, 2, 2]);
    // An append that does not fit waits for the segment, which is created for it.
    const hurried = new World(1, limits);
    const second = hurried.fresh();
    hurried.append(second, { entries: [entry(1, 1, 900)] });
    hurried.append(second, { entries: [entry(2, 1, 7000)] });
    expect(hurried.segments()).toHaveLength(2);
    hurried.disk.crash();
    expect(shape(hurried.open().recovered.entries)).toBe("1:1 2:1");
  });

  it("appends made during a sync share the next one, completed in order", () => {
    const world = new World();
    const storage = world.fresh();
    world.settle();
    let syncs = 0;
    world.disk.fault = operation => {
      if (operation.kind === "writeAndSync") syncs += 1;
      return null;
    };
    const answered: number[] = [];
    for (let n = 1; n <= 20; n += 1) {
      storage.append({ entries: [entry(n, 1, 1)] }, stop => {
        expect(stop).toBeNull();
        answered.push(n);
      });
    }
    world.settle();
    expect(answered).toEqual(Array.from({ length: 20 }, (_, n) => n + 1));
    expect(syncs).toBe(2);
  });

  it("by default, not even a small append on an idle log makes its caller wait for the disk", () => {
    const { synchronousBytes } = DEFAULT_STORAGE_LIMITS;
    const world = new World(1, { ...SMALL, synchronousBytes });
    const answered: string[] = [];
    world.fresh().append({ entries: [entry(1, 1)] }, () => answered.push("first"));
    expect(answered).toEqual([]);
    world.settle();
    expect(answered).toEqual(["first"]);
  });

  it("a single small append can be written synchronously, and still in order", () => {
    const world = new World(1, { ...SMALL, synchronousBytes: 512 });
    const storage = world.fresh();
    const answered: string[] = [];
    storage.append({ entries: [entry(1, 1)] }, () => answered.push("first"));
    expect(answered).toEqual(["first"]);
    storage.append({ entries: [entry(2, 1, 1500)] }, () => answered.push("large"));
    storage.append({ entries: [entry(3, 1)] }, () => answered.push("behind it"));
    expect(answered).toEqual(["first"]);
    world.settle();
    expect(answered).toEqual(["first", "large", "behind it"]);
    world.disk.crash();
    expect(shape(world.open().recovered.entries)).toBe("1:1 2:1 3:1");
  });

  it("after a slow write the disk is not used synchronously for a while", () => {
    const world = new World(1, { ...SMALL, synchronousBytes: 512, synchronousMs: 2 });
    const storage = world.fresh();
    let answered = 0;
    const append = (index: number) =>
      storage.append({ entries: [entry(index, 1)] }, () => {
        answered += 1;
      });
    world.disk.fault = () => {
      world.loop.stall(3);
      return null;
    };
    append(1);
    expect(answered).toBe(1);
    world.disk.fault = () => null;
    append(2);
    expect(answered).toBe(1);
    world.settle();
    expect(answered).toBe(2);
  });

  it("continues over many segments, none of them removed while there is no second snapshot", () => {
    const world = new World();
    const storage = world.fresh();
    for (let n = 1; n <= 60; n += 1) world.append(storage, { entries: [entry(n, 1, 400)] });
    expect(world.segments().length).toBeGreaterThan(8);
    world.disk.crash();
    expect(world.open().recovered.entries).toEqual(entries(1, 60, 1, 400));
  });

  // Filling it in small synced pieces would take 2.6 s at 20 ms per sync.
  it("large appends on a slow disk do not wait until a whole segment is filled with zeros", () => {
    const world = new World(1, { ...SMALL, segmentBytes: 512 * 1024, pieceBytes: 4 * 1024 });
    const storage = world.fresh();
    const syncMs = 20;
    world.takesMs = () => syncMs;
    const waits: number[] = [];
    for (let index = 1; index <= 12; index += 1) {
      const begunMs = world.loop.monotonicMs();
      world.append(storage, { entries: [entry(index, 1, 200_000)] });
      waits.push(world.loop.monotonicMs() - begunMs);
    }
    // Its own write and the first pieces of a segment, not all 128 pieces.
    expect(Math.max(...waits)).toBeLessThanOrEqual(30 * syncMs);
    world.disk.crash();
    expect(world.copy().open().recovered.entries.length).toBe(12);
  });

  it("segments have their full size again after a moment in which the disk was slow", () => {
    const world = new World(1, DEFAULT_STORAGE_LIMITS);
    const storage = world.fresh();
    const MIB = 1024 * 1024;
    const everyMs = 3;
    const large = payload(1, 1, MIB / 16);
    let slower = 1;
    world.takesMs = () => 3 * slower;
    let index = 0;
    const write = (mib: number) => {
      for (const end = index + 16 * mib; index < end; world.loop.advance(everyMs)) {
        index += 1;
        storage.append({ entries: [{ ...entry(index, 1, 0), payload: large }] }, () => {});
      }
    };
    write(8);
    slower = 10;
    write(8);
    slower = 1;
    write(16);
    const before = world.segments().length;
    write(16);
    expect(world.segments().length - before).toBeLessThanOrEqual(4);
  });

  it("an append larger than a segment gets a segment of its own size", () => {
    const world = new World();
    const storage = world.fresh();
    world.append(storage, { entries: [entry(1, 1)] });
    world.append(storage, { entries: entries(2, 5, 1, 4000) });
    world.append(storage, { entries: [entry(6, 1)] });
    world.disk.crash();
    const { recovered } = world.open();
    expect(shape(recovered.entries)).toBe("1:1 2:1 3:1 4:1 5:1 6:1");
    expect(recovered.entries.slice(1, 5)).toEqual(entries(2, 5, 1, 4000));
  });

  it("a torn write that the page cache has completely after a kill is made durable before it is returned", () => {
    for (let seed = 0; seed < 40; seed += 1) {
      const world = new World(seed);
      const storage = world.fresh();
      world.append(storage, { entries: [entry(1, 1)] });
      world.settle();
      storage.append({ entries: entries(2, 4, 1, 400) }, () => {});
      world.disk.kill();
      const shown = shape(world.open().recovered.entries);
      world.disk.crash();
      expect(shape(world.open().recovered.entries)).toBe(shown);
    }
  });

  it("a hard state that goes back is refused by an assertion", () => {
    const world = new World();
    const storage = world.fresh();
    world.append(storage, { hardState: vote(5, 1), entries: [] });
    expect(() => storage.append({ hardState: vote(4, null), entries: [] }, () => {})).toThrow(
      /does not go back/,
    );
    expect(() => storage.append({ hardState: vote(5, 2), entries: [] }, () => {})).toThrow(
      /not changed within its term/,
    );
  });

  it("closing waits for operations in progress, releases the directory and refuses later calls", () => {
    const world = new World();
    const storage = world.fresh();
    const answers: (string | null)[] = [];
    storage.append({ entries: [entry(1, 1)] }, stop => answers.push(stop?.code ?? null));
    world.close(storage);
    storage.append({ entries: [entry(2, 1)] }, stop => answers.push(stop?.code ?? null));
    expect(answers).toEqual([null, "CLOSED"]);
    expect(world.fatal).toEqual([]);
    expect(shape(world.open().recovered.entries)).toBe("1:1");
  });

  it("a second opening of a directory in use is LOCKED", () => {
    const world = new World();
    world.fresh();
    const stop = world.stopped();
    expect(stop.code).toBe("LOCKED");
    expect(stop.remedy).toMatch(/other process/);
  });
});

describe("failures", () => {
  it("a failed sync completes nothing as durable, is reported once, and stops everything", () => {
    const world = new World();
    const storage = world.fresh();
    world.append(storage, { entries: [entry(1, 1)] });
    world.settle();
    world.disk.fault = ({ kind }) => (kind === "writeAndSync" ? "IO" : null);
    const answers: (string | null)[] = [];
    const answer = (stop: { code: string } | null) => answers.push(stop?.code ?? null);
    storage.append({ entries: [entry(2, 1)] }, answer);
    storage.append({ entries: [entry(3, 1)] }, answer);
    world.settle();
    world.disk.fault = () => null;
    storage.append({ entries: [entry(4, 1)] }, answer);
    world.settle();
    expect(answers).toEqual(["DISK_ERROR", "DISK_ERROR", "DISK_ERROR"]);
    expect(world.fatal.map(stop => stop.code)).toEqual(["DISK_ERROR"]);
    expect(world.fatal[0]?.file).toMatch(/segment-0000000000000001$/);
    world.close(storage);
    world.disk.crash();
    expect(shape(world.open().recovered.entries)).toMatch(/^1:1( 2:1)?$/);
  });

  // Otherwise a node that is stopped while its last write fails would never end.
  it("closing completes although the batch that it waits for fails, and releases the directory", () => {
    const world = new World();
    const storage = world.fresh();
    world.append(storage, { entries: [entry(1, 1)] });
    world.settle();
    const answers: (string | null)[] = [];
    const answer = (stop: { code: string } | null) => answers.push(stop?.code ?? null);
    world.disk.fault = ({ kind }) => (kind === "writeAndSync" ? "IO" : null);
    storage.append({ entries: [entry(2, 1)] }, answer);
    storage.append({ entries: [entry(3, 1)] }, answer);
    world.close(storage);
    expect(answers).toEqual(["DISK_ERROR", "DISK_ERROR"]);
    expect(world.fatal.map(stop => stop.code)).toEqual(["DISK_ERROR"]);
    world.disk.fault = () => null;
    expect(shape(world.open().recovered.entries)).toMatch(/^1:1( 2:1)?$/);
  });

  it("a full disk is named, and everything completed is still there", () => {
    const world = new World();
    const storage = world.fresh();
    world.disk.capacityBytes = 20_000;
    let durable = 0;
    for (let n = 1; world.fatal.length === 0; n += 1) {
      storage.append({ entries: [entry(n, 1, 400)] }, stop => {
        if (stop === null) durable = n;
      });
      world.settle();
      expect(n).toBeLessThan(100);
    }
    expect(world.fatal.map(stop => stop.code)).toEqual(["DISK_FULL"]);
    world.disk.crash();
    world.disk.capacityBytes = 1_000_000;
    expect(world.open().recovered.entries.length).toBeGreaterThanOrEqual(durable);
  });

  it("a disk that fails during the opening is the result of the opening", () => {
    const world = new World();
    world.close(world.fresh());
    world.disk.fault = ({ kind }) => (kind === "rename" ? "IO" : null);
    expect(world.stopped().code).toBe("DISK_ERROR");
    expect(world.fatal).toEqual([]);
    world.disk.fault = () => null;
    expect(world.open().recovered.identity).toEqual(IDENTITY);
  });
});
