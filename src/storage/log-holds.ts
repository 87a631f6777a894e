/**
 * The positions of the open log cursors. Retention keeps the log after these positions, within a
 * limit, so that a dead or slow member cannot fill the disk.
 */
import type { LogIndex } from "../base/ids.js";
import type { DataDirectory } from "./data-directory.js";
import type { Wal } from "./wal.js";

export interface LogHold {
  /** The entries after this index are kept. */
  readonly after: LogIndex;
}

/** The held log exceeds a large snapshot by at most this multiple of `maxLeadBytes`. */
const MAX_LEADS = 4;

export class LogHolds {
  readonly all = new Set<LogHold>();
  readonly #directory: DataDirectory;
  readonly #wal: Wal;

  constructor(directory: DataDirectory, wal: Wal) {
    this.#directory = directory;
    this.#wal = wal;
  }

  /** Returns the lowest of `index` and the held positions. */
  lowest(index: LogIndex): LogIndex {
    return [...this.all].reduce((least, { after }) => (after < least ? after : least), index);
  }

  /** Returns true if there was a hold below `index`. */
  releaseBelow(index: number): boolean {
    const { size } = this.all;
    for (const hold of this.all) if (hold.after < index) this.all.delete(hold);
    return this.all.size < size;
  }

  /**
   * Releases the holds that are so far behind the newest snapshot that sending it costs less. The
   * limit exceeds the log between two snapshots under load: a snapshot's size plus `maxLeadBytes`.
   */
  releaseOutdated(newest: LogIndex): void {
    const { snapshotBytes } = this.#directory.need;
    const { maxLeadBytes } = this.#directory.limits;
    const limit = snapshotBytes + Math.min(snapshotBytes + maxLeadBytes, MAX_LEADS * maxLeadBytes);
    const offsetOf = (index: LogIndex): number => this.#wal.placeAfter(index)?.offset ?? 0;
    for (const hold of this.all)
      if (offsetOf(newest) - offsetOf(hold.after) > limit) this.all.delete(hold);
  }
}
