/** Reads the newest durable snapshot, slice by slice, for the host and for peers. */
import { assert } from "../base/assert.js";
import type { LogIndex, Term } from "../base/ids.js";
import type { SnapshotMetadata } from "../raft/message/index.js";
import type {
  SnapshotContent,
  SnapshotReader,
  Storage,
  StorageFailure,
} from "../storage/contract.js";
import type { SnapshotSource } from "./port/index.js";

/** The host loads a slice of this size within a few milliseconds. */
const HOST_SLICE_BYTES = 256 * 1024;

/** A failed read is reported only through `failed`. The read's own callback is not called. */
export function readSnapshot(
  storage: Storage,
  failed: (failure: StorageFailure) => void,
  opened: (source: FileSource) => void,
): void {
  storage.openSnapshot((failure, reader) => {
    if (failure !== null) failed(failure);
    else if (reader !== null) opened(new FileSource(reader, failed));
  });
}

/** An open snapshot. It stays readable until it is closed, even if newer snapshots are written. */
export class FileSource implements SnapshotSource {
  readonly metadata: SnapshotMetadata;
  readonly content: SnapshotContent;
  /** A slice is one piece of the file, or as many pieces as fit this size. */
  sliceBytes = 0;
  readonly #reader: SnapshotReader;
  readonly #failed: (failure: StorageFailure) => void;
  #offset = 0;
  /**
   * Counts the seeks, so that a read that began before the last seek can be recognised and dropped.
   */
  #seeks = 0;
  #wanted: ((slice: Uint8Array | null) => void) | null = null;
  #isReading = false;
  #isClosed = false;

  constructor(reader: SnapshotReader, failed: (failure: StorageFailure) => void) {
    this.#reader = reader;
    this.#failed = failed;
    this.metadata = reader.metadata;
    this.content = reader.content;
  }

  get index(): LogIndex {
    return this.metadata.index;
  }

  get term(): Term {
    return this.metadata.term;
  }

  /**
   * Prepares the source for the host, which has finished with a slice when it asks for the next.
   */
  forHost(): this {
    this.sliceBytes = HOST_SLICE_BYTES;
    this.#reader.reusesMemory = true;
    return this;
  }

  /** Sets the offset of the next read, from 0 to the size. A read in progress is dropped. */
  seek(offset: number): void {
    assert(offset >= 0 && offset <= this.content.sizeBytes, "an offset is within the content");
    this.#offset = offset;
    this.#seeks += 1;
    this.#wanted = null;
  }

  read(done: (slice: Uint8Array | null) => void): void {
    if (this.#isClosed || this.#wanted !== null) return;
    this.#wanted = done;
    if (!this.#isReading) this.#next();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#wanted = null;
    if (!this.#isReading) this.#reader.close();
  }

  #next(): void {
    const seeks = this.#seeks;
    this.#isReading = true;
    this.#reader.read(
      this.#offset,
      (failure, bytes) => {
        this.#isReading = false;
        if (this.#isClosed) return this.#reader.close();
        if (failure !== null || bytes === null)
          return failure === null ? undefined : this.#failed(failure);
        const done = this.#wanted;
        if (done === null) return;
        if (seeks !== this.#seeks) return this.#next();
        this.#wanted = null;
        this.#offset += bytes.length;
        done(bytes.length === 0 ? null : bytes);
      },
      this.sliceBytes,
    );
  }
}
