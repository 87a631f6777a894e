/**
 * TLS handshakes on client ports. Node is configured to accept untrusted client certificates,
 * because it would otherwise close the connection without a reason. The API checks the result
 * instead, and rejects each request with an explanation.
 */
import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, TLSSocket } from "node:tls";
import type { Clock } from "../base/ports.js";
import { Ring } from "../base/ring.js";
import type { TlsHandshakes } from "./port-sharing.js";

export interface ApiTls {
  readonly certificates: SecureContextOptions;
  /** If true, only clients whose certificate is signed by a CA in `certificates.ca` are served. */
  readonly requiresClientCertificate: boolean;
}

const HANDSHAKE_WITHIN_MS = 10_000;
/**
 * A handshake occupies the event loop for about a millisecond. After a restart all clients
 * reconnect at the same time, and Raft heartbeats must not wait for their handshakes.
 */
const HANDSHAKES_PER_ITERATION = 8;
/**
 * Connections that must be replaced are closed over this time, so that clients do not reconnect all
 * at once.
 */
const END_OVER_MS = 10_000;
const DAY_MS = 86_400_000;

/**
 * Disables session resumption. A resumed session counts as authorized without presenting a
 * certificate, even if the certificate has since been revoked.
 */
const withoutTickets = (certificates: SecureContextOptions): SecureContextOptions => ({
  ...certificates,
  honorCipherOrder: true,
  secureOptions: constants.SSL_OP_NO_TICKET,
});

/** The TLS configuration and connections of one listener. */
export interface ClientTls extends TlsHandshakes {
  /**
   * Replaces the certificates for future handshakes. If they are invalid, throws Node's error and
   * changes nothing.
   */
  setCertificates(certificates: SecureContextOptions): void;
  /** Gradually closes the current connections, so that their clients reconnect. */
  endConnections(): void;
}

export class TlsAcceptor implements ClientTls {
  readonly #server: Server;
  readonly #clock: Clock;
  readonly #open = new Set<TLSSocket>();
  readonly #waiting = new Ring<Socket>();

  constructor({ certificates, requiresClientCertificate }: ApiTls, clock: Clock) {
    this.#clock = clock;
    this.#server = createServer({
      ...withoutTickets(certificates),
      // Proxies written in Go offer both protocols, and can forward gRPC only over HTTP/2.
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: HANDSHAKE_WITHIN_MS,
      // Browsers prompt the user for a certificate, so one is requested only if required.
      requestCert: requiresClientCertificate,
      rejectUnauthorized: false,
    });
    // Node reports a failed handshake and leaves its connection open.
    this.#server.on("tlsClientError", (_error, socket) => socket.destroy());
    this.#server.on("secureConnection", socket => {
      this.#open.add(socket);
      socket.once("close", () => this.#open.delete(socket));
      // Unauthorized clients stay connected, so that they get a response with the reason.
      if (requiresClientCertificate && socket.authorized) this.#endAtExpiry(socket);
    });
  }

  onDecrypted(serve: (socket: Socket) => void): void {
    this.#server.on("secureConnection", serve);
  }

  accept(socket: Socket): void {
    // Nothing else listens for errors while the socket is queued.
    socket.on("error", () => {});
    // The HTTP server allows half-open sockets, so a client that disconnected during its handshake
    // would otherwise remain until the timeout.
    socket.allowHalfOpen = false;
    this.#waiting.push(socket);
    if (this.#waiting.length === 1) setImmediate(() => this.#next());
  }

  setCertificates(certificates: SecureContextOptions): void {
    this.#server.setSecureContext(withoutTickets(certificates));
  }

  endConnections(): void {
    const open = [...this.#open];
    for (const [at, socket] of open.entries()) {
      const cancel = this.#clock.after((at * END_OVER_MS) / open.length, () => socket.destroy());
      socket.once("close", cancel);
    }
  }

  /** Node checks the dates of a client's certificate only in the handshake. */
  #endAtExpiry(socket: TLSSocket): void {
    const { valid_to: end } = socket.getPeerCertificate();
    if (end === undefined) return;
    let cancel = (): void => {};
    const check = (): void => {
      const leftMs = Date.parse(end) - this.#clock.wallMs();
      if (leftMs <= 0) socket.destroy();
      // Checks again at least daily, because the system clock may be corrected.
      else cancel = this.#clock.after(Math.min(leftMs, DAY_MS), check);
    };
    socket.once("close", () => cancel());
    check();
  }

  #next(): void {
    for (let begun = 0; begun < HANDSHAKES_PER_ITERATION; ) {
      const socket = this.#waiting.shift();
      if (socket === undefined) return;
      if (socket.destroyed) continue;
      this.#server.emit("connection", socket);
      begun += 1;
    }
    if (this.#waiting.length > 0) setImmediate(() => this.#next());
  }
}

const carriers = new WeakMap<Socket, Socket>();

/** Gives an in-process connection the TLS identity of the connection that carries its requests. */
export const carriedBy = (socket: Socket, carrier: Socket): void =>
  void carriers.set(socket, carrier);

/** The result of verifying a client's certificate. */
export interface ClientCertificate {
  readonly authorized: boolean;
  /** OpenSSL's code, such as CERT_HAS_EXPIRED. */
  readonly authorizationError: string;
  readonly hasCertificate: boolean;
  /** The common name, if there is exactly one. */
  readonly name: string | null;
}

type Encrypted = TLSSocket | { readonly secured: ClientCertificate };

/** A socket thread's connection has `secured` set after its TLS handshake. */
const isEncrypted = (socket: object): socket is Encrypted =>
  socket instanceof TLSSocket || ("secured" in socket && socket.secured !== null);

export function certificateOf(socket: Encrypted): ClientCertificate {
  if ("secured" in socket) return socket.secured;
  const { raw, subject } = socket.getPeerCertificate();
  const name: unknown = raw === undefined ? undefined : subject?.CN;
  return {
    authorized: socket.authorized,
    // Node has OpenSSL's code here, although its types declare an Error.
    authorizationError: String(socket.authorizationError),
    hasCertificate: raw !== undefined,
    name: typeof name === "string" ? name : null,
  };
}

/** Returns null if the connection does not use TLS. */
export function clientCertificate(given: Socket): ClientCertificate | null {
  const socket = carriers.get(given) ?? given;
  return isEncrypted(socket) ? certificateOf(socket) : null;
}

/** Whether the connection uses TLS. Cheaper than reading its certificate. */
export const usesTls = (socket: Socket): boolean => isEncrypted(carriers.get(socket) ?? socket);

/**
 * Returns the user name in a client's certificate, which is its common name, as in etcd. Returns
 * undefined unless a trusted CA signed the certificate and it has exactly one common name.
 */
export function certificateName(socket: Socket): string | undefined {
  const certificate = clientCertificate(socket);
  if (!certificate?.authorized || certificate.name === null) return undefined;
  return Buffer.from(certificate.name, "utf8").toString("latin1");
}
