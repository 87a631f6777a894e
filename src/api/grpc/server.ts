/** gRPC over HTTP/2, on connections accepted by another listener. Serves any table of methods. */
import { AssertionError } from "../../base/assert.js";
import type { Cancel, Clock, EndOfTurn } from "../../base/ports.js";
import { Http2Connection } from "../http2/connection.js";
import type { Headers } from "../http2/headers.js";
import { encodeHeaders } from "../http2/hpack.js";
import type { Carrier } from "../http2/sender.js";
import { DISCARD, type Http2Stream, type StreamReader } from "../http2/stream.js";
import type { FairInput } from "../overload/input.js";
import { ClientSource } from "../overload/source.js";
import { Http2Call } from "./call.js";
import { parseTimeout } from "./deadline.js";
import { MessageReader } from "./frames.js";
import type { Method, RequestReader, Services, UnaryMethod } from "./method.js";
import { CallRequests } from "./requests.js";
import { RpcError, STATUS } from "./status.js";

/** A client that has vanished keeps its watches and queued lock requests for this long. */
const PING_EVERY_MS = 30_000;
const PING_WITHIN_MS = 20_000;

/** Not `application/grpc-web`, whose frames are different. */
const GRPC = /^application\/grpc(?:$|[+;])/;
const UNSUPPORTED_TYPE = encodeHeaders([[":status", "415"]]);

export interface GrpcOptions {
  readonly services: Services;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly input: FairInput;
  readonly maxMessageBytes: number;
  readonly maxCallsPerConnection: number;
  /** Requests of one connection that are incomplete or wait for their turn. */
  readonly maxBufferedRequestBytes: number;
  /**
   * Responses that a client has not read, apart from the largest. Above this limit reads are
   * rejected, and above twice the limit the streams with the most unsent data are reset.
   */
  readonly maxUnsentBytes: number;
  /** The paths of methods that change nothing and can have large responses. */
  readonly reads: ReadonlySet<string>;
  /** The error of calls in progress when the node stops. */
  readonly stopped: RpcError;
  /** The error of calls that arrive when it stops: they were not started. */
  readonly refused: RpcError;
  /** A connection is closed. */
  readonly onClosed: (source: ClientSource) => void;
  /** A call fails with a general error. Without `method`, its connection is closed. */
  readonly onBug: (error: unknown, method?: string) => void;
}

export interface AcceptOptions {
  /** The answer to all calls on the connection. */
  readonly refusal?: RpcError;
  /** Serves requests that are no gRPC. */
  readonly serveOther: (stream: Http2Stream, headers: Headers["values"]) => StreamReader;
  /** See `ClientSource`. */
  readonly certificate?: string | undefined;
}

interface Session {
  readonly source: ClientSource;
  readonly connection: Http2Connection;
  readonly calls: Set<Http2Call>;
  readonly serveOther: AcceptOptions["serveOther"];
  /** Why no call on it is served. */
  readonly refusal: RpcError | null;
}

export class GrpcServer {
  readonly #options: GrpcOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #sessions = new Map<Http2Connection, Session>();
  /** Calls that may wait as long as their callers do. */
  readonly #waiting = new Set<Http2Call>();
  #calls = 0;
  #isStopping = false;
  #whenIdle: () => void = () => {};

  constructor(options: GrpcOptions) {
    this.#options = options;
    this.#methods = new Map(
      [...options.services].flatMap(([service, methods]) =>
        [...methods].map(([name, method]) => [`/${service}/${name}`, method] as const),
      ),
    );
  }

  /** How many connections speak HTTP/2. */
  get connections(): number {
    return this.#sessions.size;
  }

  /** Takes a connection whose first bytes, which were put back, are those of HTTP/2. */
  accept(
    socket: Carrier & { readonly remoteAddress?: string | undefined },
    { refusal, certificate, serveOther }: AcceptOptions,
  ): void {
    const { clock, endOfTurn, maxCallsPerConnection, onClosed, onBug } = this.#options;
    const address = socket.remoteAddress ?? "";
    // Each call pauses its own stream: see requests.ts.
    const source = new ClientSource({ address, certificate, connection: socket });
    const connection: Http2Connection = new Http2Connection({
      socket,
      clock,
      endOfTurn,
      maxStreams: maxCallsPerConnection,
      maxRequestBytes: this.#options.maxBufferedRequestBytes,
      maxUnsentBytes: 2 * this.#options.maxUnsentBytes,
      onBug,
      onRequest: (stream, headers) => this.#serve(session, stream, headers),
      onClosed: () => {
        cancelPings();
        this.#sessions.delete(connection);
        onClosed(source);
      },
    });
    const session: Session = {
      source,
      connection,
      calls: new Set(),
      refusal: refusal ?? null,
      serveOther,
    };
    const cancelPings = this.#pingRegularly(session);
    this.#sessions.set(connection, session);
    if (this.#isStopping) connection.close();
  }

  /** Accepts no more calls, ends those that wait, and resolves when the others are answered. */
  async drain(): Promise<void> {
    this.#isStopping = true;
    for (const call of [...this.#waiting]) call.end(this.#options.stopped);
    for (const connection of this.#sessions.keys()) connection.close();
    if (this.#calls === 0) return;
    await new Promise<void>(resolve => {
      this.#whenIdle = resolve;
    });
  }

  /** Closes everything that is left. */
  stop(): void {
    for (const [connection, { calls }] of this.#sessions) {
      for (const call of [...calls]) call.end(this.#options.stopped);
      connection.close();
    }
  }

  /** Closes a connection whose client does not answer while it has calls. */
  #pingRegularly({ connection, calls }: Session): Cancel {
    const { clock } = this.#options;
    let cancel: Cancel;
    const later = (): void => {
      cancel = clock.after(PING_EVERY_MS, () => (calls.size > 0 ? ping() : later()));
    };
    const ping = (): void => {
      cancel = clock.after(PING_WITHIN_MS, () => connection.destroy());
      connection.ping(() => {
        cancel();
        later();
      });
    };
    later();
    return () => cancel();
  }

  #serve(session: Session, stream: Http2Stream, headers: Headers["values"]): StreamReader {
    const type = headers["content-type"] ?? "";
    if (!type.startsWith("application/grpc")) return session.serveOther(stream, headers);
    if (headers[":method"] !== "POST" || !GRPC.test(type)) {
      stream.respond(UNSUPPORTED_TYPE);
      stream.end();
      return DISCARD;
    }
    const path = headers[":path"] ?? "";
    const method = this.#methods.get(path) ?? this.#unknown(path);
    const responses = method instanceof RpcError ? NONE : method.response;
    const call = new Http2Call(stream, headers, session.source, responses);
    const refusal =
      method instanceof RpcError
        ? method
        : (this.#refusal(session, headers) ?? this.#unread(session, path));
    if (refusal !== null || method instanceof RpcError) {
      call.end(refusal ?? undefined);
      return DISCARD;
    }
    this.#track(session, call, method, headers);
    const fail = (error: unknown): void => {
      if (error instanceof AssertionError) throw error;
      if (!(error instanceof RpcError)) this.#options.onBug(error, path);
      call.fail(error);
    };
    // Many reads can begin before the first has a response, so the limit is checked again.
    const answer = (response: unknown): void => {
      const unread = this.#unread(session, path);
      if (unread === null) call.answer(response);
      else call.end(unread);
    };
    try {
      const { maxMessageBytes, input } = this.#options;
      return new CallRequests({
        stream,
        call,
        reader: new MessageReader(maxMessageBytes, headers["grpc-encoding"] === "gzip"),
        input,
        type: method.request,
        service: method.kind === "unary" ? one(method, call, answer, fail) : method.open(call),
        fail,
      });
    } catch (error) {
      fail(error);
      return DISCARD;
    }
  }

  #unknown(path: string): RpcError {
    const slash = path.indexOf("/", 1);
    const [service, name] = [path.slice(1, slash), path.slice(slash + 1)];
    const text = this.#options.services.has(service)
      ? `unknown method ${name} for service ${service}`
      : `unknown service ${service}`;
    return new RpcError(STATUS.unimplemented, text);
  }

  /** Why a call is refused; null: it is not. */
  #refusal({ calls, refusal }: Session, headers: Headers["values"]): RpcError | null {
    if (refusal !== null) return refusal;
    if (this.#isStopping) return this.#options.refused;
    const { maxCallsPerConnection: limit } = this.#options;
    if (calls.size >= limit)
      return new RpcError(
        STATUS.resourceExhausted,
        `limit of ${limit} calls in progress reached on this connection`,
      );
    const encoding = headers["grpc-encoding"] ?? "identity";
    if (encoding !== "identity" && encoding !== "gzip")
      return new RpcError(
        STATUS.unimplemented,
        `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`,
      );
    if (parseTimeout(headers["grpc-timeout"]) === undefined)
      return new RpcError(STATUS.internal, "malformed grpc-timeout");
    return null;
  }

  /** Returns the error for a read whose client has too much unread data, or else null. */
  #unread({ connection }: Session, path: string): RpcError | null {
    const { maxUnsentBytes, reads } = this.#options;
    if (!connection.buffers.responses.exceeds(maxUnsentBytes) || !reads.has(path)) return null;
    return new RpcError(
      STATUS.resourceExhausted,
      `limit of ${maxUnsentBytes} bytes of unread responses reached on this connection`,
    );
  }

  #track({ calls }: Session, call: Http2Call, method: Method, headers: Headers["values"]): void {
    const waits = method.kind === "stream" || method.waits === true;
    calls.add(call);
    if (waits) this.#waiting.add(call);
    this.#calls += 1;
    call.whenOver(() => {
      calls.delete(call);
      if (waits) this.#waiting.delete(call);
      this.#calls -= 1;
      if (this.#calls === 0) this.#whenIdle();
    });
    const deadlineMs = parseTimeout(headers["grpc-timeout"]);
    if (typeof deadlineMs === "number")
      call.expires(
        this.#options.clock.after(deadlineMs, () =>
          call.end(new RpcError(STATUS.deadlineExceeded, "context deadline exceeded")),
        ),
      );
  }
}

/** For a refused call, which encodes nothing. */
const NONE = { encode: () => Buffer.alloc(0), toJson: () => ({}) };

/** The reader of a call that has one request. */
function one(
  method: UnaryMethod<unknown, unknown>,
  call: Http2Call,
  answer: (response: unknown) => void,
  failed: (error: unknown) => void,
): RequestReader<unknown> {
  let isBegun = false;
  return {
    message(request) {
      if (isBegun) throw new RpcError(STATUS.internal, "too many requests: the method takes one");
      isBegun = true;
      method.handle(request, call).then(answer).catch(failed);
    },
    end() {
      if (!isBegun) throw new RpcError(STATUS.internal, "missing request");
    },
  };
}
