/**
 * The records that were visible at one revision, as canonical bytes in slices, so that nodes can be
 * compared. Creating it takes constant time. Entries are applied between the slices and do not
 * affect it.
 */
import { Writer } from "../../base/codec.js";
import type { Bytes } from "../../base/ports.js";
import type { ReplicatedState } from "../replicated-state.js";
import type { SnapshotQueueIterator } from "../snapshot-queue.js";
import type { Change } from "../watch/change.js";
import type { KeyMap } from "./key-map.js";
import type { KvRecord } from "./record.js";

/** The records that were visible at one revision. Keeps them in memory until dropped. */
export interface KeyspaceView {
  readonly revision: number;
  /** Older revisions could not be read when this was created; 0: all could. */
  readonly compactRevision: number;
  /**
   * The next part of the canonical bytes, about `maxBytes`, and empty while later changes are taken
   * back; null after the last. The bytes are equal on all nodes and whenever they are read.
   */
  next(maxBytes: number): Uint8Array | null;
}

/** How many later changes are undone in one slice: some milliseconds. */
const UNDONE_AT_ONCE = 1_000;

export class KeyspaceStream implements KeyspaceView {
  readonly revision: number;
  readonly compactRevision: number;
  /** A copy of the live map, from which the changes after `revision` are taken back. */
  readonly #kv: KeyMap<KvRecord>;
  readonly #later: SnapshotQueueIterator<Change>;
  /** The keys that are as they were at `revision`. */
  readonly #undone = new Set<string>();
  readonly #out: Writer;
  #from = "";
  #isDone = false;

  /** `revision` can be read: see `checkPast`. */
  constructor(bytes: Bytes, state: ReplicatedState, revision: number) {
    const { history, compactRevision } = state;
    this.revision = revision;
    const slid = history.oldestRevision > 2 ? history.oldestRevision - 1 : 0;
    this.compactRevision = Math.max(compactRevision, slid);
    this.#kv = state.kv.clone();
    this.#later = history.walkFrom(revision + 1).toKeep();
    this.#out = new Writer(bytes, 4096);
  }

  next(maxBytes: number): Uint8Array | null {
    if (this.#later.left > 0) this.#undo();
    else if (this.#isDone) return null;
    else this.#fill(maxBytes);
    return this.#out.finish();
  }

  #undo(): void {
    for (let count = 0; count < UNDONE_AT_ONCE; count++) {
      const change = this.#later.next();
      if (change === undefined) return;
      const { key, prev } = change;
      if (this.#undone.has(key)) continue;
      this.#undone.add(key);
      if (prev === null) this.#kv.delete(key);
      else this.#kv.set(key, prev);
    }
  }

  #fill(maxBytes: number): void {
    this.#isDone = true;
    this.#kv.scan(this.#from, null, (key, record) => {
      if (this.#out.length >= maxBytes) {
        this.#from = key;
        this.#isDone = false;
        return false;
      }
      this.#write(record);
      return true;
    });
  }

  /** All but the data of lock requests, which changes without a revision. */
  #write(record: KvRecord): void {
    const out = this.#out;
    out.string(record.key);
    out.string(record.value);
    out.count(record.createRevision);
    out.count(record.modRevision);
    out.count(record.version);
    out.string(record.lease);
    out.string(record.tag);
  }
}
