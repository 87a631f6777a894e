/**
 * The HTTP requests whose response is not complete, over all listeners of a node, and how many
 * bytes of their responses are unsent. When a client disconnects, Node notifies only the first
 * response of the connection; this class notifies the others (of pipelined requests) as well.
 *
 * The unsent responses of a connection are bounded. Node stops reading requests from a client that
 * does not read, but still handles those that it has read already. Above the limit reads are
 * refused (unary-calls.ts); above twice the limit the connection is closed. Event streams are not
 * counted here: see backlog.ts. Pipelined requests are limited in number and in bytes, since each
 * stays in memory until its response has been sent.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Failure } from "../../replica/coordinator/index.js";
import { plainFailure } from "../calls/failure.js";

export interface InFlightLimits {
  /** In flight on one connection. */
  readonly maxPendingPerConnection: number;
  readonly maxConnectionBacklogBytes: number;
  readonly maxBufferedRequestBytes: number;
  readonly maxRequestBytes: number;
}

/** Smaller responses are not counted: their number is limited. */
const COUNTED_BYTES = 1_024;
/** The memory of a string besides its characters. */
const STRING_BYTES = 32;

const tooManyBytes = (limitBytes: number): Failure => ({
  code: "TOO_MANY_REQUESTS",
  message: `limit of ${limitBytes} bytes of pipelined requests reached on this connection; wait for their responses`,
  details: { limitBytes },
});

/** One connection: its responses in the order of their requests. */
interface Pipeline {
  readonly socket: Socket;
  readonly responses: Set<ServerResponse>;
  /** Completed responses that are not sent yet. */
  unsentBytes: number;
  /** Requests that arrived behind an unanswered request. */
  requestBytes: number;
  whenIdle: (() => void) | null;
}

interface Pending {
  readonly pipeline: Pipeline;
  readonly callbacks: (() => void)[];
  readonly requestBytes: number;
  bytes: number;
}

export class InFlightRequests {
  readonly #limits: InFlightLimits;
  readonly #pending = new Map<ServerResponse, Pending>();
  readonly #pipelines = new WeakMap<Socket, Pipeline>();

  #stopping = false;
  #onEmpty: () => void = () => {};

  constructor(limits: InFlightLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** The node stops: no new request is accepted. */
  get stopping(): boolean {
    return this.#stopping;
  }

  /** Accepts no further requests; resolves when all accepted ones are complete. */
  async stop(): Promise<void> {
    this.#stopping = true;
    if (this.size === 0) return;
    await new Promise<void>(resolve => {
      this.#onEmpty = resolve;
    });
  }

  /** False if the response was sent, or the client has disconnected. */
  has(response: ServerResponse): boolean {
    return this.#pending.has(response);
  }

  /** Counts the request and returns null, or returns which limit of its connection it exceeds. */
  begin(request: IncomingMessage, response: ServerResponse): Failure | null {
    const { socket } = request;
    const { maxPendingPerConnection: limit, maxBufferedRequestBytes: limitBytes } = this.#limits;
    const pipeline = this.#on(socket);
    if (pipeline.responses.size >= limit)
      return { ...plainFailure("TOO_MANY_REQUESTS"), details: { limit } };
    if (pipeline.requestBytes > limitBytes) return tooManyBytes(limitBytes);
    if (socket.destroyed) return null;
    const requestBytes = pipeline.responses.size === 0 ? 0 : this.#bytesOf(request);
    pipeline.requestBytes += requestBytes;
    pipeline.responses.add(response);
    this.#pending.set(response, { pipeline, callbacks: [], requestBytes, bytes: 0 });
    response.once("close", () => this.#over(response));
    return null;
  }

  /** A response's body, or a part of it, is ready and will be sent in its turn. */
  given(response: ServerResponse, bytes: number): void {
    const pending = bytes < COUNTED_BYTES ? undefined : this.#pending.get(response);
    if (pending === undefined) return;
    const { pipeline } = pending;
    pending.bytes += bytes;
    pipeline.unsentBytes += bytes;
    // A single response may have any size: it does not mean that the client is slow.
    const isAlone = pipeline.unsentBytes === pending.bytes;
    if (pipeline.unsentBytes > 2 * this.#limits.maxConnectionBacklogBytes && !isAlone)
      this.#cut(pipeline);
  }

  /** Whether its connection has so much unsent data that reads are refused. */
  isUnread(response: ServerResponse): boolean {
    const unsentBytes = this.#pending.get(response)?.pipeline.unsentBytes ?? 0;
    return unsentBytes > this.#limits.maxConnectionBacklogBytes;
  }

  /** Calls back once when the response was sent or the client has disconnected; at once if so. */
  whenOver(response: ServerResponse, callback: () => void): void {
    const pending = this.#pending.get(response);
    if (pending === undefined) callback();
    else pending.callbacks.push(callback);
  }

  /** Calls back when all requests on the connection are answered; never, if it closes before. */
  whenIdle({ socket }: IncomingMessage, callback: () => void): void {
    const pipeline = this.#on(socket);
    if (pipeline.responses.size === 0) callback();
    else
      pipeline.whenIdle = () => {
        if (!socket.destroyed) callback();
      };
  }

  /** A body of unknown length counts as the longest that is allowed. */
  #bytesOf({ url = "", headers, rawHeaders }: IncomingMessage): number {
    const { maxRequestBytes } = this.#limits;
    const isChunked = headers["transfer-encoding"] !== undefined;
    const bodyBytes = isChunked ? maxRequestBytes : Number(headers["content-length"] ?? 0);
    let bytes = url.length + Math.min(bodyBytes, maxRequestBytes);
    for (const text of rawHeaders) bytes += text.length + STRING_BYTES;
    return bytes;
  }

  #on(socket: Socket): Pipeline {
    const known = this.#pipelines.get(socket);
    if (known !== undefined) return known;
    const pipeline: Pipeline = {
      socket,
      responses: new Set(),
      unsentBytes: 0,
      requestBytes: 0,
      whenIdle: null,
    };
    this.#pipelines.set(socket, pipeline);
    socket.once("close", () => this.#end(pipeline));
    return pipeline;
  }

  /**
   * At once, so that nothing more is produced for it before its socket reports that it is closed.
   */
  #cut(pipeline: Pipeline): void {
    pipeline.socket.destroy();
    this.#end(pipeline);
  }

  #end(pipeline: Pipeline): void {
    for (const response of [...pipeline.responses]) this.#over(response);
  }

  #over(response: ServerResponse): void {
    const pending = this.#pending.get(response);
    if (pending === undefined) return;
    const { pipeline, callbacks, bytes } = pending;
    this.#pending.delete(response);
    pipeline.responses.delete(response);
    pipeline.unsentBytes -= bytes;
    pipeline.requestBytes -= pending.requestBytes;
    for (const callback of callbacks) callback();
    if (pipeline.responses.size === 0) this.#notifyIdle(pipeline);
    if (this.size === 0) this.#onEmpty();
  }

  #notifyIdle(pipeline: Pipeline): void {
    const { whenIdle } = pipeline;
    pipeline.whenIdle = null;
    whenIdle?.();
  }
}
