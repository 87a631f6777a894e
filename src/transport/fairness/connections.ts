/**
 * Divides a limited number of things, such as connections, among clients. The last tenth is
 * reserved for clients that have few: one that leaks them reaches its limit before others do.
 *
 * A client is an IP address. Behind a proxy all clients count as one, and get nine tenths together.
 */
const RESERVED = 0.1;

export class ClientShares {
  readonly #max: number;
  readonly #taken = new Map<string, number>();
  #total = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** False if none is left, or none for a client that has so many; nothing is taken then. */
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
