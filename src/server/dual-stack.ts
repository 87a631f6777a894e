/**
 * Gives 0.0.0.0 the meaning that it has in etcd: all addresses of this machine, including its IPv6
 * addresses. Node accepts both IP versions only on `::`, which fails on a machine without IPv6.
 */
import { createServer } from "node:net";
import type { ListenAddress } from "./addresses.js";

function canListenOnIpv6(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy());
    server.on("error", () => resolve(false));
    server.listen({ host: "::", port }, () => server.close(() => resolve(true)));
  });
}

/**
 * Returns `wanted` with 0.0.0.0 replaced by `::` wherever this machine can listen there. `all` lists
 * every listener of the node. An address stays unchanged if another listener has the same port,
 * such as `[::1]:2379`, because `::` would take the port from that listener.
 */
export async function withDualStack<Address extends ListenAddress>(
  wanted: readonly Address[],
  all: readonly ListenAddress[],
): Promise<Address[]> {
  const widen = async (address: Address): Promise<Address> => {
    const { host, port } = address;
    const isShared = port !== 0 && all.filter(other => other.port === port).length > 1;
    const isDual = host === "0.0.0.0" && !isShared && (await canListenOnIpv6(port));
    return isDual ? { ...address, host: "::" } : address;
  };
  return Promise.all(wanted.map(widen));
}
