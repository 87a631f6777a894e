/**
 * Serves `/v1/ws` by connecting WebSockets to sessions. It selects the subprotocol, decodes and
 * encodes frames, and closes dead connections. session.ts handles the messages.
 */

import { createServer, type IncomingMessage, type Server } from "node:http";
import type { Duplex } from "node:stream";
import websocket from "@fastify/websocket";
import type { FastifyInstance } from "fastify";
import {
  ALLOW_NO_CLUSTER_ID,
  applyMask,
  NO_CLUSTER_ID,
  type ServerMessage,
  SUBPROTOCOLS,
  type Subprotocol,
  takePlainFrames,
} from "holdfast-protocol";
import type { WebSocket } from "ws";
import type { Failure } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import { limitMemory, QUEUED_BYTES } from "../../transport/internals/ws-receiver.js";
import { unmaskWith } from "../../transport/internals/ws-unmask.js";
import { release } from "../../transport/memory/release.js";
import type { FieldCodec, Spelling } from "../calls/byte-strings.js";
import { RequestError } from "../calls/failure.js";
import type { ApiContext } from "../context.js";
import { namespaceOf } from "../http/namespace.js";
import { splitUrl } from "../http/path.js";
import { rejectOnSocket, webSocketSource } from "../http/socket.js";
import { NO_MEMORY } from "../overload/memory.js";
import { decodeFrame, LargeFrame, SLICE_BYTES } from "./frames.js";
import { JsonFrames } from "./json-frames.js";
import { type ClientActivity, Liveness } from "./liveness.js";
import { looksUrgent } from "./messages.js";
import { DecodeError, encodeMsgpack } from "./msgpack.js";
import { CLOSE, FrameSession, type SessionContext, type SessionSink } from "./session.js";
import { allowsStandby, IS_STANDBY } from "./standby-rule.js";

const NO_UPGRADE =
  "missing header `Upgrade: websocket`: /v1/ws accepts only WebSockets. A proxy in between must " +
  "forward Upgrade and Connection (nginx: proxy_http_version 1.1; " +
  'proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection "upgrade")';

const offered = (header: string | undefined): string[] =>
  (header ?? "")
    .split(",")
    .map(name => name.trim())
    .filter(name => name !== "");

/** etcd clients offer this subprotocol, followed by their token. */
const TOKEN = "Bearer";

const isOurs = (name: string): name is Subprotocol =>
  (SUBPROTOCOLS as readonly string[]).includes(name);

function rejectForeign(header: string | undefined): void {
  const names = offered(header);
  if (names.length === 0 || names.some(isOurs)) return;
  throw new RequestError({
    code: "INVALID_PARAMETER",
    message: `unknown subprotocol: offer ${SUBPROTOCOLS.join(" or ")}`,
    details: { parameter: "Sec-WebSocket-Protocol" },
  });
}

const allowsNoClusterId = (request: IncomingMessage): boolean =>
  allowsStandby(request) || (request.url ?? "").split(/[?&]/).includes(ALLOW_NO_CLUSTER_ID);

const isUsualHandshake = ({ method, url = "", headers }: IncomingMessage): boolean =>
  method === "GET" &&
  splitUrl(url).url === "/v1/ws" &&
  isOurs(headers["sec-websocket-protocol"] ?? "");

/**
 * Handles an error of a WebSocket. If ws is already sending a close code (1009 or 1002), the socket
 * must not be terminated, because the client would never receive the code.
 */
function terminateIfOpen(this: WebSocket): void {
  if (this.readyState === this.OPEN) this.terminate();
}

/** All WebSockets of one node, over all its listeners. */
export class WebSocketEndpoint {
  readonly #context: ApiContext;
  readonly #live = new Set<FrameSession>();
  /** The sessions that may stay on a standby. */
  readonly #operators = new WeakSet<FrameSession>();
  readonly #liveness: Liveness;
  readonly #sessions: Readonly<Record<Spelling, SessionContext>>;
  /** Remembered, because the coordinator's status is too expensive to read for each handshake. */
  #hasClusterId = false;

  constructor(context: ApiContext) {
    this.#context = context;
    const session = (codec: FieldCodec): SessionContext => ({ ...context, codec });
    this.#sessions = {
      json: session(context.jsonCodec),
      msgpack: session(context.msgpackCodec),
    };
    this.#liveness = new Liveness(context.clock, () => this.#dismissFromStandby());
  }

  get connections(): number {
    return this.#live.size;
  }

  /**
   * Adds the route to one listener. `upgrades` emits that listener's WebSocket upgrades.
   *
   * A whole fleet reconnects at once when a node fails, and routing through fastify is a large part
   * of a handshake's cost. The handshake of a client library therefore goes straight to `ws` if
   * `isAdmitted` returns true. Every other upgrade takes the route, which reports all errors.
   */
  register(
    app: FastifyInstance,
    upgrades: Server,
    isAdmitted: (request: IncomingMessage) => boolean,
  ): void {
    const routed = createServer();
    upgrades.on("upgrade", (request: IncomingMessage, stream: Duplex, head: Buffer) => {
      const isOpen = this.#knowsClusterId() && !this.#context.coordinator.isStandby;
      if (isUsualHandshake(request) && isOpen && isAdmitted(request))
        app.websocketServer.handleUpgrade(request, stream, head, socket => {
          socket.on("error", terminateIfOpen);
          this.#accept(socket, request, request.url ?? "");
        });
      else routed.emit("upgrade", request, stream, head);
    });
    void app.register(websocket, {
      options: {
        server: routed,
        maxPayload: this.#context.limits.maxFrameBytes,
        perMessageDeflate: false,
        handleProtocols: (names: Set<string>) =>
          [...names].find(isOurs) ?? (names.has(TOKEN) ? TOKEN : false),
      },
      // The plugin must not close the WebSockets. `stop` closes them and sends a reason.
      preClose: (done: () => void) => done(),
      errorHandler: (_error, socket) => terminateIfOpen.call(socket),
    });
    void app.register(async scope => {
      // Without this listener, ws would reject an invalid handshake with its own error message.
      scope.websocketServer.on("wsClientError", (error, socket, { url }) => {
        const message = `invalid WebSocket handshake: ${error.message}`;
        rejectOnSocket(this.#context, { code: "INVALID_REQUEST", message }, socket, {}, url);
      });
      scope.route({
        method: "GET",
        url: "/v1/ws",
        preValidation: async request => {
          rejectForeign(request.headers["sec-websocket-protocol"]);
          this.#rejectEarly(request.raw);
          if (this.#context.coordinator.isStandby && !allowsStandby(request.raw))
            throw new RequestError(IS_STANDBY);
        },
        handler: async () => {
          throw new RequestError({
            code: "INVALID_REQUEST",
            message: NO_UPGRADE,
          });
        },
        wsHandler: (socket, request) => this.#accept(socket, request.raw, request.originalUrl),
      });
    });
  }

  /** Notifies all clients of the shutdown, and closes their connections. */
  stop(): void {
    this.#liveness.stop();
    for (const session of this.#live) session.stop();
  }

  /**
   * Rejects connections until the node knows its cluster's ID, because a client would take the ID
   * of a later welcome for another cluster. Operators' tools may connect once the node has started.
   */
  #rejectEarly(request: IncomingMessage): void {
    if (this.#knowsClusterId()) return;
    const { state, awaitsFirstEntries, waitingFor } = this.#context.coordinator.status();
    const hasStarted = state !== "starting" || awaitsFirstEntries === true;
    if (hasStarted && allowsNoClusterId(request)) return;
    const message = hasStarted
      ? `the node serves no clients yet, because it is waiting for ${waitingFor ?? "a leader"}`
      : "the node is starting";
    throw new RequestError({ code: "UNAVAILABLE", message, details: {} });
  }

  /** Closes the connections that were opened before this node became a standby. */
  #dismissFromStandby(): void {
    if (!this.#context.coordinator.isStandby) return;
    for (const session of this.#live)
      if (!this.#operators.has(session)) session.fail(IS_STANDBY, CLOSE.tryAgain);
  }

  #knowsClusterId(): boolean {
    this.#hasClusterId ||= this.#context.coordinator.status().clusterId !== NO_CLUSTER_ID;
    return this.#hasClusterId;
  }

  #accept(socket: WebSocket, request: IncomingMessage, originalUrl: string): void {
    if (this.#live.size >= this.#context.limits.maxConnections) {
      socket.close(CLOSE.tryAgain, "TOO_MANY_CONNECTIONS");
      return;
    }
    const spelling = socket.protocol === "holdfast.v1.msgpack" ? "msgpack" : "json";
    const { input, limits, logger, clock, slices } = this.#context;
    const source = webSocketSource(socket, request);
    const stream: Duplex = request.socket;
    const maxBytes = limits.maxFrameBytes;
    takePlainFrames(socket, stream, { isMasked: true, maxBytes, concat: Buffer.concat });
    unmaskWith(socket, applyMask);
    const sent = (): void => {
      // A paused socket does not receive pongs. While the socket is paused, the client therefore
      // counts as alive as long as it keeps consuming the data that the node sends.
      if (socket.isPaused) client.isAlive = true;
      session.drained();
    };
    const json =
      spelling === "json"
        ? new JsonFrames({
            socket,
            slices,
            account: source.account,
            sent,
            grew: () => session.grew(),
            cannotEncode: error => {
              logger.error({ err: error }, "a frame could not be encoded");
              socket.terminate();
            },
          })
        : null;
    const sink = {
      ...sinkOf(socket, json, logger, sent),
      source,
      namespace: namespaceOf(originalUrl),
    };
    const session: FrameSession = new FrameSession(this.#sessions[spelling], sink);
    const client = this.#liveness.add(socket);
    this.#live.add(session);
    if (allowsStandby(request)) this.#operators.add(session);
    const receiver: Receiver = { session, source, spelling, client };
    const reject = (): void => {
      input.drop(source);
      this.#live.delete(session);
      session.fail(NO_MEMORY, CLOSE.tryAgain);
    };
    limitMemory({ socket, stream, account: source.account, clock, reject });
    socket.on("message", (data, isBinary) => this.#received(receiver, data as Buffer, isBinary));
    // The close event is queued behind the messages that arrived earlier.
    socket.on("close", () =>
      input.handle(source, () => {
        this.#live.delete(session);
        session.closed();
      }),
    );
  }

  /** Queues a frame for fair scheduling. The frame is charged until it has been handled. */
  #received(
    { session, source, spelling, client }: Receiver,
    frame: Buffer,
    isBinary: boolean,
  ): void {
    const { input, limits } = this.#context;
    const { account } = source;
    if (account.isEvicted) return;
    const isText = spelling === "msgpack" && !isBinary;
    const large = frame.length > SLICE_BYTES && !isText ? new LargeFrame(frame, spelling) : null;
    const bytes = frame.length + (large?.slices ?? 1) * QUEUED_BYTES;
    account.charge(bytes);
    if (large === null) {
      const receive = (): void => {
        client.isAlive = true;
        account.charge(-bytes);
        if (isText) session.fail(TEXT_FRAME, CLOSE.policy);
        else pass(session, () => decodeFrame(frame, spelling));
      };
      input.handleMessage(source, frame.length, () => looksUrgent(frame), receive);
      return;
    }
    input.handle(source, () => {
      client.isAlive = true;
      const failure = large.measure(limits.maxMessagesPerFrame, account.isAnonymous);
      const isTooLarge = failure?.code === "FRAME_TOO_LARGE";
      if (failure !== null) session.fail(failure, isTooLarge ? CLOSE.tooBig : CLOSE.policy);
    });
    for (let left = large.slices; left > 0; left -= 1)
      input.handle(source, () => {
        if (left === 1) account.charge(-bytes);
        if (session.isOpen) pass(session, () => large.next());
        if (left === 1 && !session.keepsMessages) release(frame);
      });
  }
}

interface Receiver {
  readonly session: FrameSession;
  readonly source: ClientSource;
  readonly spelling: Spelling;
  readonly client: ClientActivity;
}

const TEXT_FRAME: Failure = {
  code: "INVALID_FRAME",
  message: "unexpected text frame: holdfast.v1.msgpack uses binary frames",
};

/** Passes decoded messages to the session, or closes the session if they cannot be decoded. */
function pass(session: FrameSession, decode: () => unknown): void {
  let messages: unknown;
  try {
    messages = decode();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    session.fail({ code: "INVALID_FRAME", message: error.message }, CLOSE.policy);
    return;
  }
  session.receive(messages);
}

function sinkOf(
  socket: WebSocket,
  json: JsonFrames | null,
  logger: ApiContext["logger"],
  sent: () => void,
): SessionSink {
  const send = (messages: readonly ServerMessage[], bytes: number): void => {
    if (json !== null) json.send(messages, bytes);
    else if (socket.readyState === socket.OPEN) socket.send(encodeMsgpack(messages), sent);
  };
  return {
    send: (messages, bytes) => {
      try {
        send(messages, bytes);
      } catch (error) {
        logger.error({ err: error }, "a frame could not be encoded");
        throw error;
      }
    },
    bufferedBytes: () => socket.bufferedAmount + (json?.bytes ?? 0),
    close: (code, reason) => {
      if (json === null) socket.close(code, reason);
      else json.closeWith(() => socket.close(code, reason));
      // Skip the closing handshake, because a client that is not reading would never receive the
      // close frame.
      if (reason === "SLOW_READER") socket.terminate();
    },
  };
}
