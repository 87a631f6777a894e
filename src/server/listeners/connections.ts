/** Accepts, counts and limits the client connections of all listeners. */
import type { DropArgument, Socket } from "node:net";
import type { FastifyInstance } from "fastify";
import type { ApiContext } from "../../api/context.js";
import { SOCKET_OPTIONS } from "../../api/http/server.js";
import { type AcceptorMethod, Acceptors, COPIES } from "../../transport/acceptors.js";
import { ClientShares } from "../../transport/fairness/connections.js";
import { remoteAddressOf } from "../../transport/remote-address.js";

/**
 * The minimum interval between warnings about rejected connections, because thousands of
 * connections may be rejected.
 */
const WARN_EVERY_MS = 60_000;
/** Node's default length of the queue of unaccepted connections. */
const DEFAULT_BACKLOG = 511;
/** From this number of open connections, a node prepares for a fleet that reconnects at once. */
const FLEET_CONNECTIONS = 500;

/**
 * All clients may connect at once. If the queue of unaccepted connections overflows, a client
 * retries only after a second or more. The kernel lowers the value to `net.core.somaxconn`.
 */
export const backlogFor = (maxConnections: number): number =>
  Math.max(DEFAULT_BACKLOG, maxConnections);

/** `copies` is null if the listeners' descriptors are never copied. */
export function clientConnections(
  apps: readonly FastifyInstance[],
  method: AcceptorMethod | undefined,
  maxConnections: number,
  context: ApiContext,
): { readonly open: ReadonlySet<Socket>; readonly copies: Acceptors | null } {
  const shares = new ClientShares(maxConnections);
  const open = openSockets(apps, shares, context);
  if (method === undefined) return { open, copies: null };
  const copies = new Acceptors({
    method,
    sockets: { ...SOCKET_OPTIONS, allowHalfOpen: true },
    backlog: backlogFor(context.limits.maxConnections),
    onError: err => context.logger.warn({ err }, "connections may be accepted slowly under load"),
  });
  for (const { server } of apps)
    server.on("connection", function prepare() {
      if (open.size < FLEET_CONNECTIONS) return;
      server.off("connection", prepare);
      // The copies count as connections, because the limit protects the node's descriptors.
      if (Array.from({ length: COPIES }).every(() => shares.take("listeners"))) copies.add(server);
    });
  return { open, copies };
}

/**
 * Tracks all open sockets. Node's own count is not enough, because it omits sockets that were
 * upgraded to another protocol.
 */
function openSockets(
  apps: readonly FastifyInstance[],
  shares: ClientShares,
  { clock, logger, limits }: ApiContext,
): ReadonlySet<Socket> {
  const open = new Set<Socket>();
  let warnedMs = Number.NEGATIVE_INFINITY;
  const warn = (client: string): void => {
    if (clock.monotonicMs() - warnedMs < WARN_EVERY_MS) return;
    warnedMs = clock.monotonicMs();
    const connections = shares.takenBy(client);
    logger.warn(
      { client, connections, open: open.size },
      `connection limit: rejected ${client}, which holds ${connections} of ${open.size} open connections; see --max-connections`,
    );
  };
  const refuse = (socket: Socket, client: string): void => {
    socket.destroy();
    warn(client);
  };
  for (const { server } of apps) {
    // One listener can fill up long before the node does, so each listener has its own reserve.
    const ofListener = new ClientShares(limits.maxConnections);
    // Node itself closes the connections that exceed `server.maxConnections`.
    server.on("drop", (peer?: DropArgument) => warn(remoteAddressOf(peer ?? {})));
    server.on("connection", (socket: Socket) => {
      const client = remoteAddressOf(socket);
      if (!ofListener.take(client)) return refuse(socket, client);
      if (!shares.take(client)) {
        ofListener.giveBack(client);
        return refuse(socket, client);
      }
      open.add(socket);
      socket.once("close", () => {
        open.delete(socket);
        shares.giveBack(client);
        ofListener.giveBack(client);
      });
    });
  }
  return open;
}
