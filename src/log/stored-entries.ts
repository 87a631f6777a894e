/**
 * Reads committed entries back from this node's disk for the apply queue. A log of any length is
 * therefore applied with one segment in memory.
 */
import { DISK_ERROR_CODE } from "../base/disk.js";
import { type LogIndex, logIndex } from "../base/ids.js";
import type { Entry } from "../raft/message/index.js";
import type { LogCursor, Storage } from "../storage/contract.js";
import { fromStorage, LOG_FAILURE } from "./failure.js";
import type { LogNote } from "./options.js";
import type { LogFailure } from "./port/index.js";

export interface StoredEntriesParts {
  readonly storage: Pick<Storage, "openCursor" | "termAt">;
  /** The size of one read. */
  readonly sliceBytes: number;
  /** Called when entries have arrived from the disk. */
  readonly wake: () => void;
  readonly note: LogNote;
  readonly failed: (failure: LogFailure) => void;
}

const LACKS_DESCRIPTORS =
  "too many open files to read the log; this node applies no entries until a file can be opened";

const unreadable = (index: LogIndex): LogFailure => ({
  code: LOG_FAILURE.damaged,
  message: `Entry ${index} cannot be read back from the log. Check the disk, and restart the node.`,
});

export class StoredEntries {
  readonly #parts: StoredEntriesParts;
  #cursor: LogCursor | null = null;
  /** The entries that have been read but not taken, in descending order. */
  #loaded: Entry[] = [];
  /** True during a read, and after a failed read that is not retried. */
  #isWaiting = false;
  /** True from a read that lacked a file descriptor until the next successful read. */
  #lacksDescriptors = false;

  constructor(parts: StoredEntriesParts) {
    this.#parts = parts;
  }

  /**
   * Returns true if `take` can return the entry at `from`. Otherwise a read is in progress. The
   * entries up to `last` must be committed and durable. A read overwrites the entries that were
   * taken earlier, so do not call this method while an entry is half applied.
   */
  load(from: LogIndex, last: LogIndex): boolean {
    if (this.#loaded.length === 0 && !this.#isWaiting) this.#read(from, last);
    return this.#loaded.length > 0;
  }

  take(): Entry | undefined {
    return this.#loaded.pop();
  }

  /** Frees the segment in memory. The next `load` may begin at any entry. */
  close(): void {
    this.#cursor?.close();
    this.#cursor = null;
    this.#loaded = [];
    this.#isWaiting = false;
  }

  #read(from: LogIndex, last: LogIndex): void {
    const { storage, sliceBytes, wake, failed } = this.#parts;
    const cursor = this.#cursor ?? storage.openCursor(logIndex(from - 1), true);
    this.#cursor = cursor;
    this.#isWaiting = true;
    cursor.advance(logIndex(from - 1));
    cursor.read(from, last, sliceBytes, (failure, entries) => {
      if (this.#cursor !== cursor) return;
      if (entries.length > 0) {
        this.#loaded = entries.toReversed();
        this.#isWaiting = false;
        this.#lacksDescriptors = false;
        wake();
        return;
      }
      // The leader's snapshot has just replaced the log, and is about to be restored.
      if (storage.termAt(from) === null) return;
      if (failure === null) failed(unreadable(from));
      else if (failure.diskCode === DISK_ERROR_CODE.descriptors) this.#retry();
      else failed(fromStorage(failure));
    });
  }

  /** Clients can use up the descriptors for a while, so the loop's next pass retries the read. */
  #retry(): void {
    this.#isWaiting = false;
    if (this.#lacksDescriptors) return;
    this.#lacksDescriptors = true;
    this.#parts.note("warn", LACKS_DESCRIPTORS, {});
  }
}
