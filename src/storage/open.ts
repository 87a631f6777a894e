/**
 * Opens storage by locking the directory and recovering its content. src/log calls it at startup.
 */

import { assert } from "../base/assert.js";
import type { DirectoryLock } from "../base/disk.js";
import { logIndex, type Term, term } from "../base/ids.js";
import type { OpenResult, Recovered, StorageFailure, StorageOptions } from "./contract.js";
import { type Coroutine, done, run, value } from "./coroutine.js";
import { DataDirectory } from "./data-directory.js";
import { DurableStorage } from "./durable-storage.js";
import { SECTOR_BYTES } from "./layout.js";
import { type RecoveredState, recover } from "./recovery.js";
import { Replay } from "./replay.js";

/**
 * Opens the data directory, creating it if needed. Calls `onDone` once, in a later event-loop
 * iteration. On success, all recovered content is durable. On failure, the lock has been released.
 */
export function openStorage(options: StorageOptions, onDone: (result: OpenResult) => void): void {
  const { pieceBytes, segmentBytes } = options.limits;
  assert(segmentBytes % SECTOR_BYTES === 0, "segmentBytes is a multiple of 512");
  assert(pieceBytes % SECTOR_BYTES === 0 && pieceBytes > 0, "pieceBytes is a multiple of 512");
  const directory = new DataDirectory(options);
  const fail = (failure: StorageFailure | null): void =>
    onDone({ ok: false, failure: directory.need.explain(failure as StorageFailure) });
  run(lock(directory), (refused, held) => {
    if (held === null) {
      fail(refused);
      return;
    }
    const storage = new DurableStorage(directory, held);
    run(open(directory, storage), (failure, recovered) => {
      if (recovered !== null) onDone({ ok: true, storage, recovered });
      else storage.close(() => fail(failure));
    });
  });
}

function* lock(directory: DataDirectory): Coroutine<DirectoryLock> {
  const { disk, path } = directory;
  yield* done(end => disk.makeDirectory(path, end));
  return yield* value<DirectoryLock>(end => disk.lock(path, end));
}

function* open(directory: DataDirectory, storage: DurableStorage): Coroutine<Recovered> {
  const state = yield* recover(directory);
  if (state !== null) yield* storage.resume(state);
  directory.check();
  directory.isOpen = true;
  return recoveredFrom(state);
}

function recoveredFrom(state: RecoveredState | null): Recovered {
  if (state === null) {
    const { hardState, peers } = new Replay(logIndex(0));
    const nothing = { identity: null, snapshot: null, entries: [], configurations: [], notes: [] };
    const stored = { index: logIndex(0), term: term(0) };
    return { ...nothing, hardState, peers, stored, logBytes: 0, committed: logIndex(0) };
  }
  const { entries, configurations, identity, logBytes, notes, snapshot, start } = state;
  const { hardState, peers, runs } = start;
  const index = logIndex(runs.lastIndex - entries.length);
  const stored = { index, term: runs.termAt(index) as Term };
  // Clamp the recorded commit index to the recovered log. The log may end before that index if the
  // log was damaged or replaced by a snapshot.
  const committed = logIndex(Math.max(index, Math.min(start.committed, runs.lastIndex)));
  const log = { stored, entries, configurations, logBytes, committed };
  return { ...log, identity, hardState, snapshot, peers, notes };
}
