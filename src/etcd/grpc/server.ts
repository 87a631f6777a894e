/** Serves a table of gRPC methods on the streams that the HTTP/2 server hands over. */
import { decodedBytes } from "../../api/calls/measure.js";
import { NO_MEMORY, purposeOf } from "../../api/overload/memory.js";
import { AssertionError } from "../../base/assert.js";
import { LinkedList } from "../../base/linked-list.js";
import type { Clock } from "../../base/ports.js";
import type { FairInput } from "../../transport/fairness/input.js";
import type { Headers } from "../../transport/http2/headers.js";
import { encodeHeaders } from "../../transport/http2/hpack.js";
import type { GrpcHandler, Http2Client } from "../../transport/http2/server.js";
import { DISCARD, type Http2Stream, type StreamReader } from "../../transport/http2/stream.js";
import { CallCharge } from "../../transport/memory/account.js";
import type { Purpose } from "../../transport/memory/pool.js";
import { Http2Call } from "./call.js";
import { parseTimeout } from "./deadline.js";
import { MessageReader } from "./frames.js";
import type { Method, RequestReader, Services, UnaryMethod } from "./method.js";
import { CallRequests } from "./requests.js";
import { RpcError, STATUS } from "./status.js";

/** Excludes `application/grpc-web`, which uses different framing. */
const GRPC = /^application\/grpc(?:$|[+;])/;
/** The heap usage of a call that waits or streams, without its stream and its messages. */
const RPC_BYTES = 6 * 1024;
const UNSUPPORTED_TYPE = encodeHeaders([[":status", "415"]]);
/** The methods that the memory budget prefers, like the native operations that they resemble. */
const PREFERRED: ReadonlyMap<string, Purpose> = new Map([
  ["/etcdserverpb.Lease/LeaseKeepAlive", purposeOf("lease.keepalive")],
  ["/etcdserverpb.Lease/LeaseRevoke", purposeOf("lease.revoke")],
  ["/etcdserverpb.KV/DeleteRange", purposeOf("kv.delete")],
  ["/v3lockpb.Lock/Unlock", purposeOf("lock.release")],
  ["/v3electionpb.Election/Resign", purposeOf("election.resign")],
]);

const mayWait = (method: Method): boolean => method.kind === "stream" || method.waits === true;

export interface GrpcOptions {
  readonly services: Services;
  readonly clock: Clock;
  readonly input: FairInput;
  readonly maxMessageBytes: number;
  readonly maxCallsPerConnection: number;
  /**
   * Read calls are rejected while a connection's unread responses exceed this many bytes. The
   * largest response is not counted.
   */
  readonly maxUnsentBytes: number;
  /** The paths of methods that change nothing and can have large responses. */
  readonly reads: ReadonlySet<string>;
  /** The error for calls that are in progress when the node stops. */
  readonly stopped: RpcError;
  /** The error for calls that arrive during shutdown and are never started. */
  readonly refused: RpcError;
  /** Reports an unexpected error. The call fails with a generic error. */
  readonly onBug: (error: unknown, method: string) => void;
}

interface Session extends Http2Client {
  readonly calls: LinkedList<Http2Call>;
  /** Returns the error with which calls on the connection currently fail, or null. */
  readonly refusal: () => RpcError | null;
}

export class GrpcServer {
  readonly #options: GrpcOptions;
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #sessions = new Set<Session>();
  /** Calls that may wait indefinitely. */
  readonly #waiting = new LinkedList<Http2Call>();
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

  /**
   * Serves the calls of a new connection. A call fails if `refusal` returns an error.
   */
  open({ source, connection }: Http2Client, refusal: Session["refusal"]): GrpcHandler {
    const session: Session = { source, connection, calls: new LinkedList(), refusal };
    this.#sessions.add(session);
    return {
      hasCalls: () => session.calls.size > 0,
      serve: (stream, headers) => this.#serve(session, stream, headers),
      closed: () => void this.#sessions.delete(session),
    };
  }

  /** Rejects new calls, fails waiting calls, and resolves when all other calls have finished. */
  async drain(): Promise<void> {
    this.#isStopping = true;
    for (const call of this.#waiting.all()) call.end(this.#options.stopped);
    if (this.#calls === 0) return;
    await new Promise<void>(resolve => {
      this.#whenIdle = resolve;
    });
  }

  /** Fails the calls that are still in progress. */
  stop(): void {
    for (const { calls } of this.#sessions)
      for (const call of calls.all()) call.end(this.#options.stopped);
  }

  #serve(session: Session, stream: Http2Stream, headers: Headers["values"]): StreamReader {
    if (headers[":method"] !== "POST" || !GRPC.test(headers["content-type"] ?? "")) {
      stream.respond(UNSUPPORTED_TYPE);
      stream.end();
      return DISCARD;
    }
    const path = headers[":path"] ?? "";
    const method = this.#methods.get(path) ?? this.#unknown(path);
    const responses = method instanceof RpcError ? NONE : method.response;
    const call = new Http2Call(stream, headers, session, responses);
    const preferred = PREFERRED.get(path);
    const isLasting = !(method instanceof RpcError) && mayWait(method);
    const purpose = preferred ?? (isLasting ? "lasting" : "normal");
    const refusal =
      method instanceof RpcError
        ? method
        : (this.#refusal(session, headers) ??
          this.#unread(session, path) ??
          charged(stream, purpose));
    if (refusal !== null || method instanceof RpcError) {
      call.end(refusal ?? undefined);
      return DISCARD;
    }
    this.#track(session, call, method, headers);
    if (method.kind === "stream") call.memory = new CallCharge(stream.account, RPC_BYTES);
    const fail = (error: unknown): void => {
      if (error instanceof AssertionError) throw error;
      if (!(error instanceof RpcError)) this.#options.onBug(error, path);
      call.fail(error);
    };
    // Check the limit on unread responses again. Many reads can pass the first check together,
    // before any of them has a response.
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
        isKeepAlive: preferred === "keepAlive",
        type: method.request,
        service:
          method.kind === "unary"
            ? one(method, { call, stream, purpose }, answer, fail)
            : method.open(call),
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

  /** Returns the error for a call that must be rejected, and otherwise null. */
  #refusal({ calls, refusal }: Session, headers: Headers["values"]): RpcError | null {
    const ofConnection = refusal();
    if (ofConnection !== null) return ofConnection;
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

  /**
   * Returns an error if the call is a read and its client has too much unread data, or else null.
   */
  #unread({ connection }: Session, path: string): RpcError | null {
    const { maxUnsentBytes, reads } = this.#options;
    const { account } = connection;
    if (account.responseBytes === 0 || !reads.has(path)) return null;
    if (!account.exceeds("responseBytes", maxUnsentBytes))
      return account.admits(0) ? null : noMemory();
    return new RpcError(
      STATUS.resourceExhausted,
      `limit of ${maxUnsentBytes} bytes of unread responses reached on this connection`,
    );
  }

  #track({ calls }: Session, call: Http2Call, method: Method, headers: Headers["values"]): void {
    const link = calls.add(call);
    const waiting = mayWait(method) ? this.#waiting.add(call) : null;
    this.#calls += 1;
    call.whenOver(() => {
      calls.remove(link);
      if (waiting !== null) this.#waiting.remove(waiting);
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

const noMemory = (): RpcError => new RpcError(STATUS.resourceExhausted, NO_MEMORY.message);

/** Charges a new call. Returns an error if the node's memory budget has no room for the call. */
function charged({ account }: Http2Stream, purpose: Purpose): RpcError | null {
  if (!account.admits(RPC_BYTES, purpose)) return noMemory();
  if (purpose === "keepAlive") account.spare(true);
  account.charge(RPC_BYTES);
  return null;
}

/** A placeholder response type for calls to unknown methods, which never send a message. */
const NONE = { encode: () => Buffer.alloc(0), toJson: () => ({}) };

interface UnaryCall {
  readonly call: Http2Call;
  readonly stream: Http2Stream;
  readonly purpose: Purpose;
}

/** Creates the request reader for a unary call. */
function one(
  method: UnaryMethod<unknown, unknown>,
  { call, stream, purpose }: UnaryCall,
  answer: (response: unknown) => void,
  failed: (error: unknown) => void,
): RequestReader<unknown> {
  const { account } = stream;
  // A range without a limit has a single response, which may contain the whole state.
  account.allowLargeResponse();
  return {
    message(request) {
      if (stream.isExecuting)
        throw new RpcError(STATUS.internal, "too many requests: the method takes only one");
      stream.isExecuting = true;
      // The service keeps the request and the parameters that it converts the request to.
      const bytes = 2 * decodedBytes(request);
      account.charge(bytes);
      if (!account.admitsDecoded(purpose)) throw noMemory();
      call.memory = new CallCharge(account, RPC_BYTES + bytes);
      method.handle(request, call).then(answer).catch(failed);
    },
    end() {
      if (!stream.isExecuting) throw new RpcError(STATUS.internal, "missing request");
    },
  };
}
