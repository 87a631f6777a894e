/**
 * Rate-limits repeated log messages, so that a rejected peer that retries forever cannot fill the
 * log. Called by links.ts.
 */
import type { Clock } from "../base/ports.js";

const QUIET_MS = 60_000;
/** The number of messages to remember. Above this number, the oldest message is forgotten. */
const MAX_REMEMBERED = 256;

export class LogThrottle {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** The time at which each message was last logged, oldest first. */
  readonly #saidMs = new Map<string, number>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** True if the text was not logged within the last minute. */
  allows(text: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const saidMs = this.#saidMs.get(text);
    if (saidMs !== undefined && nowMs - saidMs < QUIET_MS) return false;
    this.#saidMs.delete(text);
    this.#saidMs.set(text, nowMs);
    const [oldest] = this.#saidMs.keys();
    if (this.#saidMs.size > MAX_REMEMBERED && oldest !== undefined) this.#saidMs.delete(oldest);
    return true;
  }
}
