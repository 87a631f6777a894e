/**
 * Decides which snapshots and segments a running storage keeps, and removes the others. Normally
 * the last two snapshots are kept, with the log that follows the older snapshot. Recovery needs
 * only the newest snapshot, so the older snapshot and its log give way if the disk is full.
 */
import { type Coroutine, done } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import type { SnapshotName } from "./names.js";
import { ROOM_MADE, removeFile, removeSetAside } from "./room.js";
import type { Wal } from "./wal.js";

const SNAPSHOTS_KEPT = 2;

export class Retention {
  readonly #directory: DataDirectory;
  readonly #wal: Wal;
  /** The snapshots on disk, newest first. */
  readonly #snapshots: SnapshotName[];
  /** Names of snapshots that are being opened, which must not be removed meanwhile. */
  readonly #opening: string[] = [];
  #isRunning = false;
  /** The writes that found the disk full. They continue when the cleanup has finished. */
  readonly #waiting: (() => void)[] = [];

  constructor(directory: DataDirectory, wal: Wal, snapshots: readonly SnapshotName[]) {
    this.#directory = directory;
    this.#wal = wal;
    this.#snapshots = [...snapshots];
  }

  get newest(): SnapshotName | undefined {
    return this.#snapshots[0];
  }

  /** Records a snapshot that is durable under its final name. */
  add(snapshot: SnapshotName): void {
    this.#snapshots.push(snapshot);
    this.#snapshots.sort((a, b) => b.index - a.index);
    this.clean();
  }

  /** Keeps a snapshot until the returned function is called. */
  hold({ name }: SnapshotName): () => void {
    this.#opening.push(name);
    return () => {
      this.#opening.splice(this.#opening.indexOf(name), 1);
      this.clean();
    };
  }

  /**
   * Removes every file that recovery does not need.
   * @throws StorageError when the storage has stopped
   */
  *makeRoom(): Coroutine<void> {
    const directory = this.#directory;
    directory.check();
    const { removals } = directory;
    yield* done(end => {
      this.#waiting.push(() => end(null));
      this.clean();
    });
    directory.check();
    if (directory.removals > removals) directory.options.onNote?.(ROOM_MADE);
  }

  /**
   * Starts a cleanup. If a cleanup is already running, no second cleanup is started, because the
   * first continues until nothing is left to remove.
   */
  clean(): void {
    if (this.#isRunning || this.#directory.failure !== null) return;
    this.#isRunning = true;
    this.#directory.background(this.#cleanup(), () => {
      this.#isRunning = false;
      for (const resume of this.#waiting.splice(0)) resume();
    });
  }

  get #kept(): number {
    return this.#waiting.length > 0 ? 1 : SNAPSHOTS_KEPT;
  }

  *#cleanup(): Coroutine<void> {
    let hasListed = false;
    // Decide again after every step, because a snapshot may have been completed in the meantime.
    for (;;) {
      if (this.#waiting.length > 0 && !hasListed) {
        hasListed = true;
        yield* removeSetAside(this.#directory);
      } else if (!(yield* this.#removeSnapshot()) && !(yield* this.#removeSegment())) return;
    }
  }

  /** Removes the oldest snapshot. Returns false if that snapshot is kept. */
  *#removeSnapshot(): Coroutine<boolean> {
    const directory = this.#directory;
    if (this.#snapshots.length <= this.#kept) return false;
    const { name } = this.#snapshots.at(-1) as SnapshotName;
    if (this.#opening.includes(name)) return false;
    this.#snapshots.pop();
    yield* directory.inBackground(false, removeFile(directory, directory.file(name)));
    return true;
  }

  /** Removes the oldest segment. Returns false if that segment is kept. */
  *#removeSegment(): Coroutine<boolean> {
    const directory = this.#directory;
    const base = this.#snapshots[this.#kept - 1];
    const oldest = base === undefined ? null : this.#wal.oldestBelow(base.index);
    if (base === undefined || oldest === null) return false;
    // Make each removal durable before starting the next. Otherwise a crash could undo the
    // removal of an older segment but not of a newer segment, which would leave a gap in the log.
    yield* directory.inBackground(false, removeFile(directory, oldest.path));
    yield* directory.inBackground(
      false,
      done(end => directory.disk.syncDirectory(directory.path, end)),
    );
    this.#wal.forgetOldest();
    this.#wal.runs.cut(base.index);
    return true;
  }
}
