/**
 * Scripted nodes with real WebSocket endpoints. They respond like a healthy cluster, except that
 * the scenario supplies the responses to operations that it holds back.
 */
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { Packr } from "msgpackr/pack";
import { type WebSocket, WebSocketServer } from "ws";
import { type Fields, healthyAnswer } from "./healthy-answer.js";
import { ScriptedKeys } from "./scripted-keys.js";
import { isWrite, WireRules } from "./wire-rules.js";

const CLUSTER_ID = "c1";
const JSON_BODY = { "Content-Type": "application/json" };

const packr = new Packr({ useRecords: false, mapsAsObjects: true, int64AsType: "number" });

/** Omits undefined fields, and encodes large integers as int64 instead of as floats. */
function packable(value: unknown): unknown {
  if (typeof value === "number") return value >= 2 ** 32 ? BigInt(value) : value;
  if (Array.isArray(value)) return value.map(packable);
  if (typeof value !== "object" || value === null) return value;
  const defined = Object.entries(value).filter(([, one]) => one !== undefined);
  return Object.fromEntries(defined.map(([name, one]) => [name, packable(one)]));
}

/** A request that waits for the scenario's response. */
export interface Pending {
  readonly id: number;
  readonly op: string;
  readonly params: Fields;
  readonly connection: Connection;
  readonly atMs: number;
  isTaken: boolean;
}

/** A WebSocket handshake that the node has left unanswered. */
export interface Stalled {
  readonly atMs: number;
  isAbandoned: boolean;
  admit(): void;
}

export class Connection {
  readonly node: ScriptedNode;
  hello: Fields = {};
  isOpen = true;
  /** If false, probes on this connection learn that the node is not serving. */
  isServing = true;
  /** Whether the frame of the hello message also contained a keep-alive. */
  renewsAtOnce = false;
  readonly isText: boolean;
  readonly #socket: WebSocket;
  /** The messages that are being collected for one frame. */
  #frame: Fields[] | null = null;

  constructor(node: ScriptedNode, socket: WebSocket) {
    this.node = node;
    this.#socket = socket;
    this.isText = socket.protocol !== "holdfast.v1.msgpack";
    socket.on("message", data => this.#receive(data as Buffer));
    socket.on("close", () => {
      this.isOpen = false;
    });
    socket.on("error", () => {});
  }

  send(message: Fields): void {
    if (this.#frame === null) this.#sendFrame([message]);
    else this.#frame.push(message);
  }

  /** Sends all messages that `produce` sends in a single frame. */
  together(produce: () => void): void {
    const frame: Fields[] = [];
    this.#frame = frame;
    try {
      produce();
    } finally {
      this.#frame = null;
    }
    if (frame.length > 0) this.#sendFrame(frame);
  }

  #sendFrame(messages: readonly Fields[]): void {
    if (!this.isOpen || this.node.isSilent) return;
    this.#socket.send(this.isText ? JSON.stringify(messages) : packr.pack(packable(messages)));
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
    const messages = (this.isText ? JSON.parse(data.toString()) : packr.unpack(data)) as Fields[];
    this.node.receive(messages, this);
  }
}

/** The state that all nodes of a scripted cluster share. */
export class ScriptedCluster {
  /** The path of the namespace, which every handshake must have, or "". */
  path = "";
  readonly nodes: ScriptedNode[] = [];
  readonly pending: Pending[] = [];
  /** Every request, including those that were not held back. */
  readonly requests: Pending[] = [];
  /** The connections in the order of their hello messages. */
  readonly hellos: Connection[] = [];
  /** The number of connections that only asked for a node's cluster, with an empty hello. */
  surveys = 0;
  /** If true, welcomes have no `linkedUrls`, so a client must ask all of its other endpoints. */
  isUnlinked = false;
  readonly rules = new WireRules();
  readonly cancelled = new Set<number>();
  /** If true, a held-back request fails with `CANCELLED` as soon as the client cancels it. */
  answersCancels = false;
  /** Operations whose requests wait for the scenario. */
  readonly held = new Set<string>();
  /** The operations that the nodes reject with `UNAVAILABLE`. */
  readonly unavailable = new Set<string>();
  /** The reason why each lease ended. A lease without a reason is still being expired. */
  readonly endedLeases = new Map<string, unknown>();
  readonly refusedTokens = new Set<string>();
  /** The IDs of the requests whose `NOT_AUTHENTICATED` is stored, as before log format 12. */
  readonly #storedDenials = new Set<string>();
  readonly keys = new ScriptedKeys();
  /** If true, `keys` provides the healthy responses to the operations on keys. */
  storesKeys = false;
  /** Fields for all welcomes, such as the leader. */
  welcome: Fields = {};
  /** The arrival time of the last keep-alive or lease grant that was answered. */
  renewedAtMs = 0;
  /** All grants and claimed items, by their tokens. */
  readonly grants = new Map<unknown, Fields>();
  /** The connection of the last request that was not a keep-alive. */
  lastUsed: Connection | null = null;
  /** If true, the first node that receives a hello is a follower. Otherwise every node leads. */
  startsAtFollower = false;
  leader: ScriptedNode | undefined;
  /** The number of future connections whose WebSocket handshake is left unanswered. */
  stalls = 0;
  readonly stalled: Stalled[] = [];
  paceMs = 1000;
  isServing = true;
  probes = 0;
  /** The HTTP status with which WebSocket handshakes are rejected, or 0 if they are accepted. */
  rejectsWith = 0;
  /** The error in the body of a rejection, or null for a body that is not from a Holdfast node. */
  rejection: Fields | null = null;
  /** The IDs of the nodes that reject handshakes, or null for all nodes. */
  rejectingNodes: readonly string[] | null = null;
  /** The number of handshakes that were rejected. */
  rejected = 0;
  /** The arrival times of all WebSocket handshakes. */
  readonly dialledAtMs: number[] = [];
  /** The responses to successful writes, which retries receive again. */
  readonly #stored = new Map<string, Fields>();
  #revision = 100;

  static async start(count: number): Promise<ScriptedCluster> {
    const cluster = new ScriptedCluster();
    for (let i = 0; i < count; i++) cluster.nodes.push(await ScriptedNode.start(cluster, i));
    return cluster;
  }

  get endpoints(): string[] {
    return this.nodes.map(node => node.url + this.path);
  }

  /** Fails the scenario if a request would leave the client's namespace. */
  checkPath({ url }: IncomingMessage): void {
    const expected = `${this.path}/v1/ws`;
    if (url !== expected) this.rules.violated(`the client requested ${url}, not ${expected}`);
  }

  /** The connection that is in use. Candidates for its replacement only carry keep-alives. */
  get connection(): Connection | undefined {
    if (this.lastUsed?.isOpen === true) return this.lastUsed;
    return this.nodes.flatMap(node => node.connections).findLast(({ isOpen }) => isOpen);
  }

  receive(request: Pending): void {
    const { id, op, connection } = request;
    this.requests.push(request);
    if (op !== "lease.keepalive") this.lastUsed = connection;
    const stored = this.#stored.get(requestId(request));
    const isRefused = this.refusedTokens.has(String(connection.hello.token ?? ""));
    if (isRefused || this.#storedDenials.has(requestId(request)))
      connection.send({ id, error: wireError("NOT_AUTHENTICATED") });
    else if (stored !== undefined) connection.send({ id, ok: stored });
    else if (this.unavailable.has(op)) connection.send({ id, error: wireError("UNAVAILABLE") });
    else if (this.held.has(op)) this.pending.push(request);
    else if (!(this.storesKeys && this.keys.serve(request))) this.answer(request);
  }

  cancel(id: number, connection: Connection): void {
    this.cancelled.add(id);
    if (this.answersCancels) connection.send({ id, error: wireError("CANCELLED") });
  }

  /** Ends the lease of a key, and deletes the key. */
  expireKey(key: string): void {
    const lease = this.keys.expire(key);
    this.endedLeases.set(lease, "expired");
    this.connection?.send({ event: "leaseEnded", lease, reason: "expired" });
  }

  /** Rejects every retry of `request`, whatever its token. The request itself gets no response. */
  storeDenial(request: Pending): void {
    this.#storedDenials.add(requestId(request));
  }

  /** Returns the fields that a welcome and the response to a probe share. */
  paceOf(connection: Connection): Fields {
    return { paceMs: this.paceMs, serving: this.isServing && connection.isServing };
  }

  probed(id: unknown, connection: Connection): void {
    this.probes += 1;
    connection.send({ id, ok: this.paceOf(connection) });
  }

  stall(socket: Socket, admit: () => void): void {
    const stalled = { atMs: performance.now(), isAbandoned: false, admit };
    const abandon = (): void => {
      stalled.isAbandoned = true;
    };
    // A socket reports its end only while it is being read.
    socket.resume().on("end", abandon).on("close", abandon);
    this.stalls -= 1;
    this.stalled.push(stalled);
  }

  /** Stops holding back an operation, and answers the requests that no step has taken. */
  serve(op: string): void {
    this.held.delete(op);
    this.unavailable.delete(op);
    for (const request of this.pending)
      if (request.op === op && !request.isTaken) this.answer(request);
  }

  /** Responds as a healthy cluster does, with the fields of `adding` and the given `token`. */
  answer(request: Pending, adding: Fields = {}, token?: unknown): void {
    const { id, op, params, atMs } = request;
    if (op === "lease.keepalive" || op === "lease.grant")
      this.renewedAtMs = Math.max(this.renewedAtMs, atMs);
    const ok = { ...this.#healthy(request, token), ...adding };
    if (ok.key !== undefined && ok.token !== undefined) this.grants.set(ok.token, ok);
    for (const item of (ok.items ?? []) as Fields[])
      this.grants.set(item.token, { lease: params.lease, name: params.name, token: item.token });
    request.isTaken = true;
    let { connection } = request;
    if (isWrite(op)) {
      this.#stored.set(requestId(request), ok);
      // The client may have resent the request on a new connection in the meantime.
      for (const retry of this.pending.filter(one => requestId(one) === requestId(request))) {
        retry.isTaken = true;
        if (retry.atMs >= atMs) connection = retry.connection;
      }
    }
    connection.send({ id, ok });
  }

  /** Returns the status of a lease that has ended, or undefined if the lease is valid. */
  ended(lease: unknown): Fields | undefined {
    if (!this.endedLeases.has(String(lease))) return undefined;
    const reason = this.endedLeases.get(String(lease));
    return reason === undefined ? { lease } : { lease, ended: { reason } };
  }

  #healthy({ op, params, connection }: Pending, token: unknown): Fields {
    const { node } = connection;
    if (op === "cluster.status") {
      const members = this.nodes.map(({ id, url }) => ({
        id,
        name: `n${id}`,
        role: "voter",
        clientUrls: [url],
      }));
      const state = this.isServing && connection.isServing ? "ready" : "no-quorum";
      const { clusterId = CLUSTER_ID } = { ...this.welcome, ...node.welcome };
      return { state, clusterId, nodeId: node.id, leader: (this.leader ?? node).id, members };
    }
    const ok = healthyAnswer(op, { ...params, token }, () => ++this.#revision);
    if (op !== "lease.keepalive") return ok;
    const leases = (ok.leases as Fields[]).map(one => this.ended(one.lease) ?? one);
    return { ...ok, leases, paceMs: this.paceMs };
  }

  /**
   * Drops all connections, but keeps the ports until `isUnused` resolves. A client that is closing
   * keeps reconnecting, and must not reach another scenario that has been given the same port.
   */
  close(isUnused: Promise<unknown>): void {
    for (const node of this.nodes) node.close(isUnused);
  }
}

const requestId = ({ connection, id }: Pending): string => `${connection.hello.client}/${id}`;

export class ScriptedNode {
  readonly url: string;
  readonly id: string;
  readonly connections: Connection[] = [];
  /** If true, the node ignores all messages and sends nothing, but keeps its connections open. */
  isSilent = false;
  /** Fields for this node's welcomes, which can place the node in a separate cluster. */
  welcome: Fields = {};
  /** How long the node takes to answer a client that only asks for its cluster. */
  surveyDelayMs = 0;
  readonly #cluster: ScriptedCluster;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(cluster: ScriptedCluster, index: number, server: Server) {
    this.#cluster = cluster;
    this.#server = server;
    this.id = `${index + 1}`;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on("connection", socket => this.#sockets.add(socket.on("error", () => {})));
    const webSockets = new WebSocketServer({
      server,
      verifyClient: ({ req }, accept) => {
        cluster.checkPath(req);
        cluster.dialledAtMs.push(performance.now());
        const isExempt = cluster.rejectingNodes?.includes(this.id) === false;
        if (cluster.stalls > 0) cluster.stall(req.socket, () => accept(true));
        else if (cluster.rejectsWith === 0 || isExempt) accept(true);
        else {
          cluster.rejected += 1;
          const { rejectsWith: status, rejection: error } = cluster;
          if (error === null) accept(false, status);
          else accept(false, status, JSON.stringify({ error }), JSON_BODY);
        }
      },
      handleProtocols: asked => [...asked].find(name => name.startsWith("holdfast.v1.")) ?? false,
    });
    webSockets.on("connection", socket => this.connections.push(new Connection(this, socket)));
  }

  static async start(cluster: ScriptedCluster, index: number): Promise<ScriptedNode> {
    const server = createServer((request, response) => {
      cluster.checkPath(request);
      response.writeHead(404).end();
    });
    await new Promise<void>(resolve => server.listen(0, "127.0.0.1", resolve));
    return new ScriptedNode(cluster, index, server);
  }

  receive(frame: readonly Fields[], connection: Connection): void {
    const cluster = this.#cluster;
    const hello = frame[0]?.hello as Fields | undefined;
    if (frame.length === 1 && isDeepStrictEqual(hello, { v: 1 })) {
      cluster.surveys += 1;
      this.connections.splice(this.connections.indexOf(connection), 1);
      const welcome = this.#welcomeOf(connection, []);
      setTimeout(() => connection.send({ welcome }), this.surveyDelayMs).unref();
      return;
    }
    if (hello !== undefined) {
      connection.hello = hello;
      connection.renewsAtOnce = frame.some(({ op }) => op === "lease.keepalive");
    }
    connection.together(() => {
      if (hello !== undefined) this.#welcome(connection);
      for (const message of frame) {
        if (!cluster.rules.accepts(message, connection.hello, connection.isText)) continue;
        if (message.cancel !== undefined) cluster.cancel(Number(message.cancel), connection);
        if (message.probe !== undefined) cluster.probed(message.probe, connection);
        if (message.op === undefined) continue;
        const { id, op, params = {} } = message as { id: number; op: string; params?: Fields };
        cluster.receive({ id, op, params, connection, atMs: performance.now(), isTaken: false });
      }
    });
  }

  #welcome(connection: Connection): void {
    const cluster = this.#cluster;
    if (cluster.startsAtFollower && cluster.leader === undefined) this.#becomeFollower();
    cluster.hellos.push(connection);
    const leases = ((connection.hello.leases ?? []) as string[]).map(
      lease => cluster.ended(lease) ?? { lease, remainingMs: 5000 },
    );
    connection.send({ welcome: this.#welcomeOf(connection, leases) });
  }

  #welcomeOf(connection: Connection, leases: readonly Fields[]): Fields {
    const cluster = this.#cluster;
    const { id: leader, url } = cluster.leader ?? this;
    const known = {
      v: 1,
      clusterId: CLUSTER_ID,
      nodeId: this.id,
      leader,
      leaderUrls: [url],
      leases,
    };
    const linked = cluster.isUnlinked ? {} : { linkedUrls: cluster.nodes.map(node => node.url) };
    const stated = { ...cluster.paceOf(connection), ...cluster.welcome, ...this.welcome };
    return { ...known, ...linked, features: ["itemLabels"], limits: {}, ...stated };
  }

  /** Elects another node. A client that dialled both nodes at once must not end up there. */
  #becomeFollower(): void {
    const leader = this.#cluster.nodes.find(node => node !== this) ?? this;
    this.#cluster.leader = leader;
    for (const socket of leader.#sockets) socket.destroy();
  }

  close(isUnused: Promise<unknown>): void {
    for (const connection of this.connections) connection.cut();
    for (const socket of this.#sockets) socket.destroy();
    this.#server.on("connection", socket => socket.destroy());
    void isUnused.then(() => this.#server.close());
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
