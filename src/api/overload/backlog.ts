/**
 * Limits the unsent data of a WebSocket or an event stream. Above the limit, the connection is
 * "held": its owner stops encoding messages and pauses the streams until the backlog has fallen to
 * half of the limit.
 *
 * A slow client is only delayed. A client is disconnected only if it reads nothing for a minute
 * while its connection is held. The size of the backlog alone does not show that a client is slow,
 * because a single message may exceed the limit.
 *
 * The unsent data is charged to the connection's account. While the node is short of memory, a
 * connection is held much earlier, so that it slows down instead of being evicted.
 */

import type { Cancel, Clock } from "../../base/ports.js";
import type { Slices } from "../../transport/fairness/slices.js";
import { type Account, Charge, PIECE_BYTES } from "../../transport/memory/account.js";
import type { ApiLimits } from "../limits.js";

/** A connection that is over its limit and makes no progress for this long is closed. */
export const STALLED_AFTER_MS = 60_000;

/** While the node is short of memory, a connection is held above this much unsent data. */
const CROWDED_LIMIT_BYTES = 16 * 1024;

export interface BacklogOwner {
  readonly account: Account;
  /** Returns the bytes that were written to the socket but are still buffered in this process. */
  bufferedBytes(): number;
  /** Stops sending, as far as possible. */
  hold(): void;
  /** Resumes sending until the next `hold`. */
  resume(): void;
  /** Closes the connection. */
  cut(): void;
}

interface BacklogContext {
  readonly clock: Clock;
  readonly limits: ApiLimits;
  readonly slices?: Slices;
}

export class Backlog {
  readonly #slices: Slices | undefined;
  readonly #clock: Clock;
  readonly #limitBytes: number;
  readonly #owner: BacklogOwner;
  readonly #charge: Charge;
  /** The number of buffered writes. */
  #writes = 0;
  /** The connection resumes when its unsent data has fallen to this amount. */
  #resumeBytes = 0;
  #held = false;
  #isResuming = false;
  #ended = false;
  #movedAtMs = 0;
  #cancelTimer: Cancel = () => {};

  constructor({ clock, limits, slices }: BacklogContext, owner: BacklogOwner) {
    this.#slices = slices;
    this.#clock = clock;
    this.#limitBytes = limits.maxWatchBacklogBytes;
    this.#owner = owner;
    this.#charge = new Charge(owner.account, "responseBytes");
  }

  get held(): boolean {
    return this.#held;
  }

  /** Call this after writing data to the socket, or with 0 if an earlier write has grown. */
  sent(writes = 1): void {
    const bytes = this.#count(writes);
    if (this.#held || this.#ended || bytes === 0) return;
    const isCrowded = bytes > CROWDED_LIMIT_BYTES && this.#owner.account.isCrowded();
    if (bytes <= this.#limitBytes && !isCrowded) return;
    this.#resumeBytes = Math.min(bytes, this.#limitBytes) / 2;
    this.#held = true;
    this.#movedAtMs = this.#clock.monotonicMs();
    this.#checkAfter(STALLED_AFTER_MS);
    this.#owner.hold();
  }

  /** Call this when buffered data has been sent. */
  drained(): void {
    const bytes = this.#count(-1);
    if (!this.#held || this.#ended) return;
    this.#movedAtMs = this.#clock.monotonicMs();
    if (bytes > this.#resumeBytes || this.#isResuming) return;
    // Resuming encodes the output that has waited, so the connection stays held until its turn.
    this.#isResuming = true;
    this.#cancelTimer();
    if (this.#slices === undefined) this.#resume();
    else this.#slices.run(() => this.#resume());
  }

  #resume(): void {
    this.#isResuming = false;
    if (this.#ended) return;
    this.#held = false;
    this.#owner.resume();
  }

  /** Call this when the connection has closed. The owner gets no further callbacks. */
  end(): void {
    this.#ended = true;
    this.#cancelTimer();
  }

  /** Updates the charge, and returns the number of buffered bytes. */
  #count(writes: number): number {
    const bytes = this.#owner.bufferedBytes();
    this.#writes = bytes === 0 ? 0 : Math.max(1, this.#writes + writes);
    this.#charge.set(bytes + this.#writes * PIECE_BYTES);
    return bytes;
  }

  #checkAfter(afterMs: number): void {
    this.#cancelTimer = this.#clock.after(afterMs, () => {
      const leftMs = this.#movedAtMs + STALLED_AFTER_MS - this.#clock.monotonicMs();
      if (leftMs > 0) this.#checkAfter(leftMs);
      else this.#owner.cut();
    });
  }
}
