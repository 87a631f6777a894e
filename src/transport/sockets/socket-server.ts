/**
 * The code of a socket thread. It accepts client connections, performs TLS handshakes, encrypts,
 * reads and writes, and exchanges plaintext with the main thread.
 */
import { createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { SecureContextOptions, TLSSocket } from "node:tls";
import type { MessagePort } from "node:worker_threads";
import type { Clock, EndOfTurn } from "../../base/ports.js";
import type { Handshakes } from "../fairness/handshakes.js";
import { socketHandshakes } from "../socket-handshakes.js";
import { type ApiTls, certificateOf, TlsAcceptor } from "../tls.js";
import {
  BatchWriter,
  type Closed,
  numberIn,
  RECORD,
  REPORTED_BYTES,
  type RecordKind,
  readBatch,
  WINDOW_BYTES,
} from "./batch.js";
import type { OpenSockets } from "./open-sockets.js";

/** A command from the main thread. Each command gets a {@link ThreadReply}. */
export type Order = { readonly order: number; readonly listener: number } & (
  | {
      readonly kind: "listen";
      readonly options: ListenOptions;
      readonly maxConnections: number;
      readonly tls: ApiTls | null;
    }
  | { readonly kind: "certificates"; readonly certificates: SecureContextOptions }
  | { readonly kind: "endConnections" | "close" }
);

export interface ThreadReply {
  readonly order: number;
  /** The bound address, in the reply to `listen`. */
  readonly address?: object | null;
  /** The error from Node, as a plain object with the error's own properties. */
  readonly error?: Readonly<Record<string, unknown>>;
}

interface Listener {
  readonly server: Server;
  readonly acceptor: TlsAcceptor | null;
}

interface Connection {
  readonly id: number;
  readonly socket: Socket;
  /** The socket that carries the plaintext, or null during a TLS handshake. */
  carrier: Socket | null;
  /** Bytes that were sent to the main thread and have not been acknowledged yet. */
  unreadBytes: number;
  /** Bytes written to the socket but not yet acknowledged to the main thread. */
  unreportedBytes: number;
}

/** The first byte of a TLS handshake. No HTTP request begins with it. */
const HANDSHAKE = Buffer.of(0x16);
/**
 * The minimum interval between two reports of rejected connections. The reports go to the main
 * thread, which logs them.
 */
const REPORT_REFUSAL_EVERY_MS = 1_000;

export class SocketServer {
  readonly #port: MessagePort;
  readonly #open: OpenSockets;
  readonly #clock: Clock;
  readonly #batch: BatchWriter;
  readonly #queue: Handshakes;
  readonly #listeners = new Map<number, Listener>();
  readonly #connections = new Map<number, Connection>();
  /** Connections whose TLS handshake is in progress, keyed by remote and local address. */
  readonly #handshakes = new Map<string, Connection>();
  #lastId = 0;
  #refusalReportedMs = Number.NEGATIVE_INFINITY;

  constructor(port: MessagePort, open: OpenSockets, clock: Clock, endOfTurn: EndOfTurn) {
    this.#port = port;
    this.#open = open;
    this.#clock = clock;
    this.#queue = socketHandshakes(clock, endOfTurn);
    this.#batch = new BatchWriter(batch => port.postMessage(batch, [batch]));
    port.on("message", (message: ArrayBuffer | Order) => {
      if (message instanceof ArrayBuffer) readBatch(message, this.#take);
      else this.#follow(message);
    });
  }

  #follow(order: Order): void {
    const reply = (details: Omit<ThreadReply, "order"> = {}): void =>
      this.#port.postMessage({ order: order.order, ...details } satisfies ThreadReply);
    if (order.kind === "listen") {
      this.#listen(order.listener, order, reply);
      return;
    }
    const { server, acceptor } = this.#listeners.get(order.listener) ?? {};
    if (order.kind === "close" && server?.listening === true) {
      // Replies when all connections of the server are closed.
      server.close(() => reply());
      return;
    }
    if (order.kind === "certificates") acceptor?.setCertificates(order.certificates);
    if (order.kind === "endConnections") acceptor?.endConnections();
    reply();
  }

  #listen(
    at: number,
    { options, maxConnections, tls }: Order & { readonly kind: "listen" },
    reply: (details: Omit<ThreadReply, "order">) => void,
  ): void {
    const server = createServer({
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: 15_000,
    });
    server.maxConnections = maxConnections;
    const acceptor = tls === null ? null : new TlsAcceptor(tls, this.#clock, this.#queue);
    acceptor?.onDecrypted(socket => this.#secured(at, socket as TLSSocket));
    server.on("connection", socket => this.#accept(at, socket, acceptor));
    // This listener also fires if accepting a connection fails later. The main thread ignores the
    // resulting second reply.
    server.on("error", error => reply({ error: { ...error, message: error.message } }));
    server.listen(options, () => reply({ address: server.address() as object }));
    this.#listeners.set(at, { server, acceptor });
  }

  #accept(listener: number, socket: Socket, acceptor: TlsAcceptor | null): void {
    const isAllowed = this.#open.add();
    if (!isAllowed && !this.#reportsRefusal()) {
      this.#open.remove();
      socket.destroy();
      return;
    }
    this.#lastId = (this.#lastId + 1) >>> 0;
    const id = this.#lastId;
    const one: Connection = { id, socket, carrier: socket, unreadBytes: 0, unreportedBytes: 0 };
    this.#connections.set(id, one);
    this.#batch.addJson(RECORD.accepted, id, { listener, address: socket.remoteAddress ?? "" });
    if (!isAllowed) {
      socket.destroy();
      this.#closed(one, {});
    } else if (acceptor === null) this.#carry(one, socket);
    else this.#detectTls(one, acceptor);
  }

  #reportsRefusal(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#refusalReportedMs < REPORT_REFUSAL_EVERY_MS) return false;
    this.#refusalReportedMs = nowMs;
    return true;
  }

  #detectTls(one: Connection, acceptor: TlsAcceptor): void {
    const { id, socket } = one;
    const ignore = (): void => {};
    const closed = (): void => this.#closed(one, {});
    socket.on("error", ignore);
    socket.once("close", closed);
    socket.once("readable", () => {
      const bytes = socket.read() as Buffer | null;
      if (bytes !== null) socket.unshift(bytes);
      if (bytes?.[0] !== HANDSHAKE[0]) {
        socket.off("error", ignore);
        socket.off("close", closed);
        this.#carry(one, socket);
        return;
      }
      one.carrier = null;
      const addresses = addressesOf(socket);
      this.#handshakes.set(addresses, one);
      socket.once("close", () => this.#handshakes.delete(addresses));
      // This byte tells the main thread that the connection uses TLS.
      this.#batch.add(RECORD.data, id, HANDSHAKE);
      acceptor.accept(socket);
    });
  }

  #secured(listener: number, socket: TLSSocket): void {
    const one = this.#handshakes.get(addressesOf(socket));
    // A socket that has just been closed has no addresses, so the lookup fails.
    if (one === undefined) return void socket.destroy();
    this.#batch.addJson(RECORD.secured, one.id, { listener, ...certificateOf(socket) });
    this.#carry(one, socket);
  }

  #carry(one: Connection, carrier: Socket): void {
    one.carrier = carrier;
    let reason: Closed = {};
    carrier.on("error", ({ code, message }: NodeJS.ErrnoException) => {
      reason = { code, message };
    });
    carrier.once("close", () => this.#closed(one, reason));
    carrier.on("data", (bytes: Buffer) => {
      one.unreadBytes += bytes.length;
      this.#batch.add(RECORD.data, one.id, bytes);
      if (one.unreadBytes >= WINDOW_BYTES) carrier.pause();
    });
    carrier.once("end", () => this.#batch.add(RECORD.end, one.id));
    carrier.on("drain", () => this.#reportSent(one));
  }

  #closed(one: Connection, reason: Closed): void {
    if (this.#connections.delete(one.id)) this.#batch.addJson(RECORD.closed, one.id, reason);
  }

  readonly #take = (kind: RecordKind, id: number, payload: Buffer): void => {
    const one = this.#connections.get(id);
    if (one === undefined) return;
    const { carrier, socket } = one;
    // Nothing can be sent during a handshake, so any record that arrives during the handshake
    // closes the connection.
    if (kind === RECORD.destroy || carrier === null) (carrier ?? socket).destroy();
    else if (kind === RECORD.data) {
      one.unreportedBytes += payload.length;
      if (carrier.write(payload)) this.#reportSent(one);
    } else if (kind === RECORD.taken) {
      one.unreadBytes -= numberIn(payload);
      if (one.unreadBytes < WINDOW_BYTES && carrier.isPaused()) carrier.resume();
    } else if (kind === RECORD.end) carrier.end(() => this.#batch.add(RECORD.finished, id));
  };

  #reportSent(one: Connection): void {
    if (one.unreportedBytes < REPORTED_BYTES) return;
    this.#batch.addNumber(RECORD.taken, one.id, one.unreportedBytes);
    one.unreportedBytes = 0;
  }
}

const addressesOf = ({ remoteAddress, remotePort, localAddress, localPort }: Socket): string =>
  [remoteAddress, remotePort, localAddress, localPort].join();
