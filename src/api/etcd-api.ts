/**
 * etcd's v3 API on the listeners of the node: over gRPC, and as JSON over HTTP/1.1 and WebSockets.
 */
import type { Socket } from "node:net";
import type { FastifyInstance } from "fastify";
import type { Failure } from "../replica/coordinator/index.js";
import type { ApiContext } from "./context.js";
import { Backend, ERRORS, etcdServices } from "./etcd/index.js";
import type { Services } from "./grpc/method.js";
import { GrpcServer } from "./grpc/server.js";
import { RpcError, STATUS } from "./grpc/status.js";
import { InnerConnections, passToHttp1 } from "./http/http2-requests.js";
import type { InFlightRequests } from "./http/in-flight.js";
import { JsonGateway } from "./http/json-gateway.js";
import { certificateName } from "./http/tls.js";

const READS: ReadonlySet<string> = new Set([
  "/etcdserverpb.KV/Range",
  "/etcdserverpb.KV/RangeStream",
]);

export class EtcdApi {
  readonly #backend: Backend;
  readonly #services: Services;
  readonly #grpc: GrpcServer;
  readonly #gateway: JsonGateway;

  constructor(context: ApiContext, inFlight: InFlightRequests) {
    const { clock, endOfTurn, input, limits, logger } = context;
    this.#backend = new Backend(context);
    this.#services = etcdServices(this.#backend);
    this.#gateway = new JsonGateway(context, inFlight, ERRORS.stopped());
    this.#grpc = new GrpcServer({
      services: this.#services,
      clock,
      endOfTurn,
      input,
      maxMessageBytes: limits.maxRequestBytes,
      maxCallsPerConnection: limits.maxPendingPerConnection,
      maxBufferedRequestBytes: limits.maxBufferedRequestBytes,
      reads: READS,
      maxUnsentBytes: limits.maxConnectionBacklogBytes,
      stopped: ERRORS.stopped(),
      refused: ERRORS.nothingDone(),
      onClosed: context.disconnected,
      onBug: (error, method) =>
        logger.error({ err: error, method }, "a bug in the node: the call failed"),
    });
  }

  /** How many connections speak HTTP/2. */
  get connections(): number {
    return this.#grpc.connections;
  }

  /** How many WebSockets are open. */
  get sockets(): number {
    return this.#gateway.sockets;
  }

  /**
   * Takes an HTTP/2 connection. `refusal`: why none of its calls is served. `http1` serves the
   * connections of requests that are no gRPC.
   */
  accept(socket: Socket, refusal: Failure | null, http1: (socket: Socket) => void): void {
    const certificate = certificateName(socket);
    let inner: InnerConnections | null = null;
    this.#grpc.accept(socket, {
      certificate,
      serveOther: (stream, headers) => {
        inner ??= new InnerConnections(socket, http1);
        return passToHttp1(stream, headers, inner);
      },
      ...(refusal === null ? {} : { refusal: rpcError(refusal) }),
    });
  }

  addRoutes(app: FastifyInstance): void {
    this.#gateway.register(app, this.#services);
  }

  /** Ends waiting calls; resolves when all other gRPC calls are answered. */
  async drain(): Promise<void> {
    this.#gateway.stop();
    await this.#grpc.drain();
  }

  /** Closes everything that is left. */
  stop(): void {
    this.#grpc.stop();
    this.#gateway.close();
    this.#backend.close();
  }
}

function rpcError({ code, message }: Failure): RpcError {
  const status = code === "NOT_AUTHENTICATED" ? STATUS.unauthenticated : STATUS.failedPrecondition;
  return new RpcError(status, message);
}
