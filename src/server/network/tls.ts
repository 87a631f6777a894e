/**
 * TLS between members. Both sides present a certificate that is signed by the members' CA. The
 * certificate of the accepting side must also be valid for the host that was dialled.
 */
import { constants } from "node:crypto";
import type { Socket } from "node:net";
import {
  createServer,
  type PeerCertificate,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from "node:tls";
import { remoteAddressOf } from "../../transport/remote-address.js";

export interface PeerTls {
  /** The current certificates, which change when they are renewed. */
  readonly certificates: SecureContextOptions;
  /**
   * Whether to also allow connections to and from members without TLS, while a cluster migrates to
   * TLS.
   */
  readonly allowsPlain: boolean;
  /** The common names that members may have, or null to allow any. */
  readonly allowedNames: readonly string[] | null;
  /** Accept any certificate, so that traffic is encrypted but not authenticated. */
  readonly acceptsAnyone: boolean;
  /** Reports a rejected connection, for the log. */
  refused(remote: string, why: string): void;
}

/**
 * The first bytes of a TLS handshake. A plain frame cannot start with these bytes, because they
 * would encode a frame length above the maximum.
 */
const HANDSHAKE = Buffer.of(0x16, 0x03, 0x01);
const WITHIN_MS = 3_000;
/** The maximum number of connections that have not presented a certificate yet. */
const MAX_UNKNOWN = 64;

/**
 * Disables session tickets, because a resumed session could keep using a certificate that has since
 * been revoked.
 */
const withoutTickets = (certificates: SecureContextOptions): SecureContextOptions => ({
  ...certificates,
  secureOptions: constants.SSL_OP_NO_TICKET,
});

const nameOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

const PURPOSE = "INVALID_PURPOSE";
/**
 * A member's certificate must be valid for both client and server use, because each member opens
 * and accepts connections.
 */
const BOTH_PURPOSES =
  "cannot be used between members, because its extendedKeyUsage must include both serverAuth " +
  "and clientAuth";

/**
 * Describes a TLS error that occurred while connecting to a member. Node's own message does not
 * list the hosts in the certificate.
 */
export function tlsProblem(
  error: Error & { readonly cert?: PeerCertificate },
  host: string,
): string {
  if ((error as NodeJS.ErrnoException).code === PURPOSE)
    return `TLS: its certificate ${BOTH_PURPOSES}`;
  if (error.cert === undefined) return `TLS: ${error.message}`;
  const names = error.cert.subjectaltname ?? "no host";
  return `TLS: its certificate is for ${names}, not for ${host}`;
}

/** Returns an error if the common name in a peer's certificate is not allowed. */
export function nameProblem(
  { allowedNames }: Pick<PeerTls, "allowedNames">,
  { subject }: PeerCertificate,
): Error | undefined {
  const name: unknown = subject?.CN;
  if (allowedNames === null || allowedNames.some(one => one === name)) return undefined;
  return new Error(
    `its certificate is for ${String(name)}, which is not listed in --peer-cert-allowed-cn`,
  );
}

export class PeerHandshakes {
  readonly #tls: PeerTls;
  readonly #server: Server;
  readonly #accepted: (socket: Socket) => void;
  /** Connections that have not presented a certificate yet. */
  readonly #unknown = new Set<string>();
  #certificates: SecureContextOptions;

  constructor(tls: PeerTls, accepted: (socket: Socket) => void) {
    this.#tls = tls;
    this.#accepted = accepted;
    this.#certificates = tls.certificates;
    this.#server = createServer({
      ...withoutTickets(this.#certificates),
      handshakeTimeout: WITHIN_MS,
      requestCert: true,
      // The certificate is verified by `#check`, not by Node, so that the log can name the rejected
      // peer and the reason.
      rejectUnauthorized: false,
    });
    this.#server.on("secureConnection", socket => this.#check(socket));
    this.#server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      // Do not log a reset, which only means that the other member stopped during the handshake.
      if (error.code !== "ECONNRESET") this.#refuse(socket, error.message);
      socket.destroy();
    });
  }

  accept(socket: Socket): void {
    socket.on("error", () => {});
    if (this.#unknown.size >= MAX_UNKNOWN) return void socket.destroy();
    const name = nameOf(socket);
    this.#unknown.add(name);
    const timer = setTimeout(() => socket.destroy(), WITHIN_MS);
    socket.once("close", () => {
      clearTimeout(timer);
      this.#unknown.delete(name);
    });
    this.#look(socket, Buffer.alloc(0), isTls => {
      clearTimeout(timer);
      if (isTls) return this.#begin(socket);
      this.#unknown.delete(name);
      if (this.#tls.allowsPlain) return this.#accepted(socket);
      this.#refuse(socket, "it does not use TLS");
      socket.destroy();
    });
  }

  /** Peeks at the first bytes to detect whether the connection uses TLS. */
  #look(socket: Socket, before: Buffer, found: (isTls: boolean) => void): void {
    socket.once("readable", () => {
      const bytes = socket.read() as Buffer | null;
      if (bytes === null) return void socket.destroy();
      const held = Buffer.concat([before, bytes]);
      if (held.length < HANDSHAKE.length) return this.#look(socket, held, found);
      socket.unshift(held);
      found(held.subarray(0, HANDSHAKE.length).equals(HANDSHAKE));
    });
  }

  #begin(socket: Socket): void {
    const { certificates } = this.#tls;
    if (certificates !== this.#certificates)
      this.#server.setSecureContext(withoutTickets(certificates));
    this.#certificates = certificates;
    this.#server.emit("connection", socket);
  }

  #check(socket: TLSSocket): void {
    this.#unknown.delete(nameOf(socket));
    const certificate = socket.getPeerCertificate();
    const isKnown = certificate.raw !== undefined;
    const misnamed = isKnown ? nameProblem(this.#tls, certificate) : undefined;
    const isTrusted = socket.authorized || this.#tls.acceptsAnyone;
    if (isKnown && isTrusted && misnamed === undefined) {
      this.#accepted(socket);
      return;
    }
    const why = isKnown
      ? String(socket.authorizationError ?? misnamed?.message)
      : "none was presented";
    this.#refuse(
      socket,
      why === PURPOSE
        ? `its certificate ${BOTH_PURPOSES} (${PURPOSE})`
        : `its certificate is not accepted: ${why}`,
    );
    socket.destroy();
  }

  #refuse(socket: Socket, why: string): void {
    this.#tls.refused(remoteAddressOf(socket) || "an unknown address", why);
  }
}
