/**
 * Guards against a member that has lost its disk and is restarted with flags that list only itself.
 * Such a member would form a separate cluster and grant locks that are already held.
 *
 * The other members still try to connect to that member's address at least once a second. Before
 * its first start on an empty directory, a node therefore listens briefly on its peer port. If a
 * member of an existing cluster connects, the node fails to start.
 */
import { DecodeError } from "../base/codec.js";
import type { Address, Connection, Listener, Network } from "../base/network.js";
import { PEER_LIMITS, type PeerIdentity } from "../peer/contract.js";
import { FRAME, FrameReader } from "../peer/frame.js";
import { decodeHello } from "../peer/hello.js";
import { type Configuration, ConfigurationError, isLoopback } from "./configuration.js";
import { nodeBytes, nodeChecksum } from "./ports/index.js";

/**
 * How long to listen. This must cover one full retry cycle of a member, which waits up to a second
 * for a connection and another second before the next attempt.
 */
const LISTEN_MS = 2_500;

/**
 * Resolves with the identity of the first member that connects, or with null if no member connects
 * in time.
 */
export function expectedBy(
  network: Network,
  addresses: readonly Address[],
  withinMs: number,
): Promise<PeerIdentity | null> {
  return new Promise(resolve => {
    const listeners: Listener[] = [];
    const connections = new Set<Connection>();
    let isOver = false;
    const end = (peer: PeerIdentity | null): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      for (const connection of connections) connection.destroy();
      let left = listeners.length;
      if (left === 0) resolve(peer);
      for (const listener of listeners)
        listener.close(() => {
          left -= 1;
          if (left === 0) resolve(peer);
        });
    };
    const timer = setTimeout(() => end(null), withinMs);
    const accepted = (connection: Connection): void => {
      if (isOver || connections.size >= PEER_LIMITS.maxUnknownConnections) {
        connection.destroy();
        return;
      }
      connections.add(connection);
      readHello(connection, end, () => connections.delete(connection));
    };
    for (const address of addresses)
      network.listen(address, accepted, (_error, listener) => {
        // Ignore a port that is in use. The replicated log later fails to listen on this port too,
        // with an error that names the process using the port.
        if (listener === null) return;
        if (isOver) listener.close(() => {});
        else listeners.push(listener);
      });
  });
}

/**
 * Reads a member's hello and ignores any other traffic. The member gets no response and retries.
 */
function readHello(
  connection: Connection,
  found: (peer: PeerIdentity) => void,
  closed: () => void,
): void {
  const reader = new FrameReader(nodeBytes, nodeChecksum, PEER_LIMITS.maxHelloBytes);
  connection.start({
    received(chunk) {
      try {
        reader.feed(chunk);
        const frame = reader.next();
        if (frame === null) return;
        const hello = frame[0] === FRAME.hello ? decodeHello(nodeBytes, frame.subarray(1)) : null;
        if (hello?.understood === true) found(hello.identity);
        else connection.destroy();
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        connection.destroy();
      }
    },
    drained() {},
    closed,
  });
}

/**
 * Rejects with ConfigurationError if a cluster expects a member at this address. `holdsMember` is
 * true if the data directory already belongs to a member.
 */
export async function refuseIfExpected(
  configuration: Configuration,
  network: Network,
  holdsMember: boolean,
): Promise<void> {
  const { name, dataDirectory, initialCluster, initialClusterState, listenPeer } = configuration;
  // Check only fixed addresses that other machines can reach. A remote member cannot be dialling a
  // loopback address or a port that is chosen at startup.
  const open = listenPeer.filter(({ host, port }) => !isLoopback(host) && port !== 0);
  const isAlone = initialCluster.length === 1 && initialClusterState === "new";
  if (holdsMember || !isAlone || open.length === 0) return;
  const peer = await expectedBy(network, open, LISTEN_MS);
  if (peer === null) return;
  throw new ConfigurationError(
    `--initial-cluster: lists only ${name}, and ${dataDirectory} is empty, but ${peer.name} ` +
      `of cluster ${peer.clusterId} expects a member at this address. If that member has lost ` +
      "its disk, mount the disk, or remove the member and add it again (holdfast member " +
      "remove, holdfast member add). To start a separate cluster, choose another port in " +
      "--listen-peer-urls",
  );
}
