/** The main thread's handle for one socket thread. */
import type { AddressInfo, ListenOptions, Socket } from "node:net";
import type { SecureContextOptions } from "node:tls";
import type { Worker } from "node:worker_threads";
import { AssertionError } from "../../base/assert.js";
import type { ApiTls } from "../tls.js";
import {
  type Accepted,
  BatchWriter,
  type Closed,
  jsonIn,
  numberIn,
  RECORD,
  type RecordKind,
  readBatch,
  type Secured,
} from "./batch.js";
import type { OpenSockets } from "./open-sockets.js";
import type { Order, ThreadReply } from "./socket-server.js";
import { ThreadSocket } from "./thread-socket.js";

/** Receives the connections and errors of a socket thread. */
export interface SocketReceiver {
  accepted(listener: number, socket: Socket): void;
  /** Announces a connection again after its TLS handshake. */
  secured(listener: number, socket: Socket): void;
  /** Reports an unexpected error, after which the affected connection is closed. */
  failed(error: unknown): void;
  /** Called when the thread has exited unexpectedly, which closes all its connections. */
  ended(error: Error): void;
}

export interface Listening {
  readonly options: ListenOptions;
  /** The maximum number of connections for this listener in each thread. */
  readonly maxConnections: number;
  readonly tls: ApiTls | null;
}

interface Waiting {
  readonly resolve: (reply: ThreadReply) => void;
  readonly reject: (error: Error) => void;
}

type Content<T> = T extends unknown ? Omit<T, "order"> : never;

export class SocketThread {
  readonly #worker: Worker;
  readonly #open: OpenSockets;
  readonly #receiver: SocketReceiver;
  readonly #batch: BatchWriter;
  readonly #sockets = new Map<number, ThreadSocket>();
  /** For each TLS connection, the socket that was announced before the handshake. */
  readonly #carriers = new Map<number, ThreadSocket>();
  readonly #waiting = new Map<number, Waiting>();
  #lastOrder = 0;
  #failure: Error | null = null;
  #isStopping = false;

  constructor(worker: Worker, open: OpenSockets, receiver: SocketReceiver) {
    this.#worker = worker;
    this.#open = open;
    this.#receiver = receiver;
    this.#batch = new BatchWriter(batch => worker.postMessage(batch, [batch]));
    worker.on("message", (message: ArrayBuffer | ThreadReply) => {
      if (message instanceof ArrayBuffer) readBatch(message, this.#take);
      else this.#answered(message);
    });
    worker.once("error", error => {
      this.#failure = error;
    });
    worker.once("exit", code => this.#exited(this.#failure ?? new Error(`exit code ${code}`)));
  }

  /** The time for which the thread has been busy. */
  get busySeconds(): number {
    return this.#worker.performance.eventLoopUtilization().active / 1_000;
  }

  /** Starts listening in the thread. Rejects with Node's error if that fails. */
  async listen(listener: number, wanted: Listening): Promise<AddressInfo> {
    const { address } = await this.#order({ kind: "listen", listener, ...wanted });
    return address as AddressInfo;
  }

  /** Resolves when all connections of the listener are closed. */
  async close(listener: number): Promise<void> {
    await this.#order({ kind: "close", listener });
  }

  setCertificates(listener: number, certificates: SecureContextOptions): void {
    void this.#order({ kind: "certificates", listener, certificates }).catch(ignore);
  }

  endConnections(listener: number): void {
    void this.#order({ kind: "endConnections", listener }).catch(ignore);
  }

  /** Terminates the thread and reports the exit as unexpected. */
  async fail(error: Error): Promise<void> {
    this.#failure ??= error;
    await this.#worker.terminate();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#worker.terminate();
  }

  #order(content: Content<Order>): Promise<ThreadReply> {
    this.#lastOrder += 1;
    const order = this.#lastOrder;
    this.#worker.postMessage({ ...content, order });
    return new Promise((resolve, reject) => {
      this.#waiting.set(order, { resolve, reject });
    });
  }

  #answered(reply: ThreadReply): void {
    const waiting = this.#waiting.get(reply.order);
    this.#waiting.delete(reply.order);
    const { error } = reply;
    if (error === undefined) waiting?.resolve(reply);
    else waiting?.reject(Object.assign(new Error(String(error["message"])), error));
  }

  #exited(error: Error): void {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
    const reset = Object.assign(new Error("the socket thread exited"), { code: "ECONNRESET" });
    const sockets = [...this.#sockets.values(), ...this.#carriers.values()];
    this.#sockets.clear();
    this.#carriers.clear();
    this.#open.clear();
    for (const socket of sockets) socket.closedBy(this.#isStopping ? null : reset);
    if (!this.#isStopping) this.#receiver.ended(error);
  }

  /** A batch holds records of many connections, and an error must affect only one connection. */
  readonly #take = (kind: RecordKind, id: number, payload: Buffer): void => {
    try {
      this.#dispatch(kind, id, payload);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.#receiver.failed(error);
      this.#sockets.get(id)?.destroy();
    }
  };

  #dispatch(kind: RecordKind, id: number, payload: Buffer): void {
    const socket = this.#sockets.get(id);
    if (kind === RECORD.accepted) this.#accepted(id, jsonIn<Accepted>(payload));
    if (socket === undefined) return;
    // The payload is copied, because a small view would keep the whole batch in memory.
    if (kind === RECORD.data) socket.received(Buffer.from(payload));
    else if (kind === RECORD.taken) socket.sent(numberIn(payload));
    else if (kind === RECORD.end) socket.ended();
    else if (kind === RECORD.finished) socket.finished();
    else if (kind === RECORD.secured) this.#secured(id, socket, jsonIn<Secured>(payload));
    else if (kind === RECORD.closed) this.#closed(id, socket, jsonIn<Closed>(payload));
  }

  #accepted(id: number, { listener, address }: Accepted): void {
    const socket = new ThreadSocket(id, address, this.#batch);
    this.#sockets.set(id, socket);
    this.#receiver.accepted(listener, asSocket(socket));
  }

  #secured(id: number, carrier: ThreadSocket, { listener, ...certificate }: Secured): void {
    // The connection was rejected during the handshake.
    if (carrier.destroyed) return;
    const socket = new ThreadSocket(id, carrier.remoteAddress, this.#batch, certificate);
    this.#carriers.set(id, carrier);
    this.#sockets.set(id, socket);
    this.#receiver.secured(listener, asSocket(socket));
  }

  #closed(id: number, socket: ThreadSocket, { code, message }: Closed): void {
    this.#sockets.delete(id);
    this.#open.remove();
    const error = message === undefined ? null : Object.assign(new Error(message), { code });
    socket.closedBy(error);
    this.#carriers.get(id)?.closedBy(null);
    this.#carriers.delete(id);
  }
}

const ignore = (): void => {};

/**
 * A `ThreadSocket` has every member of a TCP socket that Node's servers, ws and this module use.
 */
const asSocket = (socket: ThreadSocket): Socket => socket as unknown as Socket;
