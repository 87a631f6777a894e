/**
 * Keeps the log from outrunning this node's snapshot. Snapshots are throttled and the log is not,
 * so large values could otherwise fill the disk before the snapshot that shortens the log is done.
 * To the rest of the node, a log that waits here is merely a slower disk.
 */
import type { Clock } from "../base/ports.js";
import type { SnapshotSink, StorageLimits } from "./contract.js";

const CHECK_EVERY_MS = 2;
/** The longest wait of a batch. A stalled snapshot must not stop votes and commits. */
const MAX_WAIT_MS = 200;

export class SnapshotLead {
  readonly #clock: Clock;
  readonly #limits: StorageLimits;
  #snapshot: SnapshotSink | null = null;
  #loggedBytes = 0;

  constructor(clock: Clock, limits: StorageLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  begun(snapshot: SnapshotSink): void {
    this.#snapshot = snapshot;
    this.#loggedBytes = 0;
  }

  ended(snapshot: SnapshotSink): void {
    if (snapshot === this.#snapshot) this.#snapshot = null;
  }

  logged(bytes: number): void {
    this.#loggedBytes += bytes;
  }

  /** True if the log has grown by `maxLeadBytes` more than the snapshot in progress. */
  get isExceeded(): boolean {
    if (this.#snapshot === null) return false;
    return this.#loggedBytes > this.#snapshot.taken.sizeBytes + this.#limits.maxLeadBytes;
  }

  /** Calls `resume` when the snapshot has caught up, or after `MAX_WAIT_MS`. */
  wait(resume: () => void): void {
    const untilMs = this.#clock.monotonicMs() + MAX_WAIT_MS;
    const check = (): void => {
      if (this.isExceeded && this.#clock.monotonicMs() < untilMs)
        this.#clock.after(CHECK_EVERY_MS, check);
      else resume();
    };
    this.#clock.after(CHECK_EVERY_MS, check);
  }
}
