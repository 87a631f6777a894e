/** The older snapshot gives way only if the device holds the newest snapshot, or a peer has the state. */
import { describe, expect, it } from "vitest";
import type { Disk, DiskFile } from "../../src/base/disk.js";
import { nodeId } from "../../src/base/ids.js";
import { openLog } from "../../src/log/opening.js";
import type { EmbeddedLogOptions } from "../../src/log/options.js";
import { encodeConfiguration } from "../../src/raft/message/configuration.js";
import { ENTRY_KIND, type Entry } from "../../src/raft/message/entry.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import type { Storage, StorageOptions } from "../../src/storage/contract.js";
import { SNAPSHOT_BYTES, snapshotAt, snapshotsOf, twoSnapshots } from "./two-snapshots.js";
import { CONFIGURATION, DIRECTORY, entry, metadata, payload, vote, World } from "./world.js";

type Device = (file: DiskFile) => void;

const unreachable: Device = file => Object.assign(file, { readsDevice: false });

const damagedIn =
  (name: RegExp): Device =>
  file => {
    if (!name.test(file.path)) return;
    const read = file.read.bind(file);
    file.read = (into, position, done) =>
      read(into, position, (error, count) => {
        into.fill(1, 0, 8);
        done(error, count);
      });
  };

/** Stops the node. `device` then changes what the node sees if it bypasses the cache. */
function stopOn(world: World, device: Device, hasLostPeers = false): void {
  world.settle();
  world.disk.kill();
  world.adjust = options => {
    const open: Disk["open"] = (path, mode, done) =>
      options.disk.open(path, mode, (error, file) => {
        if (file !== null && mode === "readDevice") device(file);
        done(error, file);
      });
    const disk = world.disk.mount();
    return { ...options, hasLostPeers, disk: Object.assign(disk, { open }) };
  };
}

function membersAt(index: number, ...others: ("voter" | "learner")[]): Entry {
  const self = CONFIGURATION.members[0]!;
  const added = others.map((role, at) => ({ ...self, id: nodeId(8 + at), name: `n${at}`, role }));
  const encoded = encodeConfiguration({ ...CONFIGURATION, members: [self, ...added] });
  return { ...entry(index, 3), kind: ENTRY_KIND.configuration, payload: encoded };
}

function fill(world: World): void {
  world.settle();
  world.disk.capacityBytes = world.disk.usedBytes;
}

function trySnapshot(world: World, storage: Storage): void {
  const sink = storage.beginSnapshot(metadata(storage.lastIndex, 3));
  sink.write(payload(10, 3, SNAPSHOT_BYTES), () => sink.abort());
  world.settle();
}

/** Ten entries, two to a segment, and one snapshot. */
function oneSnapshot(index: number): { world: World; storage: Storage } {
  const world = new World();
  const storage = world.fresh();
  appendRange(world, storage, 1, 10);
  snapshotAt(world, storage, index);
  return { world, storage };
}

function appendRange(world: World, storage: Storage, from: number, to: number): void {
  for (let index = from; index <= to; index += 1) {
    world.append(storage, { hardState: vote(3, 7), entries: [entry(index, 3, 1_200)] });
    world.settle();
  }
}

const FIRST_SEGMENT = "segment-0000000000000001";

const NEEDS_ROOM: Record<string, (world: World) => void> = {
  "while the node runs": world => {
    const { storage } = world.open();
    fill(world);
    trySnapshot(world, storage);
  },
  "at startup": world => {
    fill(world);
    world.tryOpen();
  },
};

describe.each(Object.entries(NEEDS_ROOM))("on a full disk %s", (_, needRoom) => {
  it("the older snapshot and its log stay if the cache hides damage on the device", () => {
    const { world, storage } = twoSnapshots();
    world.append(storage, { entries: [membersAt(11, "voter")] });
    stopOn(world, damagedIn(/snapshot-0+8-/));
    needRoom(world);
    expect(world.names()).toContain("segment-0000000000000001");
    expect(snapshotsOf(world)).toContain(1);
  });

  it.each([
    ["the only member keeps", [], [1, 8]],
    ["the only voter keeps", [membersAt(11, "learner")], [1, 8]],
    ["the last remaining voter keeps", [membersAt(11, "voter"), membersAt(12)], [1, 8]],
    ["one of two voters removes", [membersAt(11, "voter")], [8]],
  ])("%s its older snapshot if it cannot read the device", (_, entries, kept) => {
    const { world, storage } = twoSnapshots();
    for (const each of entries) world.append(storage, { entries: [each] });
    stopOn(world, unreachable);
    needRoom(world);
    expect(snapshotsOf(world)).toEqual(kept);
    expect(world.notes.join().includes("keeps its older files")).toBe(kept.length === 2);
  });

  it.each<[string, Device, boolean]>([
    ["stays if the only snapshot is damaged on the device", damagedIn(/snapshot-/), true],
    ["stays if the only voter cannot verify its only snapshot", unreachable, true],
    ["gives way once the only snapshot is verified", () => {}, false],
  ])("the log from the first entry %s", (_, device, stays) => {
    const { world } = oneSnapshot(8);
    stopOn(world, device);
    needRoom(world);
    expect(world.names().includes(FIRST_SEGMENT)).toBe(stays);
  });

  it("the only snapshot is not verified if it replaces no segment", () => {
    const { world } = oneSnapshot(1);
    stopOn(world, unreachable);
    needRoom(world);
    expect(world.notes.join()).not.toContain("cannot verify");
  });

  it("a log that has lost its first segment gives way without a verification", () => {
    const { world } = oneSnapshot(8);
    stopOn(world, unreachable);
    world.wait(done => world.disk.mount().remove(`${DIRECTORY}/${FIRST_SEGMENT}`, done));
    needRoom(world);
    expect(world.segments()).not.toContain("segment-0000000000000002");
  });

  it("the log before a received snapshot gives way without a verification", () => {
    const world = new World();
    const storage = world.fresh();
    appendRange(world, storage, 1, 6);
    world.fill(storage.installSnapshot(metadata(50, 3)), payload(50, 3, SNAPSHOT_BYTES));
    appendRange(world, storage, 51, 54);
    stopOn(world, unreachable);
    expect(world.names()).toContain(FIRST_SEGMENT);
    needRoom(world);
    expect(world.names()).not.toContain(FIRST_SEGMENT);
  });
});

it("a node keeps its older snapshot once its last peer has been removed", () => {
  const { world, storage: first } = twoSnapshots();
  world.append(first, { entries: [membersAt(11, "voter")] });
  stopOn(world, unreachable);
  const { storage } = world.open();
  world.append(storage, { entries: [membersAt(12)] });
  fill(world);
  trySnapshot(world, storage);
  expect(snapshotsOf(world)).toEqual([1, 8]);
});

it("a node that is about to force a new cluster does not count on its peers", () => {
  const { world, storage } = twoSnapshots();
  world.append(storage, { entries: [membersAt(11, "voter")] });
  stopOn(world, unreachable, true);
  fill(world);
  world.tryOpen();
  expect(snapshotsOf(world)).toEqual([1, 8]);
});

it.each([
  ["a forced start keeps", Uint8Array.of(1), [1, 8]],
  ["an ordinary start removes", null, [8]],
])("%s the older snapshot of a log with two voters", (_, forceNewCluster, kept) => {
  const { world, storage } = twoSnapshots();
  world.append(storage, { entries: [membersAt(11, "voter")] });
  stopOn(world, unreachable);
  fill(world);
  const options = {
    disk: world.adjust({ disk: world.disk.mount() } as StorageOptions).disk,
    directory: DIRECTORY,
    clock: world.loop,
    bytes: nodeBytes,
    checksum: nodeChecksum,
    random: () => world.random,
    limits: { storage: world.limits, raft: {} },
    name: "seven",
    initialCluster: [],
    forceNewCluster,
    note: () => {},
  } as unknown as EmbeddedLogOptions;
  const ignore = (): void => {};
  world.wait(done => openLog(options, ignore, ignore, done));
  expect(snapshotsOf(world)).toEqual(kept);
});

it("a verification counts only for the cleanup that ran it", () => {
  const { world } = oneSnapshot(1);
  let readsDevice = true;
  stopOn(world, file => Object.assign(file, { readsDevice }));
  const { storage } = world.open();
  world.settle();
  // The older snapshot outlasts the first cleanup, because it is still being opened.
  world.takesMs = () => 10_000;
  storage.openSnapshot((_, reader) => reader?.close());
  world.takesMs = () => 1;
  snapshotAt(world, storage, 8);
  fill(world);
  trySnapshot(world, storage);
  world.loop.advance(20_000);
  readsDevice = false;
  fill(world);
  trySnapshot(world, storage);
  expect(snapshotsOf(world)).toEqual([1, 8]);
});

it("a snapshot that finishes while room is being made is verified too", () => {
  const { world } = twoSnapshots();
  stopOn(world, damagedIn(/snapshot-0+9-/));
  const { storage } = world.open();
  const sink = storage.beginSnapshot(metadata(9, 3));
  world.ok(done => sink.write(payload(9, 3, SNAPSHOT_BYTES), done));
  fill(world);
  world.takesMs = ({ kind }) => (kind === "read" ? 50 : 1);
  const other = storage.beginSnapshot(metadata(10, 3));
  other.write(payload(10, 3, SNAPSHOT_BYTES), () => other.abort());
  world.loop.runUntil(() => false, 60);
  world.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  world.ok(done => sink.finish(done));
  world.settle();
  expect(snapshotsOf(world)).toEqual([8, 9]);
});

it.each([/identity/, /snapshot-0+8-/, /segment-0+2$/])(
  "a verification finds damage that only the device has, in %s",
  name => {
    const { world } = twoSnapshots();
    stopOn(world, damagedIn(name));
    const { storage } = world.open();
    world.wait<void>(done => storage.verify(done));
    expect(storage.damagedFiles).toBe(1);
  },
);
