/**
 * Performs TLS handshakes on client ports. Node is configured to accept untrusted client
 * certificates, because Node would otherwise close the connection without giving a reason. Instead,
 * the API checks the verification result and rejects each request with an explanation.
 */
import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, TLSSocket } from "node:tls";
import type { Clock } from "../base/ports.js";
import type { Handshakes } from "./fairness/handshakes.js";
import type { TlsHandshakes } from "./port-sharing.js";
import { queueHandshake } from "./socket-handshakes.js";

export interface ApiTls {
  readonly certificates: SecureContextOptions;
  /** If true, only clients whose certificate is signed by a CA in `certificates.ca` are served. */
  readonly requiresClientCertificate: boolean;
}

const HANDSHAKE_WITHIN_MS = 10_000;
/**
 * When connections must be replaced, they are closed gradually over this period, so that clients do
 * not all reconnect at once.
 */
const END_OVER_MS = 10_000;
const DAY_MS = 86_400_000;

/**
 * Disables session resumption. A client that resumes a session does not present its certificate
 * again, so it would count as authorized even if the certificate has since been revoked.
 */
const withoutTickets = (certificates: SecureContextOptions): SecureContextOptions => ({
  ...certificates,
  honorCipherOrder: true,
  secureOptions: constants.SSL_OP_NO_TICKET,
});

/** The TLS configuration and connections of one listener. */
export interface ClientTls extends TlsHandshakes {
  /**
   * Replaces the certificates for future handshakes. If the certificates are invalid, this method
   * throws Node's error and changes nothing.
   */
  setCertificates(certificates: SecureContextOptions): void;
  /** Gradually closes the current connections, so that their clients reconnect. */
  endConnections(): void;
}

export class TlsAcceptor implements ClientTls {
  readonly #server: Server;
  readonly #clock: Clock;
  readonly #open = new Set<TLSSocket>();
  readonly #handshakes: Handshakes;

  constructor(
    { certificates, requiresClientCertificate }: ApiTls,
    clock: Clock,
    handshakes: Handshakes,
  ) {
    this.#clock = clock;
    this.#handshakes = handshakes;
    this.#server = createServer({
      ...withoutTickets(certificates),
      // Proxies written in Go offer both protocols, and can forward gRPC only over HTTP/2.
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: HANDSHAKE_WITHIN_MS,
      // Request a client certificate only if a certificate is required, because requesting one
      // makes browsers prompt the user.
      requestCert: requiresClientCertificate,
      rejectUnauthorized: false,
    });
    // Node reports a failed handshake but leaves the connection open, so close the connection here.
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
    // The HTTP server allows half-open sockets, so turn that off for the handshake. Otherwise, the
    // socket of a client that disconnects during the handshake would stay open until the timeout.
    socket.allowHalfOpen = false;
    queueHandshake(this.#handshakes, socket, false, () => this.#server.emit("connection", socket));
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

  /**
   * Closes the connection when the client's certificate expires. Node checks the validity period
   * only during the handshake.
   */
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
}

const carriers = new WeakMap<Socket, Socket>();

/**
 * Makes an in-process connection inherit the TLS identity of `carrier`, the client's real
 * connection.
 */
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

/**
 * A connection from a socket thread is encrypted if its `secured` property is set, which happens
 * after the TLS handshake.
 */
const isEncrypted = (socket: object): socket is Encrypted =>
  socket instanceof TLSSocket || ("secured" in socket && socket.secured !== null);

export function certificateOf(socket: Encrypted): ClientCertificate {
  if ("secured" in socket) return socket.secured;
  const { raw, subject } = socket.getPeerCertificate();
  const name: unknown = raw === undefined ? undefined : subject?.CN;
  return {
    authorized: socket.authorized,
    // At run time this property is an OpenSSL error code, although Node's types declare an Error.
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
 * Returns the user name in a client's certificate. As in etcd, the user name is the common name.
 * Returns undefined unless the certificate is signed by a trusted CA and has exactly one common
 * name.
 */
export function certificateName(socket: Socket): string | undefined {
  const certificate = clientCertificate(socket);
  if (!certificate?.authorized || certificate.name === null) return undefined;
  return Buffer.from(certificate.name, "utf8").toString("latin1");
}
