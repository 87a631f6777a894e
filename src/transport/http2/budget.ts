/**
 * Rate-limits frames that cost CPU time without advancing a request: pings, settings, resets, empty
 * frames and tiny window updates. Each such frame spends credit. Clients legitimately send some of
 * these frames in reaction to responses, so sending a response adds credit.
 */
import type { Clock } from "../../base/ports.js";
import { ConnectionError, ERROR } from "./protocol.js";

/** The maximum credit. It is large enough for a client to cancel all of its calls at once. */
const MAX_CREDIT = 20_000;
const MORE_EACH_MS = 1;
/** The credit that is added for each response or message. */
const MORE_EACH_WRITE = 4;
/**
 * Sending this many bytes to the client earns the client one credit. The client needs the credit
 * because it may acknowledge each DATA frame with two window updates: one for the stream and one
 * for the connection.
 */
const BYTES_FOR_ONE = 256;

export class Budget {
  readonly #clock: Clock;
  #left = MAX_CREDIT;
  #atMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs();
  }

  /** Throws a {@link ConnectionError} when the credit is used up. */
  spend(count: number): void {
    this.#left -= count;
    if (this.#left >= 0) return;
    const nowMs = this.#clock.monotonicMs();
    this.#left = Math.min(MAX_CREDIT, this.#left + (nowMs - this.#atMs) * MORE_EACH_MS);
    this.#atMs = nowMs;
    if (this.#left < 0)
      throw new ConnectionError(ERROR.enhanceYourCalm, "too many frames without a request");
  }

  wrote(): void {
    this.#left = Math.min(MAX_CREDIT, this.#left + MORE_EACH_WRITE);
  }

  /**
   * Adds credit as data is sent. Credit is capped at `MAX_CREDIT`, so crediting a large response
   * all at once would lose the part above the cap.
   */
  sent(bytes: number): void {
    this.#left = Math.min(MAX_CREDIT, this.#left + bytes / BYTES_FOR_ONE);
  }
}
