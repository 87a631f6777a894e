/**
 * Transfers leadership if the leader's disk falls too far behind. A leader commits entries once a
 * majority has written them, even if the leader has not written them itself. Entries stay in memory
 * until they are written, so a leader with a slow disk would eventually run out of memory. Called
 * by running-log.ts on each tick.
 */
import type { Raft } from "../raft/index.js";
import type { Storage } from "../storage/contract.js";
import type { LeadershipTransfer } from "./leadership-transfer.js";
import type { LogNote } from "./options.js";

const MEBIBYTE = 1024 * 1024;

export interface DiskLagParts {
  readonly raft: Raft;
  readonly storage: Pick<Storage, "pendingBytes">;
  readonly transfer: LeadershipTransfer;
  readonly note: LogNote;
  /** How far this node's disk may lag behind the majority. */
  readonly maxLagBytes: number;
  /**
   * The time between transfer attempts. Each attempt can block proposals for an election timeout.
   */
  readonly retryTicks: number;
}

export class DiskLag {
  readonly #parts: DiskLagParts;
  #ticksToRetry = 0;

  constructor(parts: DiskLagParts) {
    this.#parts = parts;
  }

  ticked(ticks: number): void {
    this.#ticksToRetry = Math.max(0, this.#ticksToRetry - ticks);
    const { raft, storage, transfer, note, maxLagBytes, retryTicks } = this.#parts;
    if (this.#ticksToRetry > 0 || raft.role !== "leader") return;
    // Uncommitted entries do not count as lag, because the majority has not written them either.
    const lagBytes = storage.pendingBytes - raft.uncommittedBytes;
    if (lagBytes <= maxLagBytes || raft.bestSuccessor() === null) return;
    this.#ticksToRetry = retryTicks;
    const mebibytes = Math.round(lagBytes / MEBIBYTE);
    const message =
      `this node's disk is ${mebibytes} MiB of log behind the majority; ` +
      "transferring leadership to another member";
    note("warn", message, {});
    transfer.begin(null, () => {});
  }
}
