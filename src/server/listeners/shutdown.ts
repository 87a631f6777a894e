/**
 * Shuts the listeners down gracefully. New requests are rejected, requests in flight get half a
 * second to finish, and then all connections are closed.
 */
import type { Socket } from "node:net";
import type { FastifyInstance } from "fastify";
import type { ApiContext } from "../../api/context.js";
import type { InFlightRequests } from "../../api/http/in-flight.js";
import type { EventStreams } from "../../api/http/streams.js";
import type { UnaryCalls } from "../../api/http/unary-calls.js";
import type { WebSocketEndpoint } from "../../api/websocket/endpoint.js";
import type { EtcdV2Api } from "../../etcd/v2-api.js";
import type { EtcdV3Api } from "../../etcd/v3-api.js";
import type { Metrics } from "../../metrics/metrics.js";
import type { Acceptors } from "../../transport/acceptors.js";
import type { Http2Server } from "../../transport/http2/server.js";
import type { SocketThreads } from "../../transport/sockets/index.js";

/** How long to wait for calls to finish. The same limit then applies to closing the connections. */
const CLOSE_WITHIN_MS = 500;
/** Requests that were in transit when the shutdown began still get a response during this time. */
const LINGER_MS = 100;

export interface ApiParts {
  readonly context: ApiContext;
  readonly apps: readonly FastifyInstance[];
  readonly open: ReadonlySet<Socket>;
  readonly inFlight: InFlightRequests;
  readonly unaryCalls: UnaryCalls;
  readonly streams: EventStreams;
  readonly sockets: WebSocketEndpoint;
  readonly http2: Http2Server;
  readonly etcd: EtcdV3Api;
  readonly etcdV2: EtcdV2Api;
  readonly metrics: Metrics;
  readonly threads: SocketThreads | null;
  readonly copies: Acceptors | null;
}

export class Shutdown {
  readonly #parts: ApiParts;
  #draining: Promise<void> | null = null;
  #lingered = Promise.resolve();

  constructor(parts: ApiParts) {
    this.#parts = parts;
  }

  drain(): Promise<void> {
    this.#draining ??= this.#drain();
    return this.#draining;
  }

  async stop(): Promise<void> {
    const { context, apps, open, unaryCalls, etcd, http2, threads, metrics, copies } = this.#parts;
    await this.drain();
    unaryCalls.close();
    etcd.stop();
    http2.close();
    context.calls.stop();
    await this.#lingered;
    const cancelForce = context.clock.after(CLOSE_WITHIN_MS, () => {
      for (const socket of open) socket.destroy();
    });
    await Promise.all([...apps.map(app => app.close()), copies?.close()]);
    cancelForce();
    // No listener waits for the few sockets that were accepted while a descriptor was being copied.
    if (copies !== null) for (const socket of open) socket.destroy();
    await threads?.stop();
    metrics.close();
  }

  async #drain(): Promise<void> {
    const { inFlight, etcd, http2, sockets, streams, etcdV2, unaryCalls, open } = this.#parts;
    const answered = Promise.all([inFlight.stop(), etcd.drain()]);
    http2.close();
    sockets.stop();
    streams.stop();
    etcdV2.stop();
    unaryCalls.stop();
    if (open.size > 0) this.#lingered = this.#passing(LINGER_MS);
    await Promise.race([answered, this.#passing(CLOSE_WITHIN_MS)]);
  }

  #passing(ms: number): Promise<void> {
    return new Promise(resolve => {
      this.#parts.context.clock.after(ms, resolve);
    });
  }
}
