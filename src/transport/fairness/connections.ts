/**
 * Divides a limited resource, such as connections, among clients. The last eleventh of the resource
 * is reserved for clients that use little of it, so a client that leaks connections is rejected
 * before other clients are.
 *
 * A client is identified by its IP address. All clients behind a proxy therefore count as one
 * client, and cannot use the reserve. They all fit if the limit is a tenth above their number.
 */
const RESERVED_ONE_IN = 11;
/** A client that uses less than this share may use the reserve. */
const LITTLE = 0.1;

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
    const isScarce = this.#total >= this.#max - Math.round(this.#max / RESERVED_ONE_IN);
    if (this.#total >= this.#max || (isScarce && own >= this.#max * LITTLE)) return false;
    this.#taken.set(client, own + 1);
    this.#total += 1;
    return true;
  }

  /** Takes `count` units permanently, or none if fewer are left. */
  setAside(count: number): boolean {
    if (this.#total + count > this.#max) return false;
    this.#total += count;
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
