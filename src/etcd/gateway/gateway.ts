/**
 * Serves etcd's v3 services as JSON over HTTP and WebSockets, at the paths of etcd's gRPC gateway.
 */

import type { IncomingMessage } from "node:http";
// Adds `wsHandler` to the types of routes.
import type {} from "@fastify/websocket";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { LIMITS } from "holdfast-protocol";
import type { WebSocket } from "ws";
import { RequestError } from "../../api/calls/failure.js";
import { jsonText } from "../../api/calls/json-text.js";
import { decodedBytes, hasTooManyValues, TOO_MANY_VALUES } from "../../api/calls/measure.js";
import type { ApiContext } from "../../api/context.js";
import type { InFlightRequests } from "../../api/http/in-flight.js";
import { callChargeOf, chargeDecoded } from "../../api/http/memory.js";
import { pathOf } from "../../api/http/path.js";
import { handleRequest } from "../../api/http/socket.js";
import { CALL_BYTES, NO_MEMORY } from "../../api/overload/memory.js";
import { Liveness } from "../../api/websocket/liveness.js";
import { AssertionError } from "../../base/assert.js";
import { LinkedList } from "../../base/linked-list.js";
import { limitMemory, QUEUED_BYTES } from "../../transport/internals/ws-receiver.js";
import { CallCharge } from "../../transport/memory/account.js";
import type { Method, RequestReader, Services, StreamMethod } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import { parseAll, parseExactly } from "./exact-json.js";
import { JsonCall } from "./http-call.js";
import { unlessLateRelease } from "./late-releases.js";
import { JSON_PATHS } from "./paths.js";
import { JsonSocketCall } from "./websocket-call.js";

/** `routedUrl` rewrites the prefixes of older etcd versions to this prefix. */
const ROOT = "/v3/";
/** Larger than the native limit, because base64 makes values a third longer. */
const BODY_BYTES = 3 * 1024 * 1024;
const MESSAGES_PER_STEP = 100;

type AnyStream = StreamMethod<unknown, unknown>;
type GatewayCall = JsonCall | JsonSocketCall;

export class JsonGateway {
  readonly #context: ApiContext;
  readonly #inFlight: InFlightRequests;
  readonly #stopped: RpcError;
  readonly #liveness: Liveness;
  readonly #calls = new LinkedList<GatewayCall>();
  /** Calls that may wait indefinitely. */
  readonly #waiting = new LinkedList<GatewayCall>();

  /** `stopped` is the error that calls in progress receive when the node stops. */
  constructor(context: ApiContext, inFlight: InFlightRequests, stopped: RpcError) {
    this.#context = context;
    this.#inFlight = inFlight;
    this.#stopped = stopped;
    this.#liveness = new Liveness(context.clock);
  }

  /** The number of open WebSockets. */
  get sockets(): number {
    return this.#liveness.size;
  }

  register(app: FastifyInstance, services: Services): void {
    for (const [path, service, name] of JSON_PATHS) {
      const method = services.get(service)?.get(name);
      if (method === undefined) throw new Error(`there is no ${service}/${name}`);
      const url = `${ROOT}${path}`;
      app.post(url, { bodyLimit: BODY_BYTES }, (request, reply) => {
        const bytes = (request.body as Buffer | undefined)?.length ?? 0;
        unlessLateRelease(this.#context, name, request.raw.socket, () =>
          handleRequest(this.#context.input, request.raw, bytes, () =>
            this.#serve(method, request, reply),
          ),
        );
      });
      if (method.kind === "unary") continue;
      app.route({
        method: "GET",
        url,
        handler: async (request, reply) => rejectGet(pathOf(request.originalUrl), reply),
        wsHandler: (socket, request) => this.#serveSocket(method, socket, request.raw),
      });
    }
  }

  /** Fails the calls that may wait indefinitely. */
  stop(): void {
    for (const call of this.#waiting.all()) call.end(this.#stopped);
  }

  /** Fails all remaining calls. */
  close(): void {
    this.#liveness.stop();
    for (const call of this.#calls.all()) call.end(this.#stopped);
  }

  #serve(method: Method, request: FastifyRequest, reply: FastifyReply): void {
    const call = new JsonCall(reply, method.response, this.#inFlight);
    this.#track(method, call);
    const fail = (error: unknown): void => this.#fail(call, error);
    try {
      const body = request.body as Buffer | undefined;
      request.body = undefined;
      if (method.kind === "unary") {
        const message = messageIn(method, body);
        admit(call, request.raw, 2 * decodedBytes(message));
        method
          .handle(message, call)
          .then(response => call.answer(response))
          .catch(fail);
        return;
      }
      const messages = messagesIn(method, body);
      admit(call, request.raw, decodedBytes(messages));
      // Each message may start a call, and none of these calls keeps the whole body.
      call.memory = new CallCharge(call.source.account, CALL_BYTES);
      this.#pass(call, method.open(call), messages, 0);
    } catch (error) {
      fail(error);
    }
  }

  /** Passes a body's messages in steps of fair scheduling, because each may start a watch. */
  #pass(
    call: JsonCall,
    requests: RequestReader<unknown>,
    messages: readonly unknown[],
    at: number,
  ): void {
    const end = at + MESSAGES_PER_STEP;
    try {
      for (const message of messages.slice(at, end)) if (!call.isOver) requests.message(message);
      if (!call.isOver && end >= messages.length) requests.end();
    } catch (error) {
      this.#fail(call, error);
    }
    if (call.isOver || end >= messages.length) return;
    const { endOfTurn, input } = this.#context;
    endOfTurn.schedule(() =>
      input.handle(call.source, () => this.#pass(call, requests, messages, end)),
    );
  }

  /** A WebSocket carries one streaming call, and each frame is one request. */
  #serveSocket(method: AnyStream, socket: WebSocket, request: IncomingMessage): void {
    const client = this.#liveness.add(socket);
    const call = new JsonSocketCall(socket, request, method.response, client, this.#context);
    this.#track(method, call);
    call.whenOver(() => this.#context.disconnected(call.source));
    const fail = (error: unknown): void => this.#fail(call, error);
    const { account } = call.source;
    call.memory = new CallCharge(account, CALL_BYTES);
    const { clock, input } = this.#context;
    const reject = (): void => call.end(noMemory());
    limitMemory({ socket, stream: request.socket, account, clock, reject });
    try {
      const requests = method.open(call);
      socket.on("message", data => {
        if (call.isOver || account.isEvicted) return;
        client.isAlive = true;
        const bytes = (data as Buffer).length + QUEUED_BYTES;
        account.charge(bytes);
        input.handle(call.source, () => {
          account.charge(-bytes);
          if (call.isOver) return;
          try {
            requests.message(messageIn(method, data as Buffer));
          } catch (error) {
            fail(error);
          }
        });
      });
    } catch (error) {
      fail(error);
    }
  }

  #track(method: Method, call: GatewayCall): void {
    const waits = method.kind === "stream" || method.waits === true;
    const link = this.#calls.add(call);
    const waiting = waits ? this.#waiting.add(call) : null;
    call.whenOver(() => {
      this.#calls.remove(link);
      if (waiting !== null) this.#waiting.remove(waiting);
    });
  }

  #fail(call: GatewayCall, error: unknown): void {
    if (error instanceof AssertionError) throw error;
    if (!(error instanceof RpcError))
      this.#context.logger.error({ err: error }, "internal error while handling a call");
    call.fail(error);
  }
}

const noMemory = (): RpcError => new RpcError(STATUS.resourceExhausted, NO_MEMORY.message);

/** Charges a decoded body. Throws if the memory budget has no room for the call. */
function admit(call: JsonCall, request: IncomingMessage, bytes: number): void {
  if (!chargeDecoded(request, bytes)) throw noMemory();
  call.memory = callChargeOf(request);
}

function rejectGet(path: string, reply: FastifyReply): never {
  void reply.header("allow", "POST");
  throw new RequestError({
    code: "METHOD_NOT_ALLOWED",
    message: `${path} supports POST, and GET only to open a WebSocket`,
    details: { allow: "POST" },
  });
}

/** Decodes the body, regardless of its Content-Type. An empty body is an empty object. */
const messageIn = (method: Method, body: Buffer | undefined): unknown =>
  decoding(body, () => {
    const text = body === undefined ? "" : jsonText(body);
    return method.request.fromJson(text === "" ? {} : parseExactly(text));
  });

/** Decodes the body of a streaming call, which may contain several messages. */
const messagesIn = (method: Method, body: Buffer | undefined): readonly unknown[] =>
  decoding(body, () => {
    const values = parseAll(body === undefined ? "" : jsonText(body), LIMITS.messagesPerFrame);
    return (values.length === 0 ? [{}] : values).map(json => method.request.fromJson(json));
  });

function decoding<Result>(body: Buffer | undefined, decode: () => Result): Result {
  if (body !== undefined && hasTooManyValues(body))
    throw new RpcError(STATUS.resourceExhausted, TOO_MANY_VALUES);
  try {
    return decode();
  } catch (error) {
    const why = error instanceof Error ? error.message : "the body cannot be read";
    throw new RpcError(STATUS.invalidArgument, why);
  }
}
