/** A directory with something to remove, for the tests of a full disk and of self-repair. */
import type { Storage } from "../../src/storage/contract.js";
import { entry, metadata, payload, vote, World } from "./world.js";

export const SNAPSHOT_BYTES = 2_500;

export function snapshotAt(world: World, storage: Storage, index: number): void {
  world.fill(storage.beginSnapshot(metadata(index, 3)), payload(index, 3, SNAPSHOT_BYTES));
}

/** Ten entries, two to a segment, with snapshots at 1 and 8. The storage is still open. */
export function twoSnapshots(): { world: World; storage: Storage } {
  const world = new World();
  const storage = world.fresh();
  for (let index = 1; index <= 10; index += 1) {
    world.append(storage, { hardState: vote(3, 7), entries: [entry(index, 3, 1_200)] });
    // A segment that the log has to wait for would be shortened.
    world.settle();
  }
  snapshotAt(world, storage, 1);
  snapshotAt(world, storage, 8);
  return { world, storage };
}

export const snapshotsOf = (world: World): number[] =>
  world.names().flatMap(name => /^snapshot-(\d+)-\d+$/.exec(name)?.slice(1).map(Number) ?? []);

/** Recovers after a power failure, and describes what the node would know. */
export function afterCrash(world: World): string {
  world.disk.crash();
  world.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  const { hardState, snapshot, entries } = world.open().recovered;
  const last = (snapshot?.index ?? 0) + entries.length;
  return `vote ${hardState.term}:${hardState.votedFor}, up to ${last}`;
}
