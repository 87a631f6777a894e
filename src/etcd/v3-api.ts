/**
 * Serves etcd's v3 API on the node's listeners, over gRPC and as JSON over HTTP/1.1 and WebSockets.
 */
import type { FastifyInstance } from "fastify";
import type { ApiContext } from "../api/context.js";
import type { InFlightRequests } from "../api/http/in-flight.js";
import type { Failure } from "../replica/coordinator/index.js";
import type { GrpcHandler, Http2Client } from "../transport/http2/server.js";
import { JsonGateway } from "./gateway/gateway.js";
import type { Services } from "./grpc/method.js";
import { GrpcServer } from "./grpc/server.js";
import { RpcError, STATUS } from "./grpc/status.js";
import { Backend, ERRORS, etcdServices } from "./v3/services.js";

const READS: ReadonlySet<string> = new Set([
  "/etcdserverpb.KV/Range",
  "/etcdserverpb.KV/RangeStream",
]);

export class EtcdV3Api {
  readonly #backend: Backend;
  readonly #services: Services;
  readonly #grpc: GrpcServer;
  readonly #gateway: JsonGateway;

  constructor(context: ApiContext, inFlight: InFlightRequests) {
    const { clock, input, limits, logger } = context;
    this.#backend = new Backend(context);
    this.#services = etcdServices(this.#backend);
    this.#gateway = new JsonGateway(context, inFlight, ERRORS.stopped());
    this.#grpc = new GrpcServer({
      services: this.#services,
      clock,
      input,
      maxMessageBytes: limits.maxRequestBytes,
      maxCallsPerConnection: limits.maxPendingPerConnection,
      reads: READS,
      maxUnsentBytes: limits.maxConnectionBacklogBytes,
      stopped: ERRORS.stopped(),
      refused: ERRORS.nothingDone(),
      onBug: (error, method) =>
        logger.error({ err: error, method }, "internal error while handling a call"),
    });
  }

  /** The number of open WebSockets. */
  get sockets(): number {
    return this.#gateway.sockets;
  }

  /**
   * Serves gRPC on a new HTTP/2 connection. A call fails if `refusal` returns a failure.
   */
  openGrpc(client: Http2Client, refusal: () => Failure | null): GrpcHandler {
    return this.#grpc.open(client, () => {
      const failure = refusal();
      return failure === null ? null : rpcError(failure);
    });
  }

  addRoutes(app: FastifyInstance): void {
    this.#gateway.register(app, this.#services);
  }

  /** Fails waiting calls, and resolves when all other gRPC calls have finished. */
  async drain(): Promise<void> {
    this.#gateway.stop();
    await this.#grpc.drain();
  }

  /** Fails all remaining calls and closes the backend. */
  stop(): void {
    this.#grpc.stop();
    this.#gateway.close();
    this.#backend.close();
  }
}

function rpcError({ code, message }: Failure): RpcError {
  if (code === "UNAVAILABLE") return ERRORS.nothingDone();
  const status = code === "NOT_AUTHENTICATED" ? STATUS.unauthenticated : STATUS.failedPrecondition;
  return new RpcError(status, message);
}
