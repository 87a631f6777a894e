/**
 * Passes the requests of one call to its service, in order. While a request is queued, the call's
 * stream is not read, and HTTP/2 flow control stops the client. Even if a client sends a million
 * requests, each call therefore buffers at most one flow-control window of data. The total for all
 * calls of a connection is limited too (src/transport/http2/stream.ts).
 */

import { CALL_BYTES, NO_MEMORY } from "../../api/overload/memory.js";
import type { FairInput } from "../../transport/fairness/input.js";
import { DISCARD, type Http2Stream, type StreamReader } from "../../transport/http2/stream.js";
import { compact } from "../../transport/memory/compact.js";
import type { Http2Call } from "./call.js";
import type { MessageReader } from "./frames.js";
import type { RequestReader, RequestType } from "./method.js";
import { RpcError, STATUS } from "./status.js";

export interface RequestsOptions {
  readonly stream: Http2Stream;
  readonly call: Http2Call;
  readonly reader: MessageReader;
  readonly input: FairInput;
  /** Whether the call's messages renew leases. */
  readonly isKeepAlive: boolean;
  readonly type: RequestType<unknown>;
  readonly service: RequestReader<unknown>;
  /** Receives errors thrown by the service or the reader. */
  readonly fail: (error: unknown) => void;
}

export class CallRequests implements StreamReader {
  readonly #options: RequestsOptions;
  /** The message that is queued in `FairInput`. */
  #waiting: Buffer | null = null;
  #hasEnded = false;

  constructor(options: RequestsOptions) {
    this.#options = options;
    options.call.onReady(() => this.#proceed());
  }

  data(bytes: Buffer): void {
    const { call, reader } = this.#options;
    // Data that arrives after the call is over is discarded.
    if (call.isOver) return;
    reader.push(bytes);
    this.#proceed();
  }

  end(): void {
    this.#hasEnded = true;
    this.#proceed();
  }

  drained(): void {
    this.#options.call.drained();
  }

  closed(): void {
    this.#options.call.closed();
  }

  overflowed(limitBytes: number | null): void {
    const { stream, call } = this.#options;
    const message =
      limitBytes === null
        ? NO_MEMORY.message
        : `limit of ${limitBytes} bytes of unfinished requests reached on this connection; send fewer large requests at a time`;
    call.end(new RpcError(STATUS.resourceExhausted, message));
    // Detach the reader. The stream lives until the status is sent, and would otherwise keep the
    // call in memory through the reader.
    stream.reader = DISCARD;
  }

  #proceed(): void {
    const { stream, call, reader } = this.#options;
    if (this.#waiting === null) this.#passMessages();
    if (call.isOver) {
      this.#waiting = null;
      reader.clear();
    } else reader.keep();
    stream.holdRequest(reader.memoryBytes + (this.#waiting?.length ?? 0));
  }

  #passMessages(): void {
    const { stream, call, reader, fail } = this.#options;
    try {
      while (!call.isOver && call.isReady) {
        const message = reader.nextPacked();
        if (message === null) {
          this.#readOn();
          return;
        }
        this.#handle(message);
        if (this.#waiting !== null) break;
      }
    } catch (error) {
      fail(error);
    }
    stream.read(call.isOver);
  }

  /**
   * Passes a message to the service, immediately or when fair scheduling allows. Decompression is
   * part of that step, because a few kilobytes can expand to the largest message.
   */
  #handle(message: Buffer): void {
    const { call, reader, input, isKeepAlive, type, service, fail } = this.#options;
    const { account } = call.source;
    let isLater = false;
    this.#waiting = compact(message);
    const run = (): void => {
      if (isLater) account.charge(-CALL_BYTES);
      const waiting = this.#waiting;
      this.#waiting = null;
      try {
        if (waiting !== null && !call.isOver)
          service.message(decoded(type, reader.unpack(waiting)));
      } catch (error) {
        fail(error);
      }
      if (isLater) this.#proceed();
    };
    input.handleMessage(call.source, message.length, () => isKeepAlive, run);
    isLater = true;
    // The queue keeps the call in memory, even if the client resets the stream.
    if (this.#waiting !== null) account.charge(CALL_BYTES);
  }

  #readOn(): void {
    const { stream, reader, service } = this.#options;
    if (!this.#hasEnded) {
      stream.read(true);
      return;
    }
    this.#hasEnded = false;
    if (!reader.isComplete)
      throw new RpcError(STATUS.internal, "incomplete message at the end of the request");
    service.end();
  }
}

function decoded(type: RequestType<unknown>, bytes: Buffer): unknown {
  try {
    return type.decode(bytes);
  } catch (error) {
    if (error instanceof RpcError) throw error;
    const why = error instanceof Error ? error.message : "no message";
    throw new RpcError(STATUS.internal, `grpc: error unmarshalling request: ${why}`);
  }
}
