/**
 * Notices when the log outruns this node's snapshot, which could fill the disk before the snapshot
 * that shortens the log is done. The snapshot then takes at least half of the background writes.
 * The other half prepares the log's segments, so the log cannot grow faster than the snapshot.
 */
import type { SnapshotSink, StorageLimits } from "./contract.js";

/** The size of a write without gaps, in multiples of `installPieceBytes`. */
const MIN_PIECES = 2;
const MAX_PIECES = 8;
/** The share of `maxLeadBytes` that the log may lead an empty snapshot by. */
const MIN_LEAD_SHARE = 1 / 16;

export class SnapshotLead {
  readonly #limits: StorageLimits;
  #snapshot: SnapshotSink | null = null;
  #loggedBytes = 0;
  #allowedBytes = 0;

  constructor(limits: StorageLimits) {
    this.#limits = limits;
  }

  /** A small state may be on a small volume, so the lead depends on the previous snapshot's size. */
  begun(snapshot: SnapshotSink, previousBytes: number): void {
    const { maxLeadBytes } = this.#limits;
    this.#allowedBytes = Math.min(maxLeadBytes, MIN_LEAD_SHARE * maxLeadBytes + previousBytes);
    this.#snapshot = snapshot;
    this.#loggedBytes = 0;
  }

  logged(bytes: number): void {
    this.#loggedBytes += bytes;
  }

  ended(snapshot: SnapshotSink): void {
    if (snapshot === this.#snapshot) this.#snapshot = null;
  }

  get isBehind(): boolean {
    return this.#excessBytes > 0;
  }

  /** The largest write of the snapshot, and of the zeros with which its writes alternate. */
  get maxWriteBytes(): number {
    return MAX_PIECES * this.#limits.installPieceBytes;
  }

  /** Returns the size in which the snapshot must be written to catch up, or 0 if it is not behind. */
  writeBytesOf(snapshot: SnapshotSink): number {
    if (snapshot !== this.#snapshot || !this.isBehind) return 0;
    return Math.min(
      MIN_PIECES * this.#limits.installPieceBytes + this.#excessBytes,
      this.maxWriteBytes,
    );
  }

  get #excessBytes(): number {
    if (this.#snapshot === null) return 0;
    return this.#loggedBytes - this.#snapshot.taken.sizeBytes - this.#allowedBytes;
  }
}
