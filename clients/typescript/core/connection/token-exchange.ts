/**
 * Handles token rotation while the client is running. The new token may become available a few
 * seconds after the old token expires, for example if another program writes the token file. Until
 * the new token is available, the client reconnects periodically and fetches the token again for
 * each connection.
 */

import type { Platform } from "../platform.js";
import type { Link } from "./link.js";

/** Calls fail after this long without an accepted token. */
const GIVE_UP_AFTER_MS = 60_000;
/** A shorter series of rejections is an ordinary rotation. */
const WARN_AFTER_MS = 5000;

export class TokenExchange {
  readonly #platform: Platform;
  readonly #link: Link;
  #wasAccepted = false;
  #hasWarned = false;
  /** When the current series of rejections began, or Infinity if the last token was accepted. */
  #sinceMs = Number.POSITIVE_INFINITY;

  constructor(platform: Platform, link: Link) {
    this.#platform = platform;
    this.#link = link;
  }

  accepted(): void {
    this.#wasAccepted = true;
    this.#hasWarned = false;
    this.#sinceMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Called when a node rejects the token. Returns true if a new token may still arrive, in which
   * case the rejected request is retried. A stream has no timeout, so it keeps waiting.
   */
  mayGetNewToken(reason: string, isStream: boolean): boolean {
    // If no token was ever accepted, the token is simply wrong, so fail immediately.
    if (!this.#wasAccepted || !this.#link.hasNewTokens) return false;
    const nowMs = this.#platform.monotonicMs();
    this.#sinceMs = Math.min(this.#sinceMs, nowMs);
    const forMs = nowMs - this.#sinceMs;
    if (forMs >= WARN_AFTER_MS && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#platform.warn?.(`the cluster rejects the token (${reason}); waiting for a new token`);
    }
    return isStream || forMs < GIVE_UP_AFTER_MS;
  }
}
