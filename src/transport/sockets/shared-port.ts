/**
 * Several threads can accept connections on one port if each thread has its own listening socket
 * (SO_REUSEPORT). Node has supported this option since 22.12, except in 23.0 and on macOS.
 *
 * Sharing one file descriptor would not work. Each thread would close the descriptor, and the
 * second close could hit an unrelated file that had reused the descriptor's number.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type ListenOptions, type Server } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

/** Node's types do not have `reusePort` yet. */
export const shared = <Options extends ListenOptions>(options: Options): Options =>
  Object.assign({ reusePort: true }, options);

export function supportsReusePort(nodeVersion: string): boolean {
  const [major = 0, minor = 0] = nodeVersion.split(".").map(Number);
  return major === 22 ? minor >= 12 : major > 23 || (major === 23 && minor >= 1);
}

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

async function freePort(options: ListenOptions): Promise<number> {
  const server = await listening(options);
  const port = portOf(server);
  await new Promise(resolve => server.close(resolve));
  return port;
}

const GUARD_RETRY_MS = 20;
/** Any local user can take a guard's name, which must not keep a node from starting. */
const GUARD_TRIES = 250;

/**
 * Excludes other Holdfast processes of this network namespace, through an abstract Unix socket that
 * the kernel frees if the process exits. Returns null on systems that have no such sockets.
 */
async function guardOf(port: number): Promise<Server | null> {
  if (process.platform !== "linux") return null;
  for (let tries = 0; tries < GUARD_TRIES; tries++) {
    try {
      const guard = await listening({ path: `\0holdfast-port-${port}` });
      return guard.on("connection", socket => socket.destroy());
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") break;
      await pause(GUARD_RETRY_MS);
    }
  }
  return null;
}

/**
 * Calls `bind` with the port in `options`, or with a free port if that port is 0. Rejects with
 * Node's error if another process is using the port. This separate check is needed because
 * listening with SO_REUSEPORT would succeed, and hide the conflict, if the other process also uses
 * SO_REUSEPORT. Two nodes that start at once must not both pass the check before either has bound
 * the port, because their clients would then be split between two clusters.
 */
export async function withOwnPort<Result>(
  options: ListenOptions,
  bind: (port: number) => Promise<Result>,
): Promise<Result> {
  const port = options.port || (await freePort(options));
  const guard = await guardOf(port);
  try {
    return await bind(await freePort({ ...options, port }));
  } finally {
    guard?.close();
  }
}
