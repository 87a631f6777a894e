/**
 * Paces the read rounds and forwarded batches that overlap an unanswered one. Between nearby nodes,
 * the answer usually arrives within the interval, so reads still share few messages. Between
 * distant nodes, a read waits for at most the interval, and not for an earlier read's round trip.
 *
 * A limit on the number alone would not do. Under load, all permitted rounds would leave within
 * a few iterations, and later reads would again wait for most of a round trip.
 */
import type { Cancel, Clock } from "../base/ports.js";
import type { Raft } from "../raft/index.js";

const INTERVAL_MS = 3;

type OverlapPort = Pick<Raft, "mayOverlapReads" | "overlapReads">;

export class ReadOverlap {
  readonly #clock: Clock;
  readonly #raft: OverlapPort;
  readonly #wake: () => void;
  #nextMs = 0;
  #cancel: Cancel | null = null;

  /** `wake` asks the loop for a pass. */
  constructor(clock: Clock, raft: OverlapPort, wake: () => void) {
    this.#clock = clock;
    this.#raft = raft;
    this.#wake = wake;
  }

  /** Call this in each pass, after raft has received the new reads and before `raft.take`. */
  pace(): void {
    if (!this.#raft.mayOverlapReads) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + INTERVAL_MS;
      this.#raft.overlapReads();
    } else {
      this.#cancel ??= this.#clock.after(Math.ceil(this.#nextMs - nowMs), this.#elapsed);
    }
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  readonly #elapsed = (): void => {
    this.#cancel = null;
    this.#wake();
  };
}
