/**
 * TLS on the client port: the handshakes, and which clients are served. Client certificates are
 * checked here and not by Node, which would close the connection without a reason: a refused client
 * gets a response with the reason.
 */
import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, TLSSocket } from "node:tls";
import type { Clock } from "../base/ports.js";
import { Ring } from "../base/ring.js";
import type { TlsHandshakes } from "./port-sharing.js";

export interface ApiTls {
  readonly certificates: SecureContextOptions;
  /** Serve only clients whose certificate is signed by a CA in `certificates.ca`. */
  readonly requiresClientCertificate: boolean;
}

const HANDSHAKE_WITHIN_MS = 10_000;
/**
 * A handshake takes about a millisecond of the event loop. After a restart all clients reconnect at
 * once, and heartbeats between the nodes must not wait for them.
 */
const HANDSHAKES_PER_ITERATION = 8;
/**
 * Connections that must be replaced are closed over this time, so that clients do not reconnect all
 * at once.
 */
const END_OVER_MS = 10_000;
const DAY_MS = 86_400_000;

/**
 * Sessions are never resumed: a resumed one counts as authorized without a certificate, also if
 * that was revoked meanwhile.
 */
const withoutTickets = (certificates: SecureContextOptions): SecureContextOptions => ({
  ...certificates,
  honorCipherOrder: true,
  secureOptions: constants.SSL_OP_NO_TICKET,
});

/** The TLS of one listener. */
export interface ClientTls extends TlsHandshakes {
  /**
   * For later handshakes. If the certificates are invalid, throws Node's error and changes nothing.
   */
  setCertificates(certificates: SecureContextOptions): void;
  /** Closes the present connections gradually: their clients connect again. */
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
      // Proxies written in Go offer both, and can pass gRPC on only over HTTP/2.
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: HANDSHAKE_WITHIN_MS,
      // Browsers ask their user for one, so it is requested only if required.
      requestCert: requiresClientCertificate,
      rejectUnauthorized: false,
    });
    // Node reports a failed handshake and leaves its connection open.
    this.#server.on("tlsClientError", (_error, socket) => socket.destroy());
    this.#server.on("secureConnection", socket => {
      this.#open.add(socket);
      socket.once("close", () => this.#open.delete(socket));
      // Others get a response with the reason.
      if (requiresClientCertificate && socket.authorized) this.#endAtExpiry(socket);
    });
  }

  onDecrypted(serve: (socket: Socket) => void): void {
    this.#server.on("secureConnection", serve);
  }

  accept(socket: Socket): void {
    // Nothing else listens for errors while it waits.
    socket.on("error", () => {});
    // HTTP's sockets may be half-open: a client that left during its handshake would stay until the
    // time limit.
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
      // Asked for again each day: the machine's clock may be corrected.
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

/** A connection within the process has the certificates of the one that carries its requests. */
export const carriedBy = (socket: Socket, carrier: Socket): void =>
  void carriers.set(socket, carrier);

/** What is asked of a client's certificate. */
export interface ClientCertificate {
  readonly authorized: boolean;
  /** OpenSSL's code, such as CERT_HAS_EXPIRED. */
  readonly authorizationError: string;
  readonly hasCertificate: boolean;
  /** The common name, if there is exactly one. */
  readonly name: string | null;
}

type Encrypted = TLSSocket | { readonly secured: ClientCertificate };

/** Of a socket thread's connection `secured` is set when it has had a TLS handshake. */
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
 * As whom a client's certificate names it: by its common name, as in etcd. Only what a trusted CA
 * has signed counts. Of several common names none does.
 */
export function certificateName(socket: Socket): string | undefined {
  const certificate = clientCertificate(socket);
  if (!certificate?.authorized || certificate.name === null) return undefined;
  return Buffer.from(certificate.name, "utf8").toString("latin1");
}
