/**
 * Passes committed entries to the host exactly once, in order and in slices. If the host must
 * restore a snapshot, the snapshot takes its place in that order. The queue also tracks the index,
 * term and configuration of the host's state, which together identify a snapshot of that state.
 * Only the loop calls this class.
 *
 * The oldest entries may be only on disk, after a start and while the host is far behind:
 *
 *     applied: up to `index`     on disk: up to `#storedUntil`     in memory: the rest
 */
import { assert } from "../base/assert.js";
import { type LogIndex, logIndex, type Term, term } from "../base/ids.js";
import { Ring } from "../base/ring.js";
import {
  type Configuration,
  decodeConfiguration,
  ENTRY_KIND,
  type Entry,
  type SnapshotMetadata,
} from "../raft/message/index.js";
import type { LogHost, SnapshotSource } from "./port/index.js";
import type { StoredEntries } from "./stored-entries.js";

const NO_PAYLOAD = new Uint8Array(0);
/** The memory of an entry in addition to its payload. */
const ENTRY_BYTES = 64;

const sizeOf = ({ payload }: Entry): number => payload.length + ENTRY_BYTES;

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += sizeOf(entry);
  return bytes;
}

/** Events for the loop. */
export interface ApplyQueueEvents {
  /**
   * Called after each applied entry and each restored snapshot, so that reads that are waiting for
   * `index` can run.
   */
  applied(index: LogIndex): void;
  /**
   * Opens a durable snapshot for restoring. `opened` is called once on success and is not called on
   * failure.
   */
  openSnapshot(metadata: SnapshotMetadata, opened: (source: SnapshotSource) => void): void;
  /** Called when a restore has finished, so that the entries queued behind it can be applied. */
  resumed(): void;
}

/** The log that a node has found on its disk. */
export interface ApplyQueueStart {
  /** The configuration before the first entry. */
  readonly configuration: Configuration;
  readonly stored: StoredEntries;
  /** The last entry that is only on disk. The first `push` continues after it. */
  readonly storedUntil: LogIndex;
}

export class ApplyQueue {
  readonly #host: LogHost;
  readonly #events: ApplyQueueEvents;
  readonly #queue = new Ring<readonly Entry[]>();
  /** The number of entries in the queue's oldest slice that have been passed to the host. */
  #position = 0;
  readonly #stored: StoredEntries;
  #storedUntil: LogIndex;
  /** The entries up to this index were never pushed. */
  readonly #pushedAfter: LogIndex;
  /** The size of the slices in `#queue`. */
  #queuedBytes = 0;
  #backlogBytes = 0;
  #backlogAtPause: number | null = null;
  #restoring = false;
  /** The index of the last snapshot that the host was given. */
  #restoringIndex = 0;
  #isHeld = false;
  /** True while the host has applied only a part of the last entry. */
  #isMidEntry = false;
  #index: LogIndex = logIndex(0);
  #term: Term = term(0);
  #configuration: Configuration;

  constructor(host: LogHost, start: ApplyQueueStart, events: ApplyQueueEvents) {
    this.#host = host;
    this.#events = events;
    this.#configuration = start.configuration;
    this.#stored = start.stored;
    this.#storedUntil = start.storedUntil;
    this.#pushedAfter = start.storedUntil;
  }

  /** The configuration at the last index that was passed to the host. */
  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The last index that was passed to the host, with the term and configuration at that index. */
  get metadata(): SnapshotMetadata {
    return { index: this.#index, term: this.#term, configuration: this.#configuration };
  }

  get index(): LogIndex {
    return this.#index;
  }

  /**
   * The term of the last applied entry. A leader starts serving once this term equals the leader's
   * current term.
   */
  get term(): Term {
    return this.#term;
  }

  /** True if the next slice has something to apply. */
  get ready(): boolean {
    if (this.#isMidEntry) return true;
    if (this.#restoring || (this.#queue.length === 0 && !this.readsDisk)) return false;
    const next = logIndex(this.#index + 1);
    this.#isHeld = this.#host.mayApply?.(next) === false;
    if (this.#isHeld || this.#pauses()) return false;
    return !this.readsDisk || this.#stored.load(next, this.#storedUntil);
  }

  #pauses(): boolean {
    const isPaused = this.#host.isPaused?.() === true;
    if (isPaused) this.#backlogAtPause ??= this.#backlogBytes;
    return isPaused;
  }

  /** The backlog when the host first paused, or null if it has applied everything since. */
  get backlogAtPause(): number | null {
    return this.#backlogAtPause;
  }

  /** True if the next entry is only on disk. */
  get readsDisk(): boolean {
    return this.#index < this.#storedUntil;
  }

  /** The index after which unapplied entries are only on disk, or infinity if there are none. */
  get storedAfter(): number {
    const index = Math.max(this.#index, this.#restoringIndex);
    return index < this.#storedUntil ? index : Number.POSITIVE_INFINITY;
  }

  /** The size of the entries that were pushed but are not applied, in memory or on disk. */
  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  /** True if the host declined the next entry when it was last offered. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  get restoring(): boolean {
    return this.#restoring;
  }

  /** True while the host loads a snapshot or a backlog from the disk, and so could not lead. */
  get isLoading(): boolean {
    return this.#restoring || this.readsDisk;
  }

  push(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const bytes = bytesOf(entries);
    this.#queue.push(entries);
    this.#queuedBytes += bytes;
    this.#backlogBytes += bytes;
  }

  /**
   * If more than `maxBytes` are waiting in memory, drops the entries up to `durable`, which are
   * read back from the disk in their turn. Returns the last dropped index, or null.
   */
  unload(maxBytes: number, durable: number): LogIndex | null {
    if (this.#queuedBytes <= maxBytes) return null;
    let dropped: LogIndex | null = null;
    for (;;) {
      const last = this.#queue.peek()?.at(-1);
      if (last === undefined || last.index > durable) return dropped;
      this.#shift();
      this.#storedUntil = last.index;
      dropped = last.index;
    }
  }

  close(): void {
    this.#stored.close();
  }

  /**
   * Replaces the host's state with a snapshot. The snapshot includes all entries queued earlier.
   */
  restore(metadata: SnapshotMetadata): void {
    this.#queue.clear();
    this.#position = 0;
    this.#queuedBytes = 0;
    this.#backlogBytes = 0;
    this.#backlogAtPause = null;
    this.#stored.close();
    this.#storedUntil = logIndex(0);
    this.load(metadata);
  }

  /** Gives the host a snapshot, and keeps the waiting entries, which must follow the snapshot. */
  load(metadata: SnapshotMetadata): void {
    assert(metadata.index > this.#index, "a snapshot to be restored is ahead of the host");
    this.#restoringIndex = metadata.index;
    this.#restoring = true;
    this.#isHeld = false;
    this.#events.openSnapshot(metadata, source => {
      assert(source.index === metadata.index, "the snapshot opened is the one to be restored");
      this.#host.restore(source, () => this.#restored(source, metadata));
    });
  }

  /**
   * Applies at least one entry, if any is queued. Continues until the `entries` or `bytes` budget
   * is used up or the host is busy. Returns how much of the `entries` budget is left for this
   * event-loop iteration.
   */
  slice(entries: number, bytes: number): number {
    if (this.#isMidEntry) {
      if (entries > 0) this.#host.continueEntry?.();
      this.#isMidEntry = this.#host.isMidEntry?.() === true;
      return 0;
    }
    let entriesLeft = entries;
    let bytesLeft = bytes;
    while (this.ready && entriesLeft > 0 && bytesLeft > 0) {
      const entry = this.readsDisk ? this.#nextStored() : this.#next();
      if (entry.index > this.#pushedAfter) this.#backlogBytes -= sizeOf(entry);
      if (this.#backlogBytes === 0) this.#backlogAtPause = null;
      entriesLeft -= 1;
      bytesLeft -= entry.payload.length;
      this.#handOver(entry);
      this.#isMidEntry = this.#host.isMidEntry?.() === true;
      if (this.#isMidEntry || this.#host.isBusy?.() === true) return 0;
    }
    return entriesLeft;
  }

  #next(): Entry {
    const part = this.#queue.peek();
    const entry = part?.[this.#position];
    assert(
      part !== undefined && entry !== undefined,
      "the queue of the committed has no empty part",
    );
    this.#position += 1;
    if (this.#position === part.length) this.#shift();
    return entry;
  }

  #shift(): void {
    this.#queuedBytes -= bytesOf(this.#queue.shift() ?? []);
    this.#position = 0;
  }

  #nextStored(): Entry {
    const entry = this.#stored.take();
    assert(entry !== undefined, "a stored entry is loaded before it is applied");
    if (entry.index === this.#storedUntil) this.#stored.close();
    return entry;
  }

  #handOver(entry: Entry): void {
    assert(entry.index === this.#index + 1, "committed entries are handed over without a gap");
    assert(entry.term >= this.#term, "terms of committed entries never fall");
    this.#index = entry.index;
    this.#term = entry.term;
    if (entry.kind === ENTRY_KIND.configuration) {
      this.#configuration = decodeConfiguration(entry.payload);
      this.#host.committed(entry.index, entry.term, NO_PAYLOAD);
    } else {
      this.#host.committed(entry.index, entry.term, entry.payload);
    }
    this.#events.applied(entry.index);
  }

  #restored(source: SnapshotSource, metadata: SnapshotMetadata): void {
    assert(this.#restoring, "a restore ends once");
    source.close();
    this.#restoring = false;
    this.#index = metadata.index;
    this.#term = metadata.term;
    this.#configuration = metadata.configuration;
    this.#events.applied(metadata.index);
    this.#events.resumed();
  }
}
