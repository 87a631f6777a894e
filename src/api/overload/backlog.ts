/**
 * Limits the unsent data of a WebSocket or an event stream. Above the limit, the connection is
 * "held": its owner stops encoding messages and pauses the streams until the backlog has fallen to
 * half of the limit.
 *
 * A slow client is only delayed. A client is disconnected only if it reads nothing for a minute
 * while its connection is held. The size of the backlog alone does not show that a client is slow,
 * because a single message may exceed the limit.
 */
import type { Cancel, Clock } from "../../base/ports.js";
import type { ApiLimits } from "../limits.js";

/** A connection that is over its limit and makes no progress for this long is closed. */
export const STALLED_AFTER_MS = 60_000;

export interface BacklogOwner {
  /** Returns the bytes that were written to the socket but are still buffered in this process. */
  bufferedBytes(): number;
  /** Stops sending, as far as possible. */
  hold(): void;
  /** Resumes sending until the next `hold`. */
  resume(): void;
  /** Closes the connection. */
  cut(): void;
}

export class Backlog {
  readonly #clock: Clock;
  readonly #limitBytes: number;
  readonly #owner: BacklogOwner;
  #held = false;
  #ended = false;
  #movedAtMs = 0;
  #cancelTimer: Cancel = () => {};

  constructor(clock: Clock, limits: ApiLimits, owner: BacklogOwner) {
    this.#clock = clock;
    this.#limitBytes = limits.maxWatchBacklogBytes;
    this.#owner = owner;
  }

  get held(): boolean {
    return this.#held;
  }

  /** Call this after writing data to the socket. */
  sent(): void {
    if (this.#held || this.#ended) return;
    if (this.#owner.bufferedBytes() <= this.#limitBytes) return;
    this.#held = true;
    this.#movedAtMs = this.#clock.monotonicMs();
    this.#checkAfter(STALLED_AFTER_MS);
    this.#owner.hold();
  }

  /** Call this when buffered data has been sent. */
  drained(): void {
    if (!this.#held || this.#ended) return;
    this.#movedAtMs = this.#clock.monotonicMs();
    if (this.#owner.bufferedBytes() > this.#limitBytes / 2) return;
    this.#held = false;
    this.#cancelTimer();
    this.#owner.resume();
  }

  /** Call this when the connection has closed. The owner gets no further callbacks. */
  end(): void {
    this.#ended = true;
    this.#cancelTimer();
  }

  #checkAfter(afterMs: number): void {
    this.#cancelTimer = this.#clock.after(afterMs, () => {
      const leftMs = this.#movedAtMs + STALLED_AFTER_MS - this.#clock.monotonicMs();
      if (leftMs > 0) this.#checkAfter(leftMs);
      else this.#owner.cut();
    });
  }
}
