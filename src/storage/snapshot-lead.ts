/**
 * Notices when the log outruns this node's snapshot, which could fill the disk before the snapshot
 * that shortens the log is done. The snapshot then takes at least half of the background writes.
 * The other half prepares the log's segments, so the log cannot grow faster than the snapshot.
 */
import type { SnapshotSink, StorageLimits } from "./contract.js";

export class SnapshotLead {
  readonly #limits: StorageLimits;
  #snapshot: SnapshotSink | null = null;
  #loggedBytes = 0;

  constructor(limits: StorageLimits) {
    this.#limits = limits;
  }

  begun(snapshot: SnapshotSink): void {
    this.#snapshot = snapshot;
    this.#loggedBytes = 0;
  }

  logged(bytes: number): void {
    this.#loggedBytes += bytes;
  }

  /**
   * Returns the size in which the snapshot must be written to catch up, or 0 if it is not behind.
   * The size exceeds the pieces of zeros, with which the snapshot's writes alternate.
   */
  writeBytesOf(snapshot: SnapshotSink): number {
    const { maxLeadBytes, installPieceBytes } = this.#limits;
    const leadBytes =
      snapshot === this.#snapshot ? this.#loggedBytes - snapshot.taken.sizeBytes : 0;
    return leadBytes > maxLeadBytes ? 2 * installPieceBytes : 0;
  }
}
