/**
 * The addresses of one endpoint's name. Node skips an address that accepts no connection, but a
 * frozen or cut-off node does accept connections, so each request omits the addresses used before.
 */
import type { LookupAddress } from "node:dns";
import dns from "node:dns/promises";
import { isIP, type LookupFunction } from "node:net";

export class Addresses {
  /** The address that the latest request connected to, if the endpoint is a name. */
  current: string | undefined;
  #unused: LookupAddress[] = [];

  readonly lookup: LookupFunction = (host, options, done) => {
    const offer = (found: LookupAddress[]): void => {
      this.#unused = found;
      if (options.all === true) done(null, [...found]);
      else done(null, found[0]?.address ?? "", found[0]?.family);
    };
    const resolved =
      this.#unused.length > 0
        ? Promise.resolve(this.#unused)
        : dns.lookup(host, { ...options, all: true });
    resolved.then(offer, error => done(error, []));
  };

  /** Returns addresses that contain only the address of the latest request. */
  again(): Addresses {
    const same = new Addresses();
    const { current: address } = this;
    if (address !== undefined) same.#unused = [{ address, family: isIP(address) }];
    return same;
  }

  connected(address: string | undefined): void {
    const at = this.#unused.findIndex(one => one.address === address);
    if (at >= 0) this.current = this.#unused.splice(at, 1)[0]?.address;
  }

  /** Finishes a failed request. Returns true if another request could reach a different address. */
  next(): boolean {
    const hasConnected = this.current !== undefined;
    this.current = undefined;
    return hasConnected && this.#unused.length > 0;
  }
}
