/**
 * Estimates whether the other members could take over this node's clients before their leases run
 * out, if this node failed. See "Capacity for a failover" in docs/reference/limits.md.
 */

/**
 * The part of a TTL that a member may spend on reconnects. A client has at least 45% of its TTL
 * left when its node fails, and the member also has an election and its own clients to serve.
 * Real fleets have lost locks from about this share (see "Fleet" in bench/README.md).
 */
const USABLE_TTL = 0.3;
/**
 * In the simulation, a longer TTL adds little capacity. Most clients dial a second node during such
 * a long wait, and the most urgent leases no longer go first.
 */
export const LONGEST_USEFUL_TTL_MS = 40_000;
/** Weights are integers, so that adding and removing them leaves no rounding error. */
const SCALE = 1e9;

const weightOf = (ttlMs: number | null): number =>
  ttlMs === null ? 0 : Math.ceil(SCALE / Math.min(ttlMs, LONGEST_USEFUL_TTL_MS));

export class FleetLoad {
  readonly #reconnectMs: number;
  #clients = 0;
  #weight = 0;

  constructor(reconnectMs: number) {
    this.#reconnectMs = reconnectMs;
  }

  /** The number of connections that renew leases. */
  get clients(): number {
    return this.#clients;
  }

  /** Records the shortest TTL that a connection renews. Null stands for no lease. */
  replace(oldTtlMs: number | null, ttlMs: number | null): void {
    this.#clients += Number(ttlMs !== null) - Number(oldTtlMs !== null);
    this.#weight += weightOf(ttlMs) - weightOf(oldTtlMs);
  }

  /** Returns the used part of the capacity, which is 0 for a single node: it has no failover. */
  usedCapacity(all: readonly { readonly standby?: true }[]): number {
    // A standby accepts no clients.
    const members = all.filter(({ standby }) => standby !== true).length;
    if (members < 2) return 0;
    return ((this.#weight / SCALE) * this.#reconnectMs) / (members - 1) / USABLE_TTL;
  }
}
