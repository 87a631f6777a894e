/** Opens, reads and checks snapshot files. Every piece is checked each time it is read. */
import { assert } from "../base/assert.js";
import type { DiskFile, OpenMode } from "../base/disk.js";
import type { SnapshotMetadata } from "../raft/message/entry.js";
import type { SnapshotContent, SnapshotReader, StorageFailure } from "./contract.js";
import { type Coroutine, run, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import { HEAD_BYTES } from "./layout.js";
import type { SnapshotName } from "./names.js";
import { reusing } from "./segment-file.js";
import {
  checkPiece,
  decodeEnd,
  decodeSnapshotConfiguration,
  decodeSnapshotHead,
  END_BYTES,
  endOffset,
  PIECE_HEADER_BYTES,
  pieceCapacity,
  piecesOffset,
  type SnapshotHead,
} from "./snapshot-format.js";

const VERIFIED_BYTES = 1024 * 1024;

interface OpenFile {
  readonly directory: DataDirectory;
  readonly path: string;
  readonly file: DiskFile;
}

export class FileSnapshotReader implements SnapshotReader {
  readonly metadata: SnapshotMetadata;
  readonly content: SnapshotContent;
  readonly #open: OpenFile;
  readonly #head: SnapshotHead;
  #isReading = false;
  reusesMemory = false;
  #spare: Uint8Array | undefined;

  constructor(
    open: OpenFile,
    head: SnapshotHead,
    metadata: SnapshotMetadata,
    content: SnapshotContent,
  ) {
    this.#open = open;
    this.#head = head;
    this.metadata = metadata;
    this.content = content;
  }

  get readsDevice(): boolean {
    return this.#open.file.readsDevice === true;
  }

  read(
    offset: number,
    done: (failure: StorageFailure | null, bytes: Uint8Array | null) => void,
    maxBytes = 0,
  ): void {
    assert(!this.#isReading, "a reader has one read at a time");
    assert(offset >= 0 && offset <= this.content.sizeBytes, "an offset lies within the snapshot");
    this.#isReading = true;
    run(this.readFrom(offset, maxBytes), (failure, bytes) => {
      this.#isReading = false;
      done(failure, bytes);
    });
  }

  /** @throws StorageError DAMAGED */
  *readFrom(offset: number, maxBytes = 0): Coroutine<Uint8Array> {
    const { sizeBytes } = this.content;
    if (offset === sizeBytes) return new Uint8Array(0);
    const { directory, file, path } = this.#open;
    const { pieceBytes, configurationBytes } = this.#head;
    const capacity = pieceCapacity(pieceBytes);
    const first = Math.floor(offset / capacity);
    const most = Math.max(1, Math.floor(maxBytes / pieceBytes));
    const contentBytes = Math.min(most * capacity, sizeBytes - first * capacity);
    const count = Math.ceil(contentBytes / capacity);
    const at = piecesOffset(configurationBytes) + first * pieceBytes;
    const pieces = reusing(directory.bytes, this.#spare, count * PIECE_HEADER_BYTES + contentBytes);
    if (this.reusesMemory) this.#spare = pieces;
    const read = yield* value<number>(end => file.read(pieces, at, end));

    for (let n = 0; n < count; n += 1) {
      const start = n * pieceBytes;
      const piece = pieces.subarray(start, start + pieceBytes);
      const end = start + piece.length;
      const expected = piece.length - PIECE_HEADER_BYTES;
      if (read < end || checkPiece(piece, first + n, directory.checksum) !== expected)
        throw new StorageError(damaged(path, at + start, `piece ${first + n} fails its checksum`));
      // Move the content over the headers between the pieces.
      if (n > 0) pieces.copyWithin(PIECE_HEADER_BYTES + n * capacity, end - expected, end);
    }
    return pieces.subarray(PIECE_HEADER_BYTES).subarray(offset - first * capacity, contentBytes);
  }

  /**
   * Reads the whole snapshot to verify its checksums. `pace` runs after each piece. Without
   * it, several pieces are read at once.
   * @throws StorageError DAMAGED
   */
  *verify(pace?: (bytes: number) => Coroutine<void>): Coroutine<void> {
    const { sizeBytes, crc32 } = this.content;
    const { checksum } = this.#open.directory;
    const capacity = pieceCapacity(this.#head.pieceBytes);
    this.reusesMemory = true;
    let crc = 0;
    for (let at = 0; at < sizeBytes; ) {
      const bytes = yield* this.readFrom(at, pace === undefined ? VERIFIED_BYTES : 0);
      crc = checksum.crc32(bytes, crc);
      at += bytes.length;
      if (pace !== undefined) yield* pace(capacity);
    }
    if (crc !== crc32) {
      throw new StorageError(damaged(this.#open.path, null, "the content fails its checksum"));
    }
  }

  close(): void {
    this.#open.file.close(() => {});
  }
}

/** @throws StorageError DAMAGED or FORMAT_TOO_NEW */
export function* openSnapshotFile(
  directory: DataDirectory,
  name: SnapshotName,
  mode: Extract<OpenMode, "read" | "readDevice"> = "read",
): Coroutine<FileSnapshotReader> {
  const path = directory.file(name.name);
  const file = yield* value<DiskFile>(end => directory.disk.open(path, mode, end));
  try {
    const { checksum, known } = directory;
    const open = { directory, path, file };
    const head = decodeSnapshotHead(path, yield* readExactly(open, 0, HEAD_BYTES), known, checksum);
    if (head.index !== name.index || head.term !== name.term) {
      throw new StorageError(
        damaged(path, 0, "the snapshot's header does not match its file name"),
      );
    }
    const fileBytes = yield* value<number>(end => file.size(end));
    // Check the size in the header against the file size before allocating memory for it.
    if (piecesOffset(head.configurationBytes) > fileBytes)
      throw new StorageError(damaged(path, fileBytes, "the file is truncated"));
    const encoded = yield* readExactly(open, HEAD_BYTES, head.configurationBytes);
    const configuration = decodeSnapshotConfiguration(path, head, encoded, checksum);
    const content = yield* readEnd(open, head, fileBytes);
    const metadata: SnapshotMetadata = { index: head.index, term: head.term, configuration };
    return new FileSnapshotReader(open, head, metadata, content);
  } catch (error) {
    file.close(() => {});
    throw error;
  }
}

function* readEnd(
  open: OpenFile,
  head: SnapshotHead,
  fileBytes: number,
): Coroutine<SnapshotContent> {
  const at = Math.max(0, fileBytes - END_BYTES);
  const end = yield* readExactly(open, at, END_BYTES);
  const content = decodeEnd(end, open.directory.checksum);
  if (content === null || endOffset(head, content.sizeBytes) !== at) {
    throw new StorageError(damaged(open.path, at, "the snapshot's trailer is missing or corrupt"));
  }
  return content;
}

function* readExactly(
  { directory, path, file }: OpenFile,
  at: number,
  length: number,
): Coroutine<Uint8Array> {
  const bytes = directory.bytes.allocate(length);
  const read = yield* value<number>(end => file.read(bytes, at, end));
  if (read < length) throw new StorageError(damaged(path, at + read, "the file is truncated"));
  return bytes;
}
