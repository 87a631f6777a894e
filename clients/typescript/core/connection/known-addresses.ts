/**
 * Returns how long to wait for a lookup even if a lease is in danger. A working resolver should
 * win, because its result is current, but the lease must have time for several attempts.
 */
export const lookupPatienceMs = (leaseLeftMs: number): number =>
  Math.min(Math.max(leaseLeftMs / 10, 100), 1_000);

/**
 * Decides whether an attempt may use the addresses of an earlier lookup. Such an address may since
 * have passed to another server, so it can only lead back to the cluster of the last connection.
 */
export class KnownAddresses {
  #clusterId: string | null = null;
  readonly #suspects = new Set<string>();

  connected(clusterId: string): void {
    this.#clusterId = clusterId;
    this.#suspects.clear();
  }

  usable(addresses: readonly string[]): readonly string[] {
    return this.#clusterId === null ? [] : addresses.filter(one => !this.#suspects.has(one));
  }

  isLastCluster(clusterId: string): boolean {
    return clusterId === this.#clusterId;
  }

  /** Until the client has connected, it dials these addresses only if a new lookup returns them. */
  suspect(addresses: readonly string[]): void {
    for (const one of addresses) this.#suspects.add(one);
  }
}
