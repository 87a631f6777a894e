/**
 * A client that holds a lock with the default TTL. It sends keep-alives more often than a real
 * holder, so that the verdict does not depend on when a keep-alive happens to be due.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "holdfast-client";

const TTL_MS = 15_000;
const EVERY_MS = 1_000;
const RETRY_MS = 100;
/**
 * A client renews after a third of the TTL, and gives up one margin before 99 % of the TTL (see
 * docs/internals/client-rules.md). A stall may have begun `EVERY_MS` before a keep-alive meets it.
 */
export const PATIENCE_MS = TTL_MS * (0.99 - 1 / 5 - 1 / 3) - EVERY_MS;
/** No state or case uses this lease. It survives restarts and copies of the data directory. */
const LEASE = "7777";

export class Holder {
  readonly #client: ReturnType<typeof connect>;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #longestMs = 0;

  constructor(url: string, token: string) {
    this.#client = connect(url, { token });
  }

  /** Acquires the lock on a new node, and otherwise continues to hold it. */
  async start(isNewNode: boolean): Promise<void> {
    if (isNewNode) {
      await this.#client.call("lease.grant", { lease: LEASE, ttlMs: TTL_MS });
      await this.#client.call("lock.acquire", { name: "bystander", lease: LEASE });
    }
    this.#timer = setInterval(() => void this.renew(), EVERY_MS);
    await this.renew();
  }

  /** Retries a keep-alive until it succeeds, or until a real holder would have given up. */
  async renew(): Promise<void> {
    const beganMs = performance.now();
    while (!this.#isStopped && performance.now() - beganMs < PATIENCE_MS) {
      try {
        await this.#client.call("lease.keepalive", { lease: LEASE });
        break;
      } catch {
        await pause(RETRY_MS);
      }
    }
    this.#longestMs = Math.max(this.#longestMs, performance.now() - beganMs);
  }

  /** Returns the longest wait of the renewals that have finished since the previous call. */
  takeLongestMs(): number {
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearInterval(this.#timer);
    await this.#client.close();
  }
}
