/**
 * Several threads can accept connections of one port if each has a listening socket of its own, to
 * which the kernel distributes them (SO_REUSEPORT). Node offers that from 22.12 on, and not on
 * macOS. A descriptor cannot be shared instead: each thread would close it, and the second close
 * could hit a file that was opened meanwhile.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type ListenOptions, type Server } from "node:net";

/** Node's types do not have `reusePort` yet. */
export const shared = (options: ListenOptions): ListenOptions =>
  Object.assign({ reusePort: true }, options);

async function listening(options: ListenOptions): Promise<Server> {
  const server = createServer().listen(options);
  await once(server, "listening");
  return server;
}

const portOf = (server: Server): number => (server.address() as AddressInfo).port;

export async function canSharePort(): Promise<boolean> {
  const options = shared({ host: "127.0.0.1", port: 0 });
  const first = await listening(options).catch(() => null);
  if (first === null) return false;
  const second = await listening({ ...options, port: portOf(first) }).catch(() => null);
  first.close();
  second?.close();
  return second !== null;
}

/**
 * The port of `options`, or a free one for port 0. Rejects with Node's error if another process has
 * it: a shared port would hide that, if the other one shares it as well.
 */
export async function ownPort(options: ListenOptions): Promise<number> {
  const server = await listening(options);
  const port = portOf(server);
  await new Promise(resolve => server.close(resolve));
  return port;
}
