/**
 * Recovers a locked directory. Recovery reads and verifies everything before changing anything, and
 * then makes the result durable. Only open.ts calls this code.
 */
import type { Entry, SnapshotMetadata } from "../raft/message/entry.js";
import type { Identity } from "./contract.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import { FILE_KIND, HEAD_BYTES, isZero, readHead, readIdentity } from "./layout.js";
import { checkLogEnd } from "./log-end.js";
import type { RecoveredLog } from "./log-reader.js";
import {
  DAMAGED_SUFFIX,
  type DirectoryListing,
  IDENTITY_NAME,
  type SnapshotName,
  segmentName,
  sortNames,
} from "./names.js";
import { type NeededLog, readNeededLog } from "./needed-log.js";
import { copyOf } from "./replay.js";
import { removeFile } from "./room.js";
import { copyLastSegment } from "./room-at-start.js";
import { readFile, readSegmentHead } from "./segment-file.js";
import { openSnapshotFile } from "./snapshot-reader.js";
import type { WalStart } from "./wal.js";

export interface RecoveredState {
  readonly identity: Identity;
  readonly snapshot: SnapshotMetadata | null;
  /** The snapshots that are not known to be damaged, newest first. */
  readonly snapshots: readonly SnapshotName[];
  readonly entries: readonly Entry[];
  readonly configurations: readonly Entry[];
  /** The size on disk of the log after the snapshot. */
  readonly logBytes: number;
  readonly start: WalStart;
  /**
   * True if the log must be reset before use, because it ends before the snapshot or contradicts
   * the snapshot.
   */
  readonly needsReset: boolean;
  readonly notes: readonly string[];
}

/**
 * Recovers the directory. Returns null if it is empty.
 * @throws StorageError
 */
export function* recover(directory: DataDirectory): Coroutine<RecoveredState | null> {
  const { disk, path } = directory;
  const names = yield* value<readonly string[]>(end => disk.list(path, end));
  const listing = sortNames(names);
  if (!listing.hasIdentity) {
    yield* checkEmpty(directory, listing);
    directory.need.isKnown = true;
    return null;
  }
  directory.identity = yield* readIdentityFile(directory);
  const choice = yield* chooseSnapshot(directory, listing.snapshots);
  const log = yield* readNeededLog(directory, listing.segments, choice.snapshot?.index ?? 0);
  if (listing.hasLogEnd) yield* checkLogEnd(directory, log);
  const needsReset = reconcile(directory, log, choice);
  directory.need.logBytes = log.keptBytes;
  directory.need.isKnown = true;
  const entries = needsReset ? [] : log.replay.entries.map(copyOf);
  const configurations = needsReset ? [] : log.replay.configurations;
  if (choice.snapshot !== null) directory.voters.set(choice.snapshot.configuration);
  directory.voters.follow(configurations);
  const { start, snapshots } = yield* settle(directory, listing, log, choice);
  const notes = [...choice.notes, ...log.notes];
  const logBytes = needsReset ? 0 : log.keptBytes;
  const { snapshot } = choice;
  const { known: identity } = directory;
  const content = { snapshot, snapshots, entries, configurations };
  return { ...content, identity, logBytes, start, needsReset, notes };
}

/**
 * Verifies that the directory is empty, or contains only what a crash during `initialize` leaves
 * behind.
 * @throws StorageError
 */
function* checkEmpty(directory: DataDirectory, listing: DirectoryListing): Coroutine<void> {
  const file = directory.file(IDENTITY_NAME);
  const lost = damaged(file, null, "the file is missing, but the directory holds a node's data");
  if (listing.snapshots.length > 0 || listing.hasLogEnd) throw new StorageError(lost);
  for (const sequence of listing.segments) {
    const bytes = yield* readFile(directory, directory.file(segmentName(sequence)));
    readSegmentHead(directory, sequence, bytes);
    const isUnused = sequence === 1 && isZero(bytes, HEAD_BYTES, bytes.length);
    if (!isUnused) throw new StorageError(lost);
  }
}

function* readIdentityFile(directory: DataDirectory): Coroutine<Identity> {
  const file = directory.file(IDENTITY_NAME);
  const bytes = yield* readFile(directory, file);
  const view = readHead(file, bytes, FILE_KIND.identity, directory.checksum);
  return readIdentity(file, view);
}

interface SnapshotChoice {
  readonly snapshot: SnapshotMetadata | null;
  readonly snapshots: readonly SnapshotName[];
  /**
   * A newer snapshot that was skipped because it is damaged. The log must contain the entries
   * between `snapshot` and the skipped snapshot, or recovery fails with `damage`.
   */
  readonly passedOver: SnapshotName | null;
  readonly damage: StorageError | null;
  readonly notes: readonly string[];
}

/**
 * Verifies and chooses the newest snapshot. If that snapshot is damaged, chooses the previous
 * snapshot, which is usable only if the log still contains the entries that follow it.
 */
function* chooseSnapshot(
  directory: DataDirectory,
  snapshots: readonly SnapshotName[],
): Coroutine<SnapshotChoice> {
  const [newest, older] = snapshots;
  if (newest === undefined) {
    return { snapshot: null, snapshots, passedOver: null, damage: null, notes: [] };
  }
  try {
    const snapshot = yield* verifySnapshot(directory, newest);
    return { snapshot, snapshots, passedOver: null, damage: null, notes: [] };
  } catch (error) {
    const isDamage = error instanceof StorageError && error.failure.code === "DAMAGED";
    if (!isDamage || older === undefined) throw error;
    const snapshot = yield* verifySnapshot(directory, older);
    const notes = [`${error.failure.message}; recovering from the previous snapshot and the log`];
    return { snapshot, snapshots: snapshots.slice(1), passedOver: newest, damage: error, notes };
  }
}

function* verifySnapshot(
  directory: DataDirectory,
  name: SnapshotName,
): Coroutine<SnapshotMetadata> {
  const reader = yield* openSnapshotFile(directory, name);
  try {
    yield* reader.verify();
    directory.need.snapshotBytes = reader.content.sizeBytes;
    return reader.metadata;
  } finally {
    reader.close();
  }
}

/**
 * Checks that the log and the snapshot are consistent. Returns true if the log must be reset,
 * because the log ends before the snapshot or has a different term at the snapshot's index. Such a
 * mismatch can arise after a snapshot from the leader was installed. It can also arise after this
 * node took a snapshot of entries that were durable only on other nodes.
 */
function reconcile(directory: DataDirectory, log: RecoveredLog, choice: SnapshotChoice): boolean {
  const { firstPlace, runs } = log.replay;
  const begin = Math.max(firstPlace ?? 0, runs.baseIndex);
  const { passedOver, snapshot } = choice;
  const from = snapshot?.index ?? 0;
  const reachesOver =
    passedOver === null || (begin <= from && runs.termAt(passedOver.index) === passedOver.term);
  if (!reachesOver) throw choice.damage as StorageError;
  if (begin > from) {
    const file = directory.file(segmentName(log.places[0]?.sequence ?? log.last.sequence));
    const what = `the log begins after entry ${begin}, but the newest snapshot ends at ${from}`;
    throw new StorageError(damaged(file, null, what));
  }
  if (snapshot === null) return false;
  return runs.termAt(snapshot.index) !== snapshot.term;
}

/** Makes the valid content durable and removes the rest, after all checks have passed. */
function* settle(
  directory: DataDirectory,
  listing: DirectoryListing,
  log: NeededLog,
  choice: SnapshotChoice,
): Coroutine<Pick<RecoveredState, "start" | "snapshots">> {
  const { disk, path } = directory;
  for (const part of listing.parts) {
    yield* done(end => disk.remove(directory.file(part), end));
  }
  const { end, sequence } = log.last;
  const copied = yield* copyLastSegment(directory, log, choice.snapshots, choice.passedOver);
  const { segment, places, snapshots, passedOver } = copied;
  // Remove the last segment first and sync after each removal, so that a crash leaves no gap.
  for (const [at, later] of listing.segments
    .filter(each => each > sequence)
    .reverse()
    .entries()) {
    if (at > 0) yield* done(synced => disk.syncDirectory(path, synced));
    yield* removeFile(directory, directory.file(segmentName(later)));
  }
  if (passedOver !== null) {
    const from = directory.file(passedOver.name);
    yield* done(renamed => disk.rename(from, from + DAMAGED_SUFFIX, renamed));
  }
  yield* done(synced => disk.syncDirectory(path, synced));
  // The snapshot's name is durable now. If a crash undoes some of these removals, the next recovery
  // skips the remaining segments again.
  for (const skipped of log.skipped) {
    yield* removeFile(directory, directory.file(segmentName(skipped)));
  }
  const { chain, replay } = log;
  const { committed, hardState, peers, runs } = replay;
  const start = { segment, position: end, chain, places, runs, hardState, committed, peers };
  return { start, snapshots };
}
