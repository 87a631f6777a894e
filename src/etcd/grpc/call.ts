/** A gRPC call on an HTTP/2 stream. It sends the call's responses and final status. */
import type { Cancel } from "../../base/ports.js";
import type { Caller, CallMemory } from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import { encodeHeaders, type ResponseHeaders } from "../../transport/http2/hpack.js";
import type { Pings } from "../../transport/http2/pings.js";
import type { Http2Client } from "../../transport/http2/server.js";
import type { Http2Stream } from "../../transport/http2/stream.js";
import { PREFIX_BYTES, writePrefix } from "./frames.js";
import {
  ENCODED_PARTS,
  type ResponseType,
  type RpcCall,
  type RpcStream,
  type WithParts,
} from "./method.js";
import { encodeStatusMessage, RpcError, STATUS } from "./status.js";

const HEADERS: ResponseHeaders = [
  [":status", "200"],
  ["content-type", "application/grpc"],
];
const NO_PARTS: readonly Uint8Array[] = [];
const ENCODED_HEADERS = encodeHeaders(HEADERS);
/**
 * The response headers for a rejected call. The headers list the supported encodings, in case the
 * call was rejected for using an unsupported compression.
 */
const REFUSAL: ResponseHeaders = [...HEADERS, ["grpc-accept-encoding", "identity,gzip"]];
const SUCCESS: ResponseHeaders = [["grpc-status", "0"]];
const ENCODED_SUCCESS = encodeHeaders(SUCCESS);

const trailersOf = (error: RpcError | undefined): ResponseHeaders =>
  error === undefined
    ? SUCCESS
    : [
        ["grpc-status", String(error.code)],
        ["grpc-message", encodeStatusMessage(error.message)],
      ];

export class Http2Call implements RpcStream<unknown> {
  readonly metadata: RpcCall["metadata"];
  readonly source: ClientSource;
  caller: Caller | null = null;
  memory: CallMemory | undefined = undefined;
  readonly #stream: Http2Stream;
  readonly #pings: Pings;
  readonly #responses: ResponseType<unknown>;
  #whenOver: (() => void)[] = [];
  #isOver = false;
  #hasBegun = false;
  #isPaused = false;
  #whenReady: () => void = () => {};
  #whenDrained: () => void = () => {};
  #cancelDeadline: Cancel | null = null;

  constructor(
    stream: Http2Stream,
    metadata: RpcCall["metadata"],
    { source, connection }: Http2Client,
    responses: ResponseType<unknown>,
  ) {
    this.#stream = stream;
    this.metadata = metadata;
    this.source = source;
    this.#pings = connection.pings;
    this.#responses = responses;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  whenOver(callback: () => void): void {
    if (this.#isOver) callback();
    else this.#whenOver.push(callback);
  }

  /**
   * One round trip is not enough, because a client may write the reply to a ping ahead of a
   * RST_STREAM that it has already queued, as gRPC's C core does.
   */
  receiveCancellation(): Promise<void> {
    return new Promise(resolve => {
      if (!this.#isOver) this.whenOver(this.#pings.after(2, resolve));
      this.whenOver(resolve);
    });
  }

  /** Registers the deadline's timer, which is cancelled if the call finishes first. */
  expires(cancel: Cancel): void {
    this.#cancelDeadline = cancel;
  }

  encodePart(fields: object): Uint8Array {
    return this.#responses.encode(fields);
  }

  /** Sends the response of a unary call and finishes the call. */
  answer(response: unknown): void {
    if (this.#isOver) return;
    this.#stream.ownsChunks = true;
    this.#write(response);
    this.#stream.end(ENCODED_SUCCESS);
    this.#over();
  }

  send(response: unknown): boolean {
    if (this.#isOver) return true;
    return this.#write(response);
  }

  #write(response: unknown): boolean {
    const body = this.#responses.encode(response, PREFIX_BYTES);
    const parts = (response as WithParts)[ENCODED_PARTS] ?? NO_PARTS;
    let length = body.length - PREFIX_BYTES;
    for (const part of parts) length += part.length;
    writePrefix(body, length);
    if (!this.#hasBegun) this.#stream.respond(ENCODED_HEADERS);
    this.#hasBegun = true;
    let hasRoom = this.#stream.write(body);
    for (const part of parts) hasRoom = this.#stream.write(part as Buffer);
    return hasRoom;
  }

  onDrain(callback: () => void): void {
    this.#whenDrained = callback;
  }

  pause(paused: boolean): void {
    this.#isPaused = paused;
    if (!paused) this.#whenReady();
  }

  /** False while the service has paused the call or the client is not reading its responses. */
  get isReady(): boolean {
    return !this.#isPaused && !this.#stream.needsDrain;
  }

  /**
   * Registers a callback that runs whenever the call may have become ready, and when the call
   * finishes.
   */
  onReady(callback: () => void): void {
    this.#whenReady = callback;
  }

  end(error?: RpcError): void {
    if (this.#isOver) return;
    const trailers = trailersOf(error);
    if (this.#hasBegun) this.#stream.end(encodeHeaders(trailers));
    else {
      this.#stream.respond(encodeHeaders([...REFUSAL, ...trailers]));
      this.#stream.end();
    }
    this.#over();
  }

  /** Fails the call with an error that its service threw. */
  fail(error: unknown): void {
    const isMeant = error instanceof RpcError;
    this.end(isMeant ? error : new RpcError(STATUS.internal, "internal error, see the node's log"));
  }

  /** Called when the queued responses have been sent. */
  drained(): void {
    this.#whenDrained();
    this.#whenReady();
  }

  /** Called when either side has closed the stream. */
  closed(): void {
    this.#over();
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelDeadline?.();
    const callbacks = this.#whenOver;
    this.#whenOver = [];
    for (const callback of callbacks) callback();
    this.#whenReady();
  }
}
