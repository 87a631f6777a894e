/**
 * Scripted nodes with real WebSocket endpoints. They respond like a healthy cluster, except that
 * the scenario supplies the responses to operations that it holds back.
 */
import { createServer, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { Packr } from "msgpackr";
import { type WebSocket, WebSocketServer } from "ws";
import { type Fields, healthyAnswer } from "./healthy-answer.js";

const packr = new Packr({ useRecords: false, mapsAsObjects: true, int64AsType: "number" });

/** A request that waits for the scenario's response. */
export interface Pending {
  readonly id: number;
  readonly op: string;
  readonly params: Fields;
  readonly connection: Connection;
  readonly atMs: number;
  isTaken: boolean;
}

export class Connection {
  readonly node: ScriptedNode;
  hello: Fields = {};
  isOpen = true;
  readonly #socket: WebSocket;
  readonly #isText: boolean;

  constructor(node: ScriptedNode, socket: WebSocket) {
    this.node = node;
    this.#socket = socket;
    this.#isText = socket.protocol !== "holdfast.v1.msgpack";
    socket.on("message", data => this.#receive(data as Buffer));
    socket.on("close", () => {
      this.isOpen = false;
    });
    socket.on("error", () => {});
  }

  send(message: Fields): void {
    if (!this.isOpen || this.node.isSilent) return;
    this.#socket.send(this.#isText ? JSON.stringify([message]) : packr.pack([message]));
  }

  /** Closes the connection like a node that is shutting down. */
  stop(): void {
    this.send({ id: 0, error: wireError("SHUTTING_DOWN") });
    this.isOpen = false;
    this.#socket.close(1001, "SHUTTING_DOWN");
  }

  /** Drops the connection without a closing handshake, as when the node's process crashes. */
  cut(): void {
    this.isOpen = false;
    this.#socket.terminate();
  }

  #receive(data: Buffer): void {
    if (!this.isOpen || this.node.isSilent) return;
    const messages = (this.#isText ? JSON.parse(data.toString()) : packr.unpack(data)) as Fields[];
    for (const message of messages) this.node.receive(message, this);
  }
}

/** The state that all nodes of a scripted cluster share. */
export class ScriptedCluster {
  readonly nodes: ScriptedNode[] = [];
  readonly pending: Pending[] = [];
  readonly hellos: { readonly hello: Fields; readonly node: ScriptedNode }[] = [];
  readonly cancelled = new Set<number>();
  /** Operations whose requests wait for the scenario. */
  readonly held = new Set<string>();
  /**
   * The reason why each lease ended, reported in the welcome to clients that ask about the lease.
   */
  readonly endedLeases = new Map<string, string>();
  readonly refusedTokens = new Set<string>();
  /** Fields for all welcomes, such as the leader. */
  welcome: Fields = {};
  /** The arrival time of the last keep-alive or lease grant that was answered. */
  renewedAtMs = 0;
  /** All grants, by their tokens. */
  readonly grants = new Map<unknown, Fields>();
  /** The connection of the last request that was not a keep-alive. */
  lastUsed: Connection | null = null;
  #revision = 100;

  static async start(count: number): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster();
    for (let i = 0; i < count; i++) cluster.nodes.push(await ScriptedNode.start(cluster, i));
    return cluster;
  }

  get endpoints(): string[] {
    return this.nodes.map(node => node.url);
  }

  /** The connection that is in use. Candidates for its replacement only carry keep-alives. */
  get connection(): Connection | undefined {
    if (this.lastUsed?.isOpen === true) return this.lastUsed;
    return this.nodes.flatMap(node => node.connections).findLast(({ isOpen }) => isOpen);
  }

  /** Responds as a healthy cluster does. */
  answer({ id, op, params, connection, atMs }: Pending, adding: Fields = {}): void {
    if (op === "lease.keepalive" || op === "lease.grant") this.renewedAtMs = atMs;
    const ok = { ...healthyAnswer(op, params, () => ++this.#revision), ...adding };
    if (ok.key !== undefined && ok.token !== undefined) this.grants.set(ok.token, ok);
    connection.send({ id, ok });
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map(node => node.close()));
  }
}

export class ScriptedNode {
  readonly url: string;
  readonly id: string;
  readonly connections: Connection[] = [];
  /** If true, the node ignores all messages and sends nothing, but keeps its connections open. */
  isSilent = false;
  readonly #cluster: ScriptedCluster;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(cluster: ScriptedCluster, index: number, server: Server) {
    this.#cluster = cluster;
    this.#server = server;
    this.id = `${index + 1}`;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on("connection", socket => this.#sockets.add(socket));
    const webSockets = new WebSocketServer({
      server,
      handleProtocols: asked => [...asked].find(name => name.startsWith("holdfast.v1.")) ?? false,
    });
    webSockets.on("connection", socket => this.connections.push(new Connection(this, socket)));
  }

  static async start(cluster: ScriptedCluster, index: number): Promise<ScriptedNode> {
    const server = createServer((_request, response) => response.writeHead(404).end());
    await new Promise<void>(resolve => server.listen(0, "127.0.0.1", resolve));
    return new ScriptedNode(cluster, index, server);
  }

  receive(message: Fields, connection: Connection): void {
    const {
      hello,
      id,
      op,
      params = {},
      cancel,
    } = message as {
      readonly hello?: Fields;
      readonly id?: number;
      readonly op?: string;
      readonly params?: Fields;
      readonly cancel?: number;
    };
    const cluster = this.#cluster;
    if (hello !== undefined) this.#welcome(hello, connection);
    if (cancel !== undefined) cluster.cancelled.add(cancel);
    if (id === undefined || op === undefined) return;
    if (op !== "lease.keepalive") cluster.lastUsed = connection;
    const atMs = performance.now();
    const token = String(connection.hello.token ?? "");
    if (cluster.refusedTokens.has(token)) {
      connection.send({ id, error: wireError("NOT_AUTHENTICATED") });
    } else if (cluster.held.has(op)) {
      cluster.pending.push({ id, op, params, connection, atMs, isTaken: false });
    } else {
      cluster.answer({ id, op, params, connection, atMs, isTaken: true });
    }
  }

  #welcome(hello: Fields, connection: Connection): void {
    const cluster = this.#cluster;
    connection.hello = hello;
    cluster.hellos.push({ hello, node: this });
    const leases = ((hello.leases ?? []) as string[]).map(lease => {
      const reason = cluster.endedLeases.get(lease);
      return reason === undefined ? { lease, remainingMs: 5000 } : { lease, ended: { reason } };
    });
    const known = { v: 1, clusterId: "c1", nodeId: this.id, leader: this.id, limits: {}, leases };
    connection.send({ welcome: { ...known, ...cluster.welcome } });
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.cut();
    for (const socket of this.#sockets) socket.destroy();
    await new Promise(resolve => this.#server.close(resolve));
  }
}

const UNKNOWN = new Set(["OUTCOME_UNKNOWN", "REQUEST_EXPIRED"]);

export const wireError = (code: string, details: Fields = {}): Fields => ({
  code,
  message: "as the scenario says",
  retryable: code === "NO_QUORUM" || code === "UNAVAILABLE",
  outcome: UNKNOWN.has(code) ? "unknown" : "not-applied",
  requestId: "scripted",
  details,
});
