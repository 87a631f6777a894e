/** Chooses among the addresses of an endpoint's name, so that each is dialled like an endpoint. */
import type { Platform } from "../platform.js";

const isIpv6 = (address: string): boolean => address.includes(":");

export class Addresses {
  readonly #platform: Platform;
  /** For each endpoint that has been resolved, its addresses, least recently dialled first. */
  readonly #ofEndpoint = new Map<number, readonly string[]>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  countOf(at: number): number {
    return this.#ofEndpoint.get(at)?.length ?? 1;
  }

  /** Returns the address to dial. `resolved` is not empty, and `busy` have pending attempts. */
  choose(at: number, resolved: readonly string[], busy: readonly unknown[]): string {
    const known = (this.#ofEndpoint.get(at) ?? []).filter(one => resolved.includes(one));
    const all = [
      ...new Set([...this.#spread(resolved.filter(one => !known.includes(one))), ...known]),
    ];
    const chosen = all.find(one => !busy.includes(one)) ?? all[0] ?? "";
    this.#ofEndpoint.set(at, [...all.filter(one => one !== chosen), chosen]);
    return chosen;
  }

  /** Shuffles the addresses, so that a fleet spreads out, but keeps the resolver's family first. */
  #spread(addresses: readonly string[]): string[] {
    const shuffled: string[] = [];
    for (const one of addresses) shuffled.splice(this.#platform.below(shuffled.length + 1), 0, one);
    const rank = (one: string): number => Number(isIpv6(one) !== isIpv6(addresses[0] ?? ""));
    return shuffled.sort((a, b) => rank(a) - rank(b));
  }
}
