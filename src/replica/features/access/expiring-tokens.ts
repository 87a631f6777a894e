/** Remembers the API tokens that clients have used on this node shortly before their expiry. */
import type { ApiToken } from "../../../state/index.js";

const DAY_MS = 86_400_000;
export const MAX_EXPIRING_TOKENS = 100;
/**
 * Nobody can act on a warning about a shorter token, and it would delay the report of the expiry.
 */
const MIN_TTL_MS = 60_000;

/** Returns how long before its expiry a token needs attention. */
export const warningPeriodMs = ({ ttlMs }: ApiToken): number => Math.min(14 * DAY_MS, ttlMs / 4);

export class ExpiringTokens {
  readonly #ids = new Set<number>();

  /** The IDs can include tokens that no longer exist. */
  get ids(): number[] {
    return [...this.#ids];
  }

  /** `nowMs` is the cluster time. */
  used(token: ApiToken, nowMs: number): void {
    // A session is renewed by its use.
    if (token.passwordId !== 0 || token.ttlMs < MIN_TTL_MS) return;
    if (token.endsMs - nowMs > warningPeriodMs(token)) return;
    if (this.#ids.add(token.id).size <= MAX_EXPIRING_TOKENS) return;
    const [oldest = 0] = this.#ids;
    this.#ids.delete(oldest);
  }
}
