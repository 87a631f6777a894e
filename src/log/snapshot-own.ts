/**
 * Writes a snapshot of this node's own state to disk. Only one snapshot is written at a time. The
 * host supplies the state in slices, and is asked for the next slice when the previous slice has
 * been written.
 */
import { assert } from "../base/assert.js";
import type { SnapshotMetadata } from "../raft/message/index.js";
import type { SnapshotSink as DiskSink, Storage, StorageFailure } from "../storage/contract.js";
import type { SnapshotSink } from "./port/index.js";

/** A snapshot becomes durable, is aborted, or fails because the disk has no space for it. */
export type OwnSnapshotOutcome = "durable" | "aborted" | StorageFailure;

export class OwnSnapshots {
  readonly #storage: Storage;
  readonly #ended: (outcome: OwnSnapshotOutcome) => void;
  #current: OwnSnapshot | null = null;

  constructor(storage: Storage, ended: (outcome: OwnSnapshotOutcome) => void) {
    this.#storage = storage;
    this.#ended = ended;
  }

  get underWay(): boolean {
    return this.#current !== null;
  }

  begin(metadata: SnapshotMetadata): SnapshotSink | null {
    if (this.#current !== null) return null;
    const sink = this.#storage.beginSnapshot(metadata);
    this.#current = new OwnSnapshot(sink, outcome => {
      this.#current = null;
      this.#ended(outcome);
    });
    return this.#current;
  }

  abort(): void {
    this.#current?.abort();
  }
}

class OwnSnapshot implements SnapshotSink {
  readonly #sink: DiskSink;
  readonly #ended: (outcome: OwnSnapshotOutcome) => void;
  #over = false;

  constructor(sink: DiskSink, ended: (outcome: OwnSnapshotOutcome) => void) {
    this.#sink = sink;
    this.#ended = ended;
  }

  write(slice: Uint8Array, next: (goesOn: boolean) => void, isUrgent = false): void {
    assert(slice.length > 0, "a slice of a snapshot is not empty");
    if (this.#over) return;
    const written = (failure: StorageFailure | null): void => {
      if (this.#over) return;
      if (failure !== null) this.#end(failure);
      next(failure === null);
    };
    this.#sink.write(slice, written, isUrgent);
  }

  finish(done: (durable: boolean) => void): void {
    if (this.#over) return;
    this.#sink.finish((failure: StorageFailure | null) => {
      const durable = failure === null && !this.#over;
      if (!this.#over) this.#end(failure ?? "durable");
      done(durable);
    });
  }

  abort(): void {
    if (this.#over) return;
    this.#sink.abort();
    this.#end("aborted");
  }

  #end(outcome: OwnSnapshotOutcome): void {
    this.#over = true;
    this.#ended(outcome);
  }
}
