/**
 * Divides a limited resource, such as connections, among clients. The last tenth of the resource is
 * reserved for clients that use little of it, so a client that leaks connections is rejected before
 * other clients are.
 *
 * A client is identified by its IP address. All clients behind a proxy therefore count as one
 * client, and share nine tenths of the resource.
 */
const RESERVED = 0.1;

export class ClientShares {
  readonly #max: number;
  readonly #taken = new Map<string, number>();
  #total = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /**
   * Takes one unit. Returns false if no unit is left, or if only reserved units are left and the
   * client already uses too many units to get a reserved one.
   */
  take(client: string): boolean {
    const own = this.#taken.get(client) ?? 0;
    const isScarce = this.#total >= this.#max * (1 - RESERVED);
    if (this.#total >= this.#max || (isScarce && own >= this.#max * RESERVED)) return false;
    this.#taken.set(client, own + 1);
    this.#total += 1;
    return true;
  }

  giveBack(client: string): void {
    const own = this.#taken.get(client) ?? 0;
    if (own > 1) this.#taken.set(client, own - 1);
    else this.#taken.delete(client);
    this.#total -= 1;
  }

  takenBy(client: string): number {
    return this.#taken.get(client) ?? 0;
  }
}
