/** The Network port over node:net. Used by the composition root and by tests on real sockets. */
import {
  createServer,
  connect as dial,
  isIP,
  type LookupFunction,
  type Server,
  type Socket,
} from "node:net";
import { checkServerIdentity, connect as dialTls, type PeerCertificate } from "node:tls";
import type {
  Address,
  Connection,
  Listener,
  Network,
  NetworkError,
  NetworkErrorCode,
} from "../../base/network.js";
import { NETWORK_ERROR_CODE } from "../../base/network.js";
import type { Cancel } from "../../base/ports.js";
import { SocketConnection } from "./connection.js";
import { type Addresses, HostNames } from "./names.js";
import { nameProblem, PeerHandshakes, type PeerTls, tlsProblem } from "./tls.js";

export type { PeerTls };

const CODES: Readonly<Record<string, NetworkErrorCode>> = {
  ECONNREFUSED: NETWORK_ERROR_CODE.refused,
  ETIMEDOUT: NETWORK_ERROR_CODE.timeout,
  EHOSTUNREACH: NETWORK_ERROR_CODE.unreachable,
  ENETUNREACH: NETWORK_ERROR_CODE.unreachable,
  ENOTFOUND: NETWORK_ERROR_CODE.unreachable,
  EAI_AGAIN: NETWORK_ERROR_CODE.unreachable,
  EADDRINUSE: NETWORK_ERROR_CODE.inUse,
  EADDRNOTAVAIL: NETWORK_ERROR_CODE.unreachable,
  EACCES: NETWORK_ERROR_CODE.denied,
  EPERM: NETWORK_ERROR_CODE.denied,
};

function networkError(address: Address, error: NodeJS.ErrnoException): NetworkError {
  const code = CODES[error.code ?? ""] ?? NETWORK_ERROR_CODE.failed;
  return { code, address, message: messageOf(error) };
}

/** For a name with several addresses, Node reports an AggregateError that has no message. */
function messageOf(error: Error): string {
  if (error.message !== "" || !(error instanceof AggregateError)) return error.message;
  return error.errors.map((one: Error) => one.message).join(", ");
}

class SocketListener implements Listener {
  readonly address: Address;
  readonly #server: Server;

  constructor(server: Server, asked: Address) {
    const bound = server.address();
    const port = bound !== null && typeof bound === "object" ? bound.port : asked.port;
    this.address = { host: asked.host, port };
    this.#server = server;
  }

  close(done: () => void): void {
    this.#server.close();
    // Do not use the callback of `server.close`, because it waits for all connections to close.
    setImmediate(done);
  }
}

function listen(
  tls: PeerTls | null,
  address: Address,
  accepted: (connection: Connection) => void,
  done: (error: NetworkError | null, listener: Listener | null) => void,
): void {
  const serve = (socket: Socket): void => accepted(new SocketConnection(socket));
  const handshakes = tls === null ? null : new PeerHandshakes(tls, serve);
  const server = createServer({ noDelay: true }, socket => {
    if (handshakes === null) serve(socket);
    else handshakes.accept(socket);
  });
  const failed = (error: Error): void => done(networkError(address, error), null);
  server.once("error", failed);
  server.listen({ host: address.host, port: address.port }, () => {
    server.off("error", failed);
    // Ignore an error from accepting a connection, because the next accept may succeed.
    server.on("error", () => undefined);
    done(null, new SocketListener(server, address));
  });
}

/** Dials members, with name resolution and, if configured, TLS. */
class Dialling {
  readonly #names: HostNames;
  readonly #tls: PeerTls | null;
  /** Members that did not support TLS at the last attempt. The next attempt uses plain TCP. */
  readonly #plain = new Set<string>();

  constructor(names: HostNames, tls: PeerTls | null) {
    this.#names = names;
    this.#tls = tls;
  }

  /**
   * The timeout applies only to connecting and not to the name lookup, because a slow lookup does
   * not mean that the peer is dead.
   */
  connect(to: Address, timeoutMs: number, done: Dialled): Cancel {
    if (isIP(to.host) !== 0) return this.#dialAt(to, null, timeoutMs, done);
    let cancel = this.#names.find(to.host, timeoutMs, (error, addresses) => {
      if (error === null) {
        cancel = this.#dialAt(to, addresses, timeoutMs, done);
        return;
      }
      const { code, message } = networkError(to, error);
      done({ code, address: to, message: `looking up ${to.host}: ${message}` }, null);
    });
    return () => cancel();
  }

  /**
   * Connects to `to`. `addresses` lists its resolved addresses, which are tried in order. It is
   * null if `to` is already an IP address.
   */
  #dialAt(to: Address, addresses: Addresses | null, timeoutMs: number, done: Dialled): Cancel {
    const found = addresses === null ? {} : { lookup: answerWith(addresses) };
    const target = { host: to.host, port: to.port, noDelay: true, ...found };
    const at = `${to.host} ${to.port}`;
    const tls = this.#plain.delete(at) ? null : this.#tls;
    const socket = tls === null ? dial(target) : dialTls({ ...identified(tls), ...target });
    let pending = true;
    const timer = setTimeout(() => {
      const message = `no response within ${timeoutMs} ms`;
      fail({ code: NETWORK_ERROR_CODE.timeout, address: to, message });
    }, timeoutMs);
    function settle(): boolean {
      const first = pending;
      pending = false;
      clearTimeout(timer);
      return first;
    }
    function fail(error: NetworkError): void {
      if (!settle()) return;
      socket.destroy();
      done(error, null);
    }
    let isConnected = false;
    socket.once("connect", () => {
      isConnected = true;
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      const isPlain = isConnected && NO_TLS.has(error.code ?? "");
      if (pending && isPlain && tls?.allowsPlain === true) this.#plain.add(at);
      const { code, message } = networkError(to, error);
      const said = tls !== null && isConnected ? tlsProblem(error, to.host) : message;
      fail({ code, address: to, message: said });
    });
    socket.once(tls === null ? "connect" : "secureConnect", () => {
      if (settle()) done(null, new SocketConnection(socket));
    });
    return () => {
      if (settle()) socket.destroy();
    };
  }
}

/**
 * Returns TLS options that verify the peer. Its certificate must be valid for the dialled host, and
 * its common name must be allowed for members.
 */
const identified = (tls: PeerTls) => ({
  ...tls.certificates,
  rejectUnauthorized: !tls.acceptsAnyone,
  checkServerIdentity: (host: string, certificate: PeerCertificate) =>
    checkServerIdentity(host, certificate) ?? nameProblem(tls, certificate),
});

type Dialled = (error: NetworkError | null, connection: Connection | null) => void;

/**
 * The error codes that suggest that the peer does not use TLS. Such a member reads the TLS
 * handshake as an invalid frame and closes the connection.
 */
const NO_TLS: ReadonlySet<string> = new Set(["ECONNRESET", "EPIPE", "EPROTO"]);

const answerWith =
  (addresses: Addresses): LookupFunction =>
  (_host, options, found) => {
    const [first] = addresses;
    if (options.all === true) found(null, [...addresses]);
    else found(null, first?.address ?? "", first?.family);
  };

/** `tls` is null if members do not use TLS. */
export function createNetwork(names: HostNames, tls: PeerTls | null = null): Network {
  const dialling = new Dialling(names, tls);
  return {
    listen: (address, accepted, done) => listen(tls, address, accepted, done),
    connect: (to, timeoutMs, done) => dialling.connect(to, timeoutMs, done),
  };
}

export const nodeNetwork: Network = createNetwork(new HostNames());
