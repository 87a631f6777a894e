/**
 * A pool of sessions, keyed by TTL and margin. Locks with the same duration share a lease, so that
 * acquiring and releasing cost one write each. A few idle sessions are kept for later locks.
 */
import type { Session } from "../core/index.js";
import type { HoldfastClient } from "./types.js";

/** The maximum number of idle sessions. Programs typically use only a few different durations. */
const MAX_IDLE = 4;

interface Shared {
  readonly key: string;
  readonly session: Session;
  users: number;
}

export interface Loan {
  readonly session: Session;
  /** Returns the session to the pool. Only the first call has an effect. */
  end(): void;
}

export class Sessions {
  readonly #client: HoldfastClient;
  /** The usable sessions. A lost session is replaced. */
  readonly #shared = new Map<string, Shared>();
  /** The idle sessions, starting with the session that has been idle the longest. */
  readonly #idle = new Set<Shared>();

  constructor(client: HoldfastClient) {
    this.#client = client;
  }

  /**
   * Borrows a session from the pool. Throws `INVALID_PARAMETER` if the TTL or margin is outside the
   * limits for a lease.
   */
  lend(ttlMs: number, marginMs: number): Loan {
    const shared = this.#find(`${ttlMs}/${marginMs}`, { ttlMs, marginMs });
    shared.users += 1;
    this.#idle.delete(shared);
    let isOver = false;
    const end = (): void => {
      if (!isOver) this.#ended(shared);
      isOver = true;
    };
    return { session: shared.session, end };
  }

  async close(): Promise<void> {
    const all = [...this.#shared.values()];
    this.#shared.clear();
    this.#idle.clear();
    await Promise.all(all.map(({ session }) => session.close()));
  }

  #find(key: string, times: { readonly ttlMs: number; readonly marginMs: number }): Shared {
    const known = this.#shared.get(key);
    if (known !== undefined && !known.session.signal.aborted) return known;
    if (known !== undefined && this.#idle.delete(known)) void known.session.close();
    const shared = { key, session: this.#client.session(times), users: 0 };
    this.#shared.set(key, shared);
    return shared;
  }

  #ended(shared: Shared): void {
    shared.users -= 1;
    if (shared.users > 0) return;
    if (this.#shared.get(shared.key) === shared) this.#idle.add(shared);
    else void shared.session.close();
    if (this.#idle.size <= MAX_IDLE) return;
    for (const oldest of this.#idle) {
      this.#idle.delete(oldest);
      this.#shared.delete(oldest.key);
      void oldest.session.close();
      return;
    }
  }
}
