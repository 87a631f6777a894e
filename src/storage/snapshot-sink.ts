/**
 * Writes one snapshot in the background. It writes the pieces as fast as the throttle allows, then
 * writes the trailer, and finally renames the file. The caller may pause for any length of time
 * between writes. `accept` connects a finished snapshot to the log.
 */
import { assert } from "../base/assert.js";
import type { DiskFile } from "../base/disk.js";
import type { SnapshotMetadata } from "../raft/message/entry.js";
import {
  FAILURE_CODE,
  type SnapshotContent,
  type SnapshotSink,
  type StorageDone,
  type StorageFailure,
} from "./contract.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { closed, StorageError } from "./failure.js";
import { roundUpToSector } from "./layout.js";
import { PART_SUFFIX, snapshotName } from "./names.js";
import { lacksRoom, withAllRoom, withRoom } from "./room.js";
import { writePiece } from "./segment-file.js";
import { encodeEnd, encodeSnapshotHead, PIECE_HEADER_BYTES, sealPiece } from "./snapshot-format.js";

export interface SnapshotWriting {
  readonly pieceBytes: number;
  /** True if no gap is needed between the pieces, because the log is not in use. */
  readonly isHurried: boolean;
  /** True if the node does not depend on the snapshot, so a full disk fails only the snapshot. */
  readonly isOptional: boolean;
}

/** Callbacks that decide what happens to a snapshot and to the files that it replaces. */
export interface SnapshotFate {
  /** Whether the snapshot is still needed. Checked just before the rename. */
  isWanted(): boolean;
  /** Called when the snapshot is durable under its final name. */
  accept(): Coroutine<void>;
  /** Removes a damaged snapshot that this snapshot replaces. Returns false if there is none. */
  removeDamaged(): Coroutine<boolean>;
  /** Called when the snapshot has its final name or its file has been removed. */
  ended(sink: FileSnapshotSink): void;
}

export class FileSnapshotSink implements SnapshotSink {
  readonly #directory: DataDirectory;
  readonly #metadata: SnapshotMetadata;
  readonly #writing: SnapshotWriting;
  readonly #fate: SnapshotFate;
  readonly #path: string;
  readonly #partPath: string;
  #piece: Uint8Array;
  /** The pieces that are waiting to be written together. */
  readonly #sealed: Uint8Array[] = [];
  /** Pieces that have been written. Reusing them saves garbage collections of the whole heap. */
  readonly #spare: Uint8Array[] = [];
  /** True if the current write, and the end of the file after it, must not wait for gaps. */
  #isUrgent = false;
  #file: DiskFile | null = null;
  #position = 0;
  #filled = PIECE_HEADER_BYTES;
  #pieces = 0;
  #sizeBytes = 0;
  #crc = 0;
  #busy = false;
  #over = false;
  #aborted = false;
  /** True once the rename has begun. If the rename fails, the directory's contents are unknown. */
  #isNamed = false;
  /** True once the file has its final name or has been removed. */
  #isSettled = false;
  readonly #whenSettled: (() => void)[] = [];

  /** `serial` distinguishes concurrent snapshots of the same index. */
  constructor(
    directory: DataDirectory,
    metadata: SnapshotMetadata,
    serial: number,
    writing: SnapshotWriting,
    fate: SnapshotFate,
  ) {
    this.#directory = directory;
    this.#metadata = metadata;
    this.#writing = writing;
    this.#fate = fate;
    this.#path = directory.file(snapshotName(metadata.index, metadata.term));
    this.#partPath = `${this.#path}.${serial}${PART_SUFFIX}`;
    this.#piece = directory.bytes.allocate(writing.pieceBytes);
  }

  get taken(): SnapshotContent {
    return { sizeBytes: this.#sizeBytes, crc32: this.#crc };
  }

  write(bytes: Uint8Array, onDone: StorageDone, isUrgent = false): void {
    this.#isUrgent = isUrgent;
    this.#work(this.#write(bytes), onDone);
  }

  finish(onDone: StorageDone): void {
    this.#work(this.#finish(), onDone);
  }

  get isOptional(): boolean {
    return this.#writing.isOptional;
  }

  abort(): void {
    if (this.#over || this.#aborted) return;
    this.#aborted = true;
    if (!this.#busy) this.#giveUp(() => {});
  }

  /**
   * Aborts the snapshot to free space for the log. Calls `done` once the file has been removed or
   * has its final name.
   */
  makeRoom(done: () => void): void {
    if (this.#isSettled) {
      done();
      return;
    }
    this.#whenSettled.push(done);
    this.abort();
  }

  #work(coroutine: Coroutine<void>, onDone: StorageDone): void {
    assert(!this.#busy, "a sink does one thing at a time");
    const ended = this.#directory.failure ?? (this.#over || this.#aborted ? this.#closed() : null);
    if (ended !== null) {
      onDone(ended);
      return;
    }
    this.#busy = true;
    this.#directory.background(this.#guarded(coroutine), (failure, givenUp) => {
      this.#busy = false;
      const result = failure ?? givenUp;
      if (result === null) return onDone(null);
      this.#giveUp(() => onDone(result));
    });
  }

  /**
   * Runs `coroutine`. If the snapshot is cancelled, or if the disk is full and the snapshot is
   * optional, returns that failure instead of stopping the whole storage.
   */
  *#guarded(coroutine: Coroutine<void>): Coroutine<StorageFailure | null> {
    try {
      yield* coroutine;
      return null;
    } catch (error) {
      if (!(error instanceof StorageError) || !this.#isHarmless(error.failure)) throw error;
      return error.failure;
    }
  }

  #isHarmless({ code }: StorageFailure): boolean {
    if (code === FAILURE_CODE.closed) return true;
    return code === FAILURE_CODE.diskFull && this.#writing.isOptional && !this.#isNamed;
  }

  *#write(bytes: Uint8Array): Coroutine<void> {
    yield* this.#opened();
    let from = 0;
    while (from < bytes.length) {
      const taken = Math.min(bytes.length - from, this.#piece.length - this.#filled);
      this.#piece.set(bytes.subarray(from, from + taken), this.#filled);
      this.#filled += taken;
      from += taken;
      if (this.#filled < this.#piece.length) continue;
      this.#seal(this.#piece.length);
      const { length } = this.#piece;
      if (this.#isUrgent && bytes.length - from >= length - PIECE_HEADER_BYTES)
        this.#piece = this.#spare.pop() ?? this.#directory.bytes.allocate(length);
      else yield* this.#flush();
    }
    this.#sizeBytes += bytes.length;
    this.#crc = this.#directory.checksum.crc32(bytes, this.#crc);
  }

  *#finish(): Coroutine<void> {
    const file = yield* this.#opened();
    if (this.#filled > PIECE_HEADER_BYTES) {
      const length = roundUpToSector(this.#filled);
      this.#piece.fill(0, this.#filled, length);
      this.#seal(length);
    }
    const { bytes, checksum, disk, path } = this.#directory;
    yield* this.#place(file, [...this.#sealed.splice(0), encodeEnd(this.taken, bytes, checksum)]);
    this.#file = null;
    yield* done(end => file.close(end));
    if (!this.#fate.isWanted()) {
      yield* done(end => disk.remove(this.#partPath, end));
      this.#over = true;
      return this.#settled();
    }
    this.#isNamed = true;
    yield* done(end => disk.rename(this.#partPath, this.#path, end));
    yield* done(end => disk.syncDirectory(path, end));
    yield* this.#fate.accept();
    this.#over = true;
    this.#settled();
  }

  *#opened(): Coroutine<DiskFile> {
    if (this.#file !== null) return this.#file;
    const { bytes, checksum, disk, known } = this.#directory;
    const file = yield* this.#withRoom(() =>
      value<DiskFile>(end => disk.open(this.#partPath, "create", end)),
    );
    this.#file = file;
    const { pieceBytes } = this.#writing;
    const head = encodeSnapshotHead(known, this.#metadata, pieceBytes, bytes, checksum);
    yield* this.#place(file, [head]);
    return file;
  }

  #seal(length: number): void {
    const content = this.#filled - PIECE_HEADER_BYTES;
    sealPiece(this.#piece, this.#pieces, content, this.#directory.checksum);
    this.#sealed.push(this.#piece.subarray(0, length));
    this.#pieces += 1;
    this.#filled = PIECE_HEADER_BYTES;
  }

  *#flush(): Coroutine<void> {
    assert(this.#file !== null, "pieces go into an open file");
    const pieces = this.#sealed.splice(0);
    yield* this.#place(this.#file, pieces);
    // The last piece is `#piece`.
    this.#spare.push(...pieces.slice(0, -1));
  }

  *#place(file: DiskFile, parts: readonly Uint8Array[]): Coroutine<void> {
    const isUrgent = this.#writing.isHurried || this.#isUrgent;
    // Every earlier piece is synced, so writing these parts again makes up for a failed attempt.
    yield* this.#withRoom(() =>
      this.#directory.inBackground(isUrgent, writePiece(file, parts, this.#position)),
    );
    for (const { length } of parts) this.#position += length;
    if (this.#aborted) throw new StorageError(this.#closed());
  }

  *#withRoom<T>(attempt: () => Coroutine<T>): Coroutine<T> {
    if (!this.isOptional) return yield* withAllRoom(this.#directory, attempt);
    try {
      return yield* withRoom(this.#directory, attempt);
    } catch (error) {
      if (!lacksRoom(error) || !(yield* this.#fate.removeDamaged())) throw error;
      return yield* withRoom(this.#directory, attempt);
    }
  }

  #closed(): StorageFailure {
    return closed(this.#path);
  }

  #giveUp(gone: () => void): void {
    const file = this.#file;
    this.#file = null;
    this.#over = true;
    // A failed removal is harmless, because leftover files are removed at the next start.
    this.#directory.quietly(removePart(this.#directory, file, this.#partPath), () => {
      this.#settled();
      gone();
    });
  }

  #settled(): void {
    this.#isSettled = true;
    this.#fate.ended(this);
    for (const callback of this.#whenSettled.splice(0)) callback();
  }
}

function* removePart(
  directory: DataDirectory,
  file: DiskFile | null,
  path: string,
): Coroutine<void> {
  if (file === null) return;
  try {
    yield* done(end => file.close(end));
  } finally {
    // A network file system can report a full disk at the close, when the space is needed most.
    yield* done(end => directory.disk.remove(path, end));
  }
}
