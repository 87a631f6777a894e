/**
 * Finds damage in the files that the next start would read, and gets rid of the damaged files.
 * Nothing is ever recovered from a damaged file. A snapshot or a segment is dropped once a new
 * snapshot of the state in memory covers it, and the other files contain nothing irreplaceable.
 */
import { DISK_ERROR_CODE } from "../base/disk.js";
import { type LogIndex, logIndex } from "../base/ids.js";
import { FAILURE_CODE, type StorageFailure } from "./contract.js";
import { type Coroutine, done } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import { mayDropFallback } from "./fallback.js";
import { writeIdentity } from "./identity-file.js";
import { FILE_KIND } from "./layout.js";
import { IDENTITY_NAME, LOG_END_NAME, type SnapshotName } from "./names.js";
import type { Retention } from "./retention.js";
import { lacksRoom, removeFile } from "./room.js";
import type { Chain } from "./scan.js";
import { isSameBatch, Verifier } from "./verifier.js";
import type { SegmentPlace, Wal } from "./wal.js";

const FOUND = "a file in the data directory is damaged, and the node is replacing it";

/** A lack of descriptors or of permission says nothing about the content of a file. */
const isDamage = ({ code, diskCode }: StorageFailure): boolean =>
  code === FAILURE_CODE.damaged ||
  diskCode === DISK_ERROR_CODE.io ||
  diskCode === DISK_ERROR_CODE.notFound;

export class SelfRepair {
  /** The number of times that a file was found to be damaged. */
  found = 0;
  readonly verifier: Verifier;
  readonly #directory: DataDirectory;
  readonly #wal: Wal;
  readonly #retention: Retention;
  /** The damaged files among `identity` and `log-end`. */
  readonly #heads = new Set<string>();
  #isReplacing = false;

  constructor(directory: DataDirectory, wal: Wal, retention: Retention) {
    this.#directory = directory;
    this.#wal = wal;
    this.#retention = retention;
    this.verifier = new Verifier(directory);
    retention.checkNewest = newest => this.#checkNewest(newest);
  }

  get isDamaged(): boolean {
    return this.#heads.size > 0 || this.#retention.hasDamage;
  }

  /** Records the failed read of a snapshot. Returns false if the failure is not damage. */
  snapshotFailed(failure: StorageFailure): boolean {
    if (!isDamage(failure)) return false;
    if (this.#retention.condemnSnapshot(failure.file)) this.#report(failure);
    return true;
  }

  /** Records the failed read of a segment. */
  segmentFailed(place: SegmentPlace, failure: StorageFailure): void {
    if (isDamage(failure)) this.#condemn(place, failure);
  }

  /** Takes the next step, and returns the index that a new snapshot must reach, if any. */
  repair(): LogIndex | null {
    const retention = this.#retention;
    if (this.#heads.size > 0 && !this.#isReplacing) {
      this.#isReplacing = true;
      this.#directory.background(this.#replaceHeads(), () => {
        this.#isReplacing = false;
      });
    }
    retention.clean();
    const covered = this.#wal.leave(retention.damagedSegment);
    const newest = retention.newest?.index ?? -1;
    if (covered === null) return null;
    return retention.isNewestDamaged || (covered > newest && retention.hasDamage)
      ? logIndex(Math.max(covered, newest))
      : null;
  }

  *verify(): Coroutine<void> {
    const identity = yield* damageOf(this.verifier.head(IDENTITY_NAME, FILE_KIND.identity));
    // The directory has vanished. A repair would fail and stop the node, or write to whatever lies
    // below an unmounted volume.
    if (identity?.diskCode === DISK_ERROR_CODE.notFound) return;
    this.#condemnHead(IDENTITY_NAME, identity);
    const logEnd = yield* damageOf(this.verifier.head(LOG_END_NAME, FILE_KIND.logEnd));
    if (logEnd?.diskCode !== DISK_ERROR_CODE.notFound) this.#condemnHead(LOG_END_NAME, logEnd);
    yield* this.#verifySnapshot();
    yield* this.#verifyLog();
    yield* this.#verifyNextSegment();
  }

  *#verifySnapshot(): Coroutine<void> {
    const { newest } = this.#retention;
    if (newest === undefined) return;
    const failure = yield* damageOf(this.verifier.snapshot(newest, "slowly"));
    if (failure !== null) this.snapshotFailed(failure);
  }

  *#checkNewest(newest: SnapshotName): Coroutine<boolean> {
    try {
      return yield* mayDropFallback(this.#directory, newest);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.snapshotFailed(error.failure);
      return false;
    }
  }

  *#verifyLog(): Coroutine<void> {
    let previous: { readonly place: SegmentPlace; readonly last: Chain } | null = null;
    for (const place of [...this.#wal.places]) {
      try {
        const { before, last } = yield* this.verifier.segment(place.sequence, this.#wal);
        if (last === null) throw new StorageError(damaged(place.path, null, "the log is missing"));
        if (previous !== null && !isSameBatch(previous.last, before)) {
          const { path } = previous.place;
          this.#condemn(previous.place, damaged(path, null, "the last batches are missing"));
        }
        previous = { place, last };
      } catch (error) {
        this.#condemn(place, asDamage(error));
        previous = null;
      }
    }
  }

  *#verifyNextSegment(): Coroutine<void> {
    const { next } = this.#wal;
    if (next === null) return;
    const failure = yield* damageOf(this.verifier.segment(next.sequence, this.#wal));
    // If the log has begun the segment in the meantime, the check may have read half a batch.
    if (failure === null || this.#wal.next !== next) return;
    this.#report(failure);
    this.#wal.replaceNext();
  }

  #condemn({ sequence }: SegmentPlace, failure: StorageFailure): void {
    if (this.#retention.condemnSegment(sequence)) this.#report(failure);
  }

  #condemnHead(name: string, failure: StorageFailure | null): void {
    if (failure === null || this.#heads.has(name)) return;
    this.#heads.add(name);
    this.#report(failure);
  }

  #report({ message }: StorageFailure): void {
    this.found += 1;
    this.#directory.options.onNote?.(`${FOUND}: ${message}`);
  }

  *#replaceHeads(): Coroutine<void> {
    const directory = this.#directory;
    try {
      if (this.#heads.has(LOG_END_NAME)) {
        // Recovery does without the file, and the next graceful shutdown writes it again.
        yield* removeFile(directory, directory.file(LOG_END_NAME));
        yield* done(end => directory.disk.syncDirectory(directory.path, end));
        this.#heads.delete(LOG_END_NAME);
      }
      if (!this.#heads.has(IDENTITY_NAME)) return;
      yield* writeIdentity(directory);
      this.#heads.delete(IDENTITY_NAME);
    } catch (error) {
      if (!lacksRoom(error)) throw error;
    }
  }
}

/** Rethrows everything but damage, which ends the verification. */
function asDamage(error: unknown): StorageFailure {
  if (error instanceof StorageError && isDamage(error.failure)) return error.failure;
  throw error;
}

function* damageOf(check: Coroutine<unknown>): Coroutine<StorageFailure | null> {
  try {
    yield* check;
    return null;
  } catch (error) {
    return asDamage(error);
  }
}
