/**
 * The interface between services and their transports, gRPC and the JSON gateway. Services depend
 * only on these types.
 */
import type { Caller, CallMemory } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import type { RpcError } from "./status.js";

/** Decodes request messages of one type. Both methods throw on invalid input. */
export interface RequestType<Message> {
  decode(bytes: Uint8Array): Message;
  fromJson(json: unknown): Message;
}

/** Encodes response messages of one type. */
export interface ResponseType<Message> {
  /** The result begins with `headroom` bytes that the caller must overwrite. */
  encode(message: Message, headroom?: number): Buffer;
  toJson(message: Message): object;
}

/**
 * The property of a response that holds bytes that were encoded in advance. Over gRPC, they follow
 * the response's other fields, because protobuf merges concatenated messages. The JSON gateway
 * accepts parts only in a unary response, where the only part is the whole body. The parts of a
 * unary response are freed once they have been sent, so they must not be shared.
 */
export const ENCODED_PARTS = Symbol("encoded parts");

export interface WithParts {
  readonly [ENCODED_PARTS]?: readonly Uint8Array[];
}

/** A call in progress, as its service sees it. */
export interface RpcCall {
  /** The client's headers, with lowercase names. */
  readonly metadata: Readonly<Record<string, string | string[] | undefined>>;
  /** The client connection, for fair scheduling. */
  readonly source: ClientSource;
  /** The authenticated caller. It is set before the service receives the call. */
  caller: Caller | null;
  /** The call's share of the memory budget, which the transport sets. */
  memory?: CallMemory | undefined;
  /** Whether the call was answered, cancelled, timed out or disconnected. */
  readonly isOver: boolean;
  /**
   * Runs `callback` once, when the call finishes. If the call has already finished, `callback` runs
   * immediately.
   */
  whenOver(callback: () => void): void;
  /**
   * Waits for a cancellation that may be on its way. If the call is not over afterwards, its client
   * was still waiting when this method was called. Absent if the transport cannot ask the client.
   */
  receiveCancellation?(): Promise<void>;
  /**
   * Encodes some fields of the response in advance; see {@link ENCODED_PARTS}. It is absent if the
   * transport can encode only whole responses.
   */
  encodePart?(fields: object): Uint8Array;
}

/** A call with any number of responses. */
export interface RpcStream<Response> extends RpcCall {
  /** Returns false if the caller should wait for `onDrain` before sending more. */
  send(response: Response): boolean;
  /** Registers a callback that runs each time the unsent data has drained. */
  onDrain(callback: () => void): void;
  /**
   * Pauses or resumes the client's requests. After a pause, the service may still receive a few
   * requests that had already arrived.
   */
  pause(paused: boolean): void;
  /** Finishes the call with `error`, or successfully if no error is given. */
  end(error?: RpcError): void;
}

/** Receives the requests of a stream. */
export interface RequestReader<Request> {
  message(request: Request): void;
  /** Called when the client has finished sending. The client can still receive responses. */
  end(): void;
}

export interface UnaryMethod<Request, Response> {
  readonly kind: "unary";
  /** Whether the method may wait indefinitely. Such calls are cancelled when the node stops. */
  readonly waits?: boolean;
  readonly request: RequestType<Request>;
  readonly response: ResponseType<Response>;
  /** Rejects with {@link RpcError}; any other error is a bug. */
  handle(request: Request, call: RpcCall): Promise<Response>;
}

export interface StreamMethod<Request, Response> {
  readonly kind: "stream";
  readonly request: RequestType<Request>;
  readonly response: ResponseType<Response>;
  open(stream: RpcStream<Response>): RequestReader<Request>;
}

// biome-ignore lint/suspicious/noExplicitAny: a table holds methods of all messages.
export type Method = UnaryMethod<any, any> | StreamMethod<any, any>;

/** Maps each full service name to that service's methods, which are keyed by method name. */
export type Services = ReadonlyMap<string, ReadonlyMap<string, Method>>;
