/**
 * The client listeners of a node. This module connects the transports to the native API, etcd's
 * APIs and the metrics. Tests can use it with their own coordinator.
 */
import type { Socket } from "node:net";
import type { FastifyBaseLogger, FastifyInstance } from "fastify";
import { type ApiContext, type ApiContextOptions, makeApiContext } from "../../api/context.js";
import { addBackup } from "../../api/http/backup.js";
import { Callers } from "../../api/http/callers.js";
import { InFlightRequests } from "../../api/http/in-flight.js";
import { addKeyspace } from "../../api/http/keyspace.js";
import { addOperations } from "../../api/http/operations.js";
import {
  makeServer,
  SERVER_TIMES,
  type ServerTimes,
  upgradeAdmission,
} from "../../api/http/server.js";
import { addService } from "../../api/http/service.js";
import { sourceOf } from "../../api/http/socket.js";
import { EventStreams } from "../../api/http/streams.js";
import { UnaryCalls } from "../../api/http/unary-calls.js";
import { webSocketUpgrades } from "../../api/http/upgrades.js";
import { addWatch } from "../../api/http/watch.js";
import { addWebUi } from "../../api/http/web-ui.js";
import { WebSocketEndpoint } from "../../api/websocket/endpoint.js";
import { EtcdV2Api } from "../../etcd/v2-api.js";
import { ETCD_VERSION } from "../../etcd/v3/maintenance.js";
import { EtcdV3Api } from "../../etcd/v3-api.js";
import type { Durations } from "../../metrics/histogram.js";
import { Latencies } from "../../metrics/latency.js";
import { type CertificateExpiries, Metrics } from "../../metrics/metrics.js";
import { addMetrics, serveOnlyMetrics } from "../../metrics/routes.js";
import type { AcceptorMethod } from "../../transport/acceptors.js";
import { Http2Server } from "../../transport/http2/server.js";
import { parseInSlices } from "../../transport/internals/pipelining.js";
import { sharePort } from "../../transport/port-sharing.js";
import { socketHandshakes } from "../../transport/socket-handshakes.js";
import { type SocketThreadOptions, SocketThreads } from "../../transport/sockets/index.js";
import { shared, withOwnPort } from "../../transport/sockets/shared-port.js";
import { type ApiTls, type ClientTls, TlsAcceptor } from "../../transport/tls.js";
import { oldGeneration } from "../heap.js";
import { hostsIn } from "../tls/certificates.js";
import { connectionCheck, grpcCheck } from "./connection-check.js";
import {
  backlogFor,
  clientConnections,
  http2Routes,
  openAccount,
  trackConnection,
} from "./connections.js";
import { Shutdown } from "./shutdown.js";

export { Durations } from "../../metrics/histogram.js";
export type { ApiTls, FastifyBaseLogger as ApiLogger };

export interface ListenOptions {
  readonly host: string;
  /** Port 0 selects a free port, which is reported in `addresses`. */
  readonly port: number;
  /** Whether requests without TLS are rejected. */
  readonly requiresTls?: boolean;
  /** Whether remote clients are served only while access control is enabled. */
  readonly requiresAccessControl?: boolean;
  /** Whether the listener serves only metrics and health checks. */
  readonly onlyMetrics?: boolean;
}

export interface ApiOptions extends ApiContextOptions {
  /** The addresses to listen on. There must be at least one. */
  readonly listen: readonly ListenOptions[];
  /** If absent, no listener supports TLS. */
  readonly tls?: ApiTls | undefined;
  /** This option and the next two provide values for `/metrics`. See `MetricsSources`. */
  readonly certificateExpiries?: CertificateExpiries;
  readonly freeDiskBytes?: () => number | null;
  readonly diskSyncs?: Durations;
  readonly allowedOrigins: readonly string[];
  /**
   * Additional host names that requests may use for this node. IP literals, `localhost`, the
   * hosts in `listen` and the names in the certificate are always allowed.
   */
  readonly allowedHosts: readonly string[];
  readonly times?: Partial<ServerTimes>;
  /** If absent, the main thread owns the client sockets. */
  readonly socketThreads?: SocketThreadOptions | undefined;
  /** If absent, a listener of the main thread accepts one connection per iteration. */
  readonly acceptors?: AcceptorMethod | undefined;
  /**
   * The maximum number of sockets across all listeners and protocols. Further connections are
   * closed immediately. If null or absent, only each listener's `limits.maxConnections` applies.
   */
  readonly maxSockets?: number | null;
}

export interface Api {
  /** The addresses, in the order of `listen`. */
  readonly addresses: readonly { readonly host: string; readonly port: number }[];
  /**
   * Rejects new requests, notifies clients of the shutdown, and gives requests in flight half a
   * second to finish. The coordinator must still be running.
   */
  drain(): Promise<void>;
  /**
   * Replaces the certificates for future handshakes. If `endConnections` is true, existing
   * connections are closed gradually over ten seconds. If the certificates are invalid, throws
   * Node's error and changes nothing.
   */
  setCertificates(certificates: ApiTls["certificates"], endConnections: boolean): void;
  /** Returns the used part of the memory budget for clients. */
  memoryBytes(): number;
  /** Drains if necessary, responds to all remaining requests and closes all connections. */
  stop(): Promise<void>;
}

/**
 * Starts the listeners. If one of them cannot start, closes everything and rejects with Node's
 * error, such as `EADDRINUSE`.
 */
export async function startApi(options: ApiOptions): Promise<Api> {
  const latencies = new Latencies();
  const context = makeApiContext(options, latencies.observe);
  const callers = allowedCallers(options);
  const inFlight = new InFlightRequests(context.limits);
  const unaryCalls = new UnaryCalls(context, inFlight);
  const streams = new EventStreams(context, unaryCalls, inFlight);
  const etcdV2 = new EtcdV2Api(context, unaryCalls, inFlight);
  const sockets = new WebSocketEndpoint(context);
  const handshakes = socketHandshakes(context.clock, context.endOfTurn);
  const connections = () => ({
    websocket: sockets.connections + etcd.sockets,
    stream: streams.size + etcdV2.waits,
    grpc: http2.connections,
    socket: open.size,
  });
  const maxConnections =
    options.maxSockets ?? context.limits.maxConnections * options.listen.length;
  const threads = await socketThreads(options, context, maxConnections);
  // Clients usually share one listener, so a second listener does not make room for more of them.
  const reachable = Math.min(maxConnections, context.limits.maxConnections);
  const sources = { ...options, latencies, connections, handshakes, threads, oldGeneration };
  const metrics = new Metrics(context, { ...sources, maxConnections: reachable });
  const times = { ...SERVER_TIMES, ...options.times };
  const etcd = new EtcdV3Api(context, inFlight);
  const http2 = http2Server(context);
  const acceptors: ClientTls[] = [];
  const connected = (socket: Socket): void =>
    trackConnection(context, socket, openAccount(context, socket));
  const backups = new Set<object>();
  const apps = options.listen.map((listener, at) => {
    const checkConnection = connectionCheck(options, listener);
    const app = makeServer(context, callers, inFlight, times, checkConnection);
    const inThreads = threads?.serve(app.server);
    if (options.tls)
      acceptors.push(inThreads ?? new TlsAcceptor(options.tls, context.clock, handshakes));
    const serveHttp1 = sharePort(app.server, context.clock, times.headersTimeoutMs, {
      http2: (socket, http1) => {
        const refusal = grpcCheck(listener, checkConnection, socket);
        const routes = http2Routes(context, client => etcd.openGrpc(client, refusal), http1);
        http2.accept(socket, sourceOf({ socket }).account, routes);
      },
      tls: acceptors[at],
      handshakes,
      onHttp1: socket => parseInSlices(socket, sourceOf({ socket }), context.slices),
    });
    app.server.on("connection", connected);
    acceptors[at]?.onDecrypted(connected);
    if (listener.onlyMetrics) return serveOnlyMetrics(app, context, metrics);
    const upgrades = webSocketUpgrades(app.server, serveHttp1, context.input, inFlight);
    sockets.register(app, upgrades, upgradeAdmission(callers, inFlight, checkConnection));
    void app.register(async scope => {
      addOperations(scope, context, unaryCalls, streams);
      addKeyspace(scope, context, unaryCalls);
      addWatch(scope, context, streams);
      addService(scope, context, ETCD_VERSION);
      addMetrics(scope, context, metrics);
      addWebUi(scope, context);
      addBackup(scope, context, inFlight, backups);
      etcd.addRoutes(scope);
      etcdV2.addRoutes(scope);
    });
    return app;
  });
  const { open, copies } = clientConnections(apps, options, maxConnections, context);
  const endpoints = { unaryCalls, streams, sockets, etcd, etcdV2, metrics, copies };
  const shutdown = new Shutdown({ ...endpoints, context, apps, open, inFlight, http2, threads });
  const addresses = await listenAll(apps, options, context, shutdown);
  const setCertificates = certificateSetter(acceptors, callers);
  const memoryBytes = (): number => context.memory.usedBytes;
  return {
    addresses,
    setCertificates,
    memoryBytes,
    drain: () => shutdown.drain(),
    stop: () => shutdown.stop(),
  };
}

function allowedCallers({
  allowedOrigins,
  allowedHosts,
  listen,
  coordinator,
  tls,
}: ApiOptions): Callers {
  const hosts = [...allowedHosts, ...listen.map(({ host }) => host)];
  const callers = new Callers(
    { origins: allowedOrigins, hosts },
    () => coordinator.status().memberUrls ?? [],
  );
  if (tls !== undefined) callers.setCertifiedHosts(hostsIn(tls.certificates));
  return callers;
}

const http2Server = ({
  clock,
  endOfTurn,
  input,
  slices,
  limits,
  logger,
  disconnected,
}: ApiContext): Http2Server =>
  new Http2Server({
    clock,
    endOfTurn,
    input,
    slices,
    maxStreams: limits.maxPendingPerConnection,
    maxRequestBytes: limits.maxBufferedRequestBytes,
    maxUnsentBytes: 2 * limits.maxConnectionBacklogBytes,
    onClosed: disconnected,
    onBug: err => logger.error({ err }, "internal error while handling a call"),
  });

const socketThreads = async (
  { socketThreads: wanted, tls }: ApiOptions,
  { clock, logger }: ApiContext,
  maxSockets: number,
): Promise<SocketThreads | null> =>
  wanted === undefined
    ? null
    : SocketThreads.start(wanted, { clock, logger, tls: tls ?? null, maxSockets });

const certificateSetter =
  (acceptors: readonly ClientTls[], callers: Callers): Api["setCertificates"] =>
  (certificates, endConnections) => {
    for (const acceptor of acceptors) acceptor.setCertificates(certificates);
    callers.setCertifiedHosts(hostsIn(certificates));
    if (endConnections) for (const acceptor of acceptors) acceptor.endConnections();
  };

/**
 * Starts the listeners in order. If a listener fails to start, stops everything and rethrows the
 * error.
 */
async function listenAll(
  apps: readonly FastifyInstance[],
  { listen: wanted, acceptors }: ApiOptions,
  context: ApiContext,
  shutdown: Shutdown,
): Promise<Api["addresses"]> {
  const addresses = [];
  try {
    for (const [at, app] of apps.entries())
      addresses.push(await listen(app, wanted[at], acceptors === "reusePort", context));
  } catch (error) {
    await shutdown.stop();
    throw error;
  }
  return addresses;
}

async function listen(
  app: FastifyInstance,
  wanted: ListenOptions | undefined,
  sharesPort: boolean,
  { logger, limits }: ApiContext,
): Promise<{ host: string; port: number }> {
  if (wanted === undefined) throw new Error("a listener has no address");
  const { host, port: wantedPort, requiresTls = false } = wanted;
  const listenTextResolver = (address: string): string =>
    `Server listening at ${requiresTls ? address.replace(/^http:/, "https:") : address}`;
  const backlog = backlogFor(limits.maxConnections);
  const given = { host, port: wantedPort, backlog, listenTextResolver };
  if (!sharesPort) await app.listen(given);
  else
    await withOwnPort({ host, port: wantedPort }, port => app.listen(shared({ ...given, port })));
  // Without a handler, an error from accepting a connection would crash the node. A lack of file
  // descriptors does not arrive here, because libuv then closes the waiting connections silently.
  app.server.on("error", err => logger.error({ err }, "cannot accept a connection"));
  const address = app.server.address();
  const port = typeof address === "object" && address !== null ? address.port : wanted.port;
  return { host: wanted.host, port };
}

export type { ApiContext, ServerTimes };
