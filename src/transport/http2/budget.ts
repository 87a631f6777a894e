/**
 * Limits frames that take time and bring no request further: pings, settings, resets, empty frames,
 * tiny windows. Clients send some for what they receive, so responses allow for more.
 */
import type { Clock } from "../../base/ports.js";
import { ConnectionError, ERROR } from "./protocol.js";

/** A client may cancel all its calls at once. */
const MAX_CREDIT = 20_000;
const MORE_EACH_MS = 1;
/** For each response or message. */
const MORE_EACH_WRITE = 4;
/** A client may acknowledge each DATA frame twice: for its stream and for the connection. */
const BYTES_FOR_ONE = 256;

export class Budget {
  readonly #clock: Clock;
  #left = MAX_CREDIT;
  #atMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs();
  }

  /** Throws when it is used up. */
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

  /** Credit for data is given when it leaves, since a large response is worth more than the cap. */
  sent(bytes: number): void {
    this.#left = Math.min(MAX_CREDIT, this.#left + bytes / BYTES_FOR_ONE);
  }
}
