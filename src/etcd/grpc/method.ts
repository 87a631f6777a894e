/**
 * A remote procedure, independent of its transport: HTTP/2 (server.ts) or JSON over HTTP/1.1.
 * Services use only this interface.
 */
import type { Caller } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import type { RpcError } from "./status.js";

/** The type of received messages. Both methods throw on invalid input. */
export interface RequestType<Message> {
  decode(bytes: Uint8Array): Message;
  fromJson(json: unknown): Message;
}

/** The type of sent messages. */
export interface ResponseType<Message> {
  encode(message: Message): Uint8Array;
  toJson(message: Message): object;
}

/** A call in progress, as its service sees it. */
export interface RpcCall {
  /** The client's headers, names in lower case. */
  readonly metadata: Readonly<Record<string, string | string[] | undefined>>;
  /** The client whose share of the node it uses. */
  readonly source: ClientSource;
  /** Who calls; null until that was found out, before the service gets the call. */
  caller: Caller | null;
  /** Answered, cancelled, past its deadline, or disconnected. */
  readonly isOver: boolean;
  /** Calls back once when the call is over, and at once if it is. */
  whenOver(callback: () => void): void;
}

/** A call with any number of responses. */
export interface RpcStream<Response> extends RpcCall {
  /** False: much data is unsent, and `onDrain` reports when it has been sent. */
  send(response: Response): boolean;
  /** Called each time unsent data has been sent. */
  onDrain(callback: () => void): void;
  /** Stops or resumes the client's requests; a few may have arrived already. */
  pause(paused: boolean): void;
  /** The last call; without an error the status is success. */
  end(error?: RpcError): void;
}

/** Takes the requests of a stream. */
export interface RequestReader<Request> {
  message(request: Request): void;
  /** The client sends no more, but still reads. */
  end(): void;
}

export interface UnaryMethod<Request, Response> {
  readonly kind: "unary";
  /** It may wait as long as its caller does, and is cancelled when the node stops. */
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

/** Methods by name, within services by their full name. */
export type Services = ReadonlyMap<string, ReadonlyMap<string, Method>>;
