/** Resolves the host name in a URL to listen on, and finds addresses that others can dial. */
import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import type { Endpoint } from "./configuration.js";

type Interfaces = ReturnType<typeof networkInterfaces>;

/** Whether the host stands for all addresses of this machine. Such an address cannot be dialled. */
export const isWildcard = (host: string): boolean => host === "0.0.0.0" || host === "::";

/** `host` or, for a wildcard, the first address of this machine that others may reach. */
export function dialable(host: string, interfaces: Interfaces = networkInterfaces()): string {
  if (!isWildcard(host)) return host;
  const all = Object.values(interfaces).flatMap(one => one ?? []);
  const outer = all.filter(({ internal, address }) => !internal && !address.startsWith("fe80:"));
  const first = outer.find(({ family }) => family === "IPv4") ?? outer[0];
  return first?.address ?? "127.0.0.1";
}

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/**
 * The addresses to listen on, grouped by endpoint. `localhost` is 127.0.0.1 and, on most machines,
 * ::1. Each gets a separate listener here, so that the connection limit covers both.
 */
export async function listenAddresses(
  endpoints: readonly Endpoint[],
  addressesOf: (host: string) => Promise<readonly string[]> = present,
): Promise<readonly (readonly ListenAddress[])[]> {
  const listen = async ({ host, port }: Endpoint): Promise<readonly ListenAddress[]> => {
    const found = host === "localhost" ? await addressesOf(host) : [host];
    // Port 0 would be a different port for each address.
    const hosts = port === 0 ? found.slice(0, 1) : found;
    return hosts.map(one => ({ host: one, port }));
  };
  return Promise.all(endpoints.map(listen));
}

/** Returns those addresses of `host` that exist on this machine, where IPv6 may be disabled. */
async function present(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  const own = Object.values(networkInterfaces()).flatMap(one => one ?? []);
  const hosts = found
    .map(({ address }) => address)
    .filter(address => own.some(one => one.address === address));
  return hosts.length > 0 ? [...new Set(hosts)] : ["127.0.0.1"];
}
