/**
 * A cluster for the client, with virtual time: one clock, nodes that respond by script, connections
 * that can be cut. Every frame goes through the client's own codec.
 */
import type { ErrorCode, OperationName, WireError } from "holdfast-protocol";
import { ERRORS } from "holdfast-protocol";
import { connectOver } from "../../clients/typescript/core/client.js";
import type {
  Client,
  ConnectOptions,
  Platform,
  Wire,
  WireEvents,
} from "../../clients/typescript/core/index.js";
import { decodeFrame, encodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";

type Fields = Record<string, unknown>;

/** Removes undefined fields, which no node sends. Other values may be as wrong as a test needs. */
function definedOnly(value: unknown): object {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array)
    return value as object;
  if (Array.isArray(value)) return value.map(definedOnly);
  const defined = Object.entries(value).filter(([, one]) => one !== undefined);
  return Object.fromEntries(defined.map(([field, one]) => [field, definedOnly(one)]));
}

/** Lets promises and their consequences run, without time passing. */
const drain = (): Promise<void> => new Promise(resolve => setImmediate(resolve));

export class FakeRequest {
  readonly id: number;
  readonly op: OperationName;
  readonly params: Fields;
  readonly low: number | undefined;
  readonly connection: FakeConnection;
  constructor(message: Fields, connection: FakeConnection) {
    this.id = message.id as number;
    this.op = message.op as OperationName;
    this.params = message.params as Fields;
    this.low = message.low as number | undefined;
    this.connection = connection;
  }

  ok(result: Fields): void {
    const paceMs = this.op === "lease.keepalive" ? this.connection.node.cluster.paceMs : undefined;
    this.connection.send({ id: this.id, ok: { paceMs, ...result } });
  }

  fail(code: ErrorCode, details?: Fields): void {
    const { message, retryable, outcome } = ERRORS[code];
    const error: WireError = { code, message, retryable, outcome };
    this.connection.send({
      id: this.id,
      error: details === undefined ? error : { ...error, details },
    });
  }

  event(event: string, fields: Fields): void {
    this.connection.send({ event, id: this.id, ...fields });
  }
}

export class FakeConnection {
  readonly node: FakeNode;
  readonly frames: Fields[][] = [];
  isOpen = true;
  /** The received part of an incomplete response; undefined: the platform does not report it. */
  partialBytes: number | undefined;
  /** When everything sent so far has arrived, over a slow connection. */
  #arrivedAtMs = 0;
  readonly #loop: VirtualEventLoop;
  readonly #events: WireEvents;

  constructor(node: FakeNode, loop: VirtualEventLoop, events: WireEvents) {
    this.node = node;
    this.#loop = loop;
    this.#events = events;
  }

  /** From the node to the client, in a separate event-loop iteration. */
  send(...messages: Fields[]): void {
    const frame = encodeFrame(messages.map(definedOnly));
    this.#loop.defer(() => {
      if (this.isOpen) this.#events.onFrame(frame);
    });
  }

  sendBytes(frame: Uint8Array): void {
    this.#loop.defer(() => this.#events.onFrame(frame));
  }

  /** The connection breaks; the client is notified. */
  cut(reason = "cut"): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#loop.defer(() => this.#events.onClose(reason));
  }

  #receive(frame: Uint8Array): void {
    if (this.isOpen && !this.node.isDeaf) this.node.receive(this, decodeFrame(frame) as Fields[]);
  }

  wire(): Wire {
    const partialBytes = (): number | undefined => this.partialBytes;
    return {
      get partialBytes() {
        return partialBytes();
      },
      send: frame => {
        const { bytesPerMs } = this.node;
        if (bytesPerMs === Number.POSITIVE_INFINITY) {
          this.#receive(frame);
          return;
        }
        const nowMs = this.#loop.monotonicMs();
        this.#arrivedAtMs = Math.max(this.#arrivedAtMs, nowMs) + frame.length / bytesPerMs;
        const copy = frame.slice();
        this.#loop.after(Math.ceil(this.#arrivedAtMs - nowMs), () => this.#receive(copy));
      },
      close: () => {
        this.isOpen = false;
      },
    };
  }
}

export type Script = (request: FakeRequest) => void;

export class FakeNode {
  readonly url: string;
  readonly cluster: Cluster;
  /** Refuses to be dialled. */
  isDown = false;
  /** Accepts connections and never responds. */
  isDeaf = false;
  /** The host accepts TCP connections, but the node does not get to the WebSocket handshake. */
  isOverloaded = false;
  isServing = true;
  /** When each probe arrived. */
  readonly probes: number[] = [];
  probeDelayMs = 0;
  welcome: Fields = {};
  /** How fast frames of clients reach it. */
  bytesPerMs = Number.POSITIVE_INFINITY;
  readonly connections: FakeConnection[] = [];
  readonly hellos: Fields[] = [];
  readonly requests: FakeRequest[] = [];
  readonly cancels: number[] = [];
  /** Responds to a request that the client has cancelled. */
  onCancel: Script = () => {};

  constructor(cluster: Cluster, url: string) {
    this.cluster = cluster;
    this.url = url;
  }

  get connection(): FakeConnection {
    const last = this.connections.at(-1);
    if (last === undefined) throw new Error(`nobody dialled ${this.url}`);
    return last;
  }

  of(op: OperationName): FakeRequest[] {
    return this.requests.filter(request => request.op === op);
  }

  last(op: OperationName): FakeRequest {
    const last = this.of(op).at(-1);
    if (last === undefined) throw new Error(`no ${op} came to ${this.url}`);
    return last;
  }

  receive(connection: FakeConnection, frame: Fields[]): void {
    connection.frames.push(frame);
    for (const message of frame) {
      if (message.hello !== undefined) this.#greet(connection, message.hello as Fields);
      else if (message.probe !== undefined) this.#probed(connection, message.probe);
      else if (message.cancel !== undefined) this.#cancelled(message.cancel as number);
      else {
        const request = new FakeRequest(message, connection);
        this.requests.push(request);
        this.cluster.scripts[request.op]?.(request);
      }
    }
  }

  #cancelled(id: number): void {
    this.cancels.push(id);
    const request = this.requests.findLast(one => one.id === id);
    if (request !== undefined) this.onCancel(request);
  }

  get #pace(): Fields {
    return { paceMs: this.cluster.paceMs, serving: this.isServing };
  }

  #probed(connection: FakeConnection, id: unknown): void {
    this.probes.push(this.cluster.now());
    this.cluster.loop.after(this.probeDelayMs, () => connection.send({ id, ok: this.#pace }));
  }

  #greet(connection: FakeConnection, hello: Fields): void {
    this.hellos.push(hello);
    const leases = ((hello.leases as string[] | undefined) ?? []).map(lease => ({ lease }));
    connection.send({
      welcome: {
        v: 1,
        clusterId: "c1",
        nodeId: "a1",
        leader: "a1",
        linkedUrls: this.cluster.nodes.map(({ url }) => url.replace("/v1/ws", "")),
        features: ["itemLabels"],
        limits: {},
        leases,
        ...this.#pace,
        ...this.welcome,
      },
    });
  }
}

export class Cluster {
  readonly loop = new VirtualEventLoop();
  readonly nodes: FakeNode[];
  readonly scripts: Partial<Record<OperationName, Script>> = {};
  paceMs = 500;
  leases = 0;
  token = 100;
  #stalledMs = 0;
  #sleptMs = 0;
  readonly #clients: Client[] = [];

  constructor(nodes = 1) {
    this.nodes = Array.from(
      { length: nodes },
      (_, n) => new FakeNode(this, `ws://node${n}:2379/v1/ws`),
    );
    this.scripts["lease.grant"] = request => {
      const { ttlMs, stamp } = request.params;
      this.leases += 1;
      request.ok({ lease: `a${this.leases}`, ttlMs, remainingMs: ttlMs, stamp });
    };
    this.scripts["lease.keepalive"] = keepAll;
    this.scripts["lease.revoke"] = request =>
      request.ok({ lease: request.params.lease, revoked: true });
    this.scripts["lock.acquire"] = request => this.grant(request);
    this.scripts["election.campaign"] = request => this.grant(request);
    this.scripts["lock.release"] = request => request.ok({ released: true });
    this.scripts["election.resign"] = request => request.ok({ released: true });
    this.scripts["lock.check"] = request => request.ok({ held: true });
    this.scripts["cluster.status"] = request => request.ok({ state: "ready" });
  }

  get node(): FakeNode {
    return this.nodes[0] as FakeNode;
  }

  readonly platform: Platform = {
    monotonicMs: () => this.loop.monotonicMs() + this.#stalledMs,
    wallMs: () => this.loop.wallMs() + this.#stalledMs,
    sleptMs: () => this.#sleptMs,
    after: (delayMs, callback) => this.loop.after(delayMs, callback),
    schedule: callback => this.loop.schedule(callback),
    below: () => 0,
    dial: (url, events) => this.#dial(url, events),
  };

  connect(options?: ConnectOptions): Client {
    const endpoints = this.nodes.map(({ url }) => url.replace("/v1/ws", ""));
    const client = connectOver(this.platform, endpoints, options);
    this.#clients.push(client);
    return client;
  }

  /** A client with a lease, so that its next acquire is one request. */
  async connectWithLease(): Promise<Client> {
    const client = this.connect();
    const first = watchFate(client.lock("first").acquire());
    await this.settle();
    await first.value?.release;
    return client;
  }

  /** The result of `promise`, which must come within 100 ms. */
  async outcome<T>(promise: Promise<T>): Promise<T> {
    const fate = watchFate(promise);
    await this.advance(100);
    if ("error" in fate) throw fate.error;
    if (!("value" in fate)) throw new Error("it is still pending");
    return fate.value as T;
  }

  /** Responds to an acquire or a campaign. */
  grant(request: FakeRequest): void {
    const { name, lease } = request.params;
    const token = ++this.token;
    const key = `${String(name)}/${token}`;
    request.ok({ name, key, token, lease, revision: token, ttlMs: 15_000, remainingMs: 15_000 });
  }

  now(): number {
    return this.platform.monotonicMs();
  }

  /** Lets `ms` pass, with all timers that fire meanwhile. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.loop.monotonicMs() + ms;
    await drain();
    while (this.loop.turn(untilMs)) await drain();
    this.loop.advance(untilMs - this.loop.monotonicMs());
    await drain();
  }

  settle(): Promise<void> {
    return this.advance(0);
  }

  /** Time passes while the client's event loop is blocked: no timer fires. */
  stall(ms: number): void {
    this.#stalledMs += ms;
  }

  /** The machine is suspended: the wall clock advances, the monotonic one does not. */
  sleep(ms: number): void {
    this.#sleptMs += ms;
    this.loop.shiftWall(ms);
  }

  /** Corrects the wall clock. */
  setClock(byMs: number): void {
    this.loop.shiftWall(byMs);
  }

  async close(): Promise<void> {
    for (const client of this.#clients) void client.close();
    await this.advance(3000);
  }

  #dial(url: string, events: WireEvents): Wire {
    const node = this.nodes.find(one => one.url === url);
    if (node === undefined) throw new Error(`there is no ${url}`);
    const connection = new FakeConnection(node, this.loop, events);
    this.loop.defer(() => {
      if (!connection.isOpen) return;
      if (node.isDown) return connection.cut("refused");
      node.connections.push(connection);
      if (node.isOverloaded) events.onReached?.();
      else events.onOpen();
    });
    return connection.wire();
  }
}

/** Renews every lease. */
export function keepAll(request: FakeRequest): void {
  const { leases, stamp } = request.params;
  const kept = (leases as string[]).map(lease => ({ lease, ttlMs: 15_000, remainingMs: 15_000 }));
  request.ok({ leases: kept, stamp });
}

/** The result of a promise, without waiting for it. */
export interface Fate<T> {
  value?: T;
  error?: unknown;
}

export function watchFate<T>(promise: Promise<T>): Fate<T> {
  const fate: Fate<T> = {};
  promise.then(
    value => {
      fate.value = value;
    },
    error => {
      fate.error = error;
    },
  );
  return fate;
}
