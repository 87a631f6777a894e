/**
 * Bounds the time that a commit can lose because raft did not send its entry to a spare follower.
 * If the nodes that were sent the entry do not commit it in time, the spare followers get it too.
 */
import type { LogIndex } from "../base/ids.js";
import type { Cancel, Clock } from "../base/ports.js";
import type { Raft } from "../raft/index.js";

/**
 * A commit is given one more millisecond for this many uncommitted bytes. A busy cluster takes
 * longer than the basic delay for every commit, and would otherwise never have a spare follower.
 */
const BYTES_PER_MS = 1024;
/** A longer timer would gain nothing, because the next tick sends the entries anyway. */
const MAX_BUSY_MS = 20;

export class Hedge {
  readonly #raft: Raft;
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #wake: () => void;
  #cancel: Cancel | null = null;
  /** The entry that must be committed when the timer fires. */
  #awaited = 0 as LogIndex;
  #isLate = false;

  constructor(raft: Raft, clock: Clock, delayMs: number, wake: () => void) {
    this.#raft = raft;
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#wake = wake;
  }

  /** Call this method when a pass begins, so that acknowledgements that have arrived count. */
  check(): void {
    if (this.#isLate && this.#raft.committed < this.#awaited) this.#raft.endDelays();
    this.#isLate = false;
  }

  /**
   * Call this method when a pass ends. The timer is not restarted for each entry, so an entry can
   * wait for up to twice the delay.
   */
  plan(): void {
    if (this.#cancel !== null || !this.#raft.withholdsUncommitted) return;
    this.#awaited = this.#raft.lastIndex;
    const busyMs = Math.floor(this.#raft.uncommittedBytes / BYTES_PER_MS);
    this.#cancel = this.#clock.after(this.#delayMs + Math.min(busyMs, MAX_BUSY_MS), this.#onTimer);
  }

  stop(): void {
    this.#cancel?.();
  }

  readonly #onTimer = (): void => {
    this.#cancel = null;
    if (this.#raft.committed >= this.#awaited) {
      this.plan();
      return;
    }
    this.#isLate = true;
    this.#wake();
  };
}
