/**
 * Decides which snapshots and segments a running storage keeps, and removes the others. Normally
 * the last two snapshots are kept, with the log that follows the older snapshot. Recovery needs
 * only the newest snapshot, so the older snapshot and its log give way if the disk is full, or if
 * a damaged file must be dropped. The log that is held for lagging members gives way last.
 */
import { type Coroutine, done } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { isWholeLog } from "./fallback.js";
import { LogHolds } from "./log-holds.js";
import type { SnapshotName } from "./names.js";
import { ROOM_MADE, removeFile, removeSetAside } from "./room.js";
import type { Wal } from "./wal.js";

const SNAPSHOTS_KEPT = 2;

export class Retention {
  readonly holds: LogHolds;
  readonly #directory: DataDirectory;
  readonly #wal: Wal;
  /** The snapshots on disk, newest first. */
  readonly #snapshots: SnapshotName[];
  /** Names of snapshots that are being opened, which must not be removed meanwhile. */
  readonly #opening: string[] = [];
  /** The sequence number of the last segment that was found damaged, or 0. */
  damagedSegment = 0;
  #damagedSnapshot: SnapshotName | null = null;
  /** The sequence number of the last segment whose removal has begun. */
  #removedSegment = 0;
  #isRunning = false;
  /** Marks the snapshot as damaged if it is. Returns true if it needs no fallback. */
  checkNewest!: (newest: SnapshotName) => Coroutine<boolean>;
  /** The snapshot that has passed `checkNewest` during the current cleanup. */
  #trusted: SnapshotName | null = null;
  /** The writes that found the disk full. They continue when the cleanup has finished. */
  readonly #waiting: (() => void)[] = [];

  constructor(directory: DataDirectory, wal: Wal, snapshots: readonly SnapshotName[]) {
    this.#directory = directory;
    this.#wal = wal;
    this.holds = new LogHolds(directory, wal);
    this.#snapshots = [...snapshots];
  }

  get newest(): SnapshotName | undefined {
    return this.#snapshots[0];
  }

  get isNewestDamaged(): boolean {
    return this.newest === this.#damagedSnapshot;
  }

  /**
   * The newest snapshot, if it is damaged and recovery has an older snapshot. The only snapshot
   * must stay, because the read error that condemned it may have been temporary.
   */
  get dispensable(): SnapshotName | null {
    return this.isNewestDamaged && this.#snapshots.length > 1 ? this.#damagedSnapshot : null;
  }

  /** True while the directory contains a damaged file that the next start would read. */
  get hasDamage(): boolean {
    const first = this.#wal.places[0]?.sequence ?? 1;
    return this.damagedSegment >= first || this.isNewestDamaged;
  }

  /** The index after which the log is neither damaged nor being removed, or infinity. */
  get readableBase(): number {
    const lost = Math.max(this.#removedSegment, this.damagedSegment);
    const first = this.#wal.places.find(({ sequence }) => sequence > lost);
    return Math.max(first?.startIndex ?? Number.POSITIVE_INFINITY, this.#wal.runs.knownFrom);
  }

  /** Marks the snapshot as damaged. Returns false if it is already marked or has been dropped. */
  condemnSnapshot(path: string): boolean {
    const snapshot = this.#snapshots.find(({ name }) => this.#directory.file(name) === path);
    if (snapshot === undefined || snapshot === this.#damagedSnapshot) return false;
    // Recovery does not read an older snapshot, so the mark of the newest snapshot matters more.
    if (!this.isNewestDamaged) this.#damagedSnapshot = snapshot;
    return true;
  }

  /** Marks the segment as damaged. Returns false if it is already going to be removed. */
  condemnSegment(sequence: number): boolean {
    if (sequence <= Math.max(this.#removedSegment, this.damagedSegment)) return false;
    this.damagedSegment = sequence;
    // A hold must not delay the removal of the damaged segment.
    this.holds.releaseBelow(this.readableBase);
    return true;
  }

  /** Records a snapshot that is durable under its final name. It may have replaced a damaged file. */
  add(snapshot: SnapshotName): void {
    const replaced = this.#snapshots.findIndex(({ name }) => name === snapshot.name);
    if (replaced >= 0) this.#snapshots.splice(replaced, 1);
    this.#snapshots.push(snapshot);
    this.#snapshots.sort((a, b) => b.index - a.index);
    this.holds.releaseOutdated(snapshot.index);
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
   * Removes the files that recovery does not need. The held log is removed only if nothing else can
   * be, so call this again for as long as it removes a file.
   * @throws StorageError when the storage has stopped
   */
  *makeRoom(): Coroutine<void> {
    const directory = this.#directory;
    directory.check();
    const { removals } = directory;
    yield* this.#cleanForRoom();
    if (directory.removals === removals) {
      // Another writer may just have released the holds, so wait for a running cleanup too.
      const hasReleased = this.holds.releaseBelow(this.newest?.index ?? 0);
      if (hasReleased || this.#isRunning) yield* this.#cleanForRoom();
    }
    if (directory.removals > removals) directory.options.onNote?.(ROOM_MADE);
  }

  *#cleanForRoom(): Coroutine<void> {
    yield* done(end => {
      this.#waiting.push(() => end(null));
      this.clean();
    });
    this.#directory.check();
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
      this.#trusted = null;
      for (const resume of this.#waiting.splice(0)) resume();
    });
  }

  /** True if making room would remove an older snapshot, or the start of a complete log. */
  get #hasFallback(): boolean {
    const [newest, older] = this.#snapshots;
    if (newest === undefined) return false;
    if (older !== undefined) return true;
    return isWholeLog(this.#wal.runs) && this.#wal.oldestBelow(newest.index) !== null;
  }

  get #kept(): number {
    // Recovery would fall back to the older snapshot.
    if (this.isNewestDamaged) return SNAPSHOTS_KEPT;
    // The older snapshot is useless, because its log is damaged.
    if (this.hasDamage) return 1;
    const needsNoFallback = !this.#hasFallback || this.newest === this.#trusted;
    return this.#waiting.length > 0 && needsNoFallback ? 1 : SNAPSHOTS_KEPT;
  }

  *#cleanup(): Coroutine<void> {
    let hasListed = false;
    let checked: SnapshotName | null = null;
    // Decide again after every step, because a snapshot may have been completed in the meantime.
    for (;;) {
      const needsRoom = this.#waiting.length > 0;
      const newest = this.#hasFallback && !this.isNewestDamaged ? this.newest : undefined;
      if (needsRoom && !hasListed) {
        hasListed = true;
        yield* removeSetAside(this.#directory);
      } else if (needsRoom && newest !== undefined && newest !== checked) {
        // The fallback is about to go, and may be the only intact copy of the state.
        checked = newest;
        if (yield* this.checkNewest(newest)) this.#trusted = newest;
      } else if (!(yield* this.#removeSnapshot()) && !(yield* this.#removeSegment())) return;
    }
  }

  /**
   * Removes a damaged snapshot that has been replaced, or else the oldest snapshot. Returns false
   * if that snapshot is kept.
   */
  *#removeSnapshot(): Coroutine<boolean> {
    const directory = this.#directory;
    const replaced = this.#snapshots.indexOf(this.#damagedSnapshot as SnapshotName);
    if (replaced <= 0 && this.#snapshots.length <= this.#kept) return false;
    const at = replaced > 0 ? replaced : -1;
    const { name } = this.#snapshots.at(at) as SnapshotName;
    if (this.#opening.includes(name)) return false;
    this.#snapshots.splice(at, 1);
    yield* directory.inBackground(false, removeFile(directory, directory.file(name)));
    return true;
  }

  /** Removes the oldest segment. Returns false if that segment is kept. */
  *#removeSegment(): Coroutine<boolean> {
    const directory = this.#directory;
    // A damaged snapshot that is still being opened is no base for the log.
    const usable = this.#snapshots.filter((each, at) => at === 0 || each !== this.#damagedSnapshot);
    const base = usable[this.#kept - 1];
    const oldest = base === undefined ? null : this.#wal.oldestBelow(this.holds.lowest(base.index));
    if (base === undefined || oldest === null) return false;
    this.#removedSegment = oldest.sequence;
    // Make each removal durable before starting the next. Otherwise a crash could undo the
    // removal of an older segment but not of a newer segment, which would leave a gap in the log.
    yield* directory.inBackground(false, removeDurably(directory, oldest.path));
    this.#wal.forgetOldest();
    this.#wal.runs.cut(this.holds.lowest(base.index));
    return true;
  }
}

/**
 * Both steps must be one background write. A log with a backlog lets only about one such write pass
 * per segment, and would otherwise add segments faster than they are removed.
 */
function* removeDurably(directory: DataDirectory, path: string): Coroutine<void> {
  yield* removeFile(directory, path);
  yield* done(end => directory.disk.syncDirectory(directory.path, end));
}
