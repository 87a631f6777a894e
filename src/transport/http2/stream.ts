/** The state of one HTTP/2 request and its response. */
import type { StreamBuffers } from "./buffers.js";
import type { Headers } from "./headers.js";
import type { Sender } from "./sender.js";

/** Receives the body of a request and notifications about its response. */
export interface StreamReader {
  /** Receives part of the body, as a view of a larger buffer. */
  data(bytes: Buffer): void;
  /** Called when the request is complete. */
  end(): void;
  /** Called after `write` returned false, once all queued data has been sent. */
  drained(): void;
  /** Called when the request and the response are complete, or the stream was reset. */
  closed(): void;
  /**
   * Called when the connection holds too much request data. The request must fail and release its
   * memory. If this method is absent, the stream is reset.
   */
  overflowed?(limitBytes: number): void;
}

/** The reader for a request whose body is ignored. */
export const DISCARD: StreamReader = { data() {}, end() {}, drained() {}, closed() {} };

/** The connection that a stream belongs to. */
export interface StreamOwner {
  readonly buffers: StreamBuffers;
  /** Adds the bytes that the reader has consumed back to the stream's receive window. */
  countRead(stream: Http2Stream): void;
  reset(stream: Http2Stream, code: number): void;
}

const HIGH_WATER_BYTES = 16 * 1024;
const NOTHING = Buffer.alloc(0);

export class Http2Stream {
  readonly id: number;
  readonly #owner: StreamOwner;
  readonly #sender: Sender;
  readonly #headerBytes: number;
  reader: StreamReader | null = null;

  /** How many bytes the client may send. */
  receiveWindow: number;
  /** Bytes that were received while the reader was paused. */
  unreadBytes = 0;
  /** Bytes that were read but not yet returned to the client's window. */
  readBytes = 0;
  /** The number of body bytes that are still expected, or -1 if the body's length is unknown. */
  missingBytes: number;
  isReading = true;
  /** Whether the request is complete. */
  hasEnded = false;

  /** How many bytes the server may send to the client. */
  sendWindow: number;
  /** The encoded response headers, until they are sent. */
  head: Buffer | null = null;
  readonly chunks: Buffer[] = [];
  chunkBytes = 0;
  /** Set when the response is complete. An empty buffer means that there are no trailers. */
  trailers: Buffer | null = null;
  needsDrain = false;
  /** Response bytes that are still buffered by their producer. */
  #upstreamBytes = 0;
  /** Whether the response was discarded and a reset is pending. */
  isAbandoned = false;
  isClosed = false;

  constructor(
    id: number,
    owner: StreamOwner,
    sender: Sender,
    receiveWindow: number,
    headers: Headers,
  ) {
    this.id = id;
    this.#owner = owner;
    this.#sender = sender;
    this.sendWindow = sender.initialWindow;
    this.receiveWindow = receiveWindow;
    this.missingBytes = headers.contentLength;
    this.#headerBytes = headers.bytes;
  }

  /** Starts the response with an encoded header block. Must be called before `write`. */
  respond(head: Buffer): void {
    this.head = head;
    this.#sender.ready(this);
  }

  /** Returns false if the caller should wait for `drained` before writing more. */
  write(bytes: Buffer): boolean {
    if (this.isClosed) return true;
    if (this.isAbandoned) return false;
    this.chunks.push(bytes);
    this.chunkBytes += bytes.length;
    this.needsDrain ||= this.chunkBytes > HIGH_WATER_BYTES;
    this.#sender.wrote(this);
    this.countUnsent();
    return !this.needsDrain;
  }

  /**
   * Reports how many bytes of the request's body are in memory. If the connection's limit is then
   * exceeded, this stream or another stream fails.
   */
  holdRequest(bodyBytes: number): void {
    if (!this.isClosed) this.#owner.buffers.requests.set(this, this.#headerBytes + bodyBytes);
  }

  /** Reports how many response bytes are buffered but not yet passed to `write`. */
  holdResponse(bytes: number): void {
    this.#upstreamBytes = bytes;
    this.countUnsent();
  }

  countUnsent(): void {
    if (this.isClosed || this.isAbandoned) return;
    this.#owner.buffers.responses.set(this, this.chunkBytes + this.#upstreamBytes);
  }

  /** Discards the unsent response. The caller must reset the stream. */
  abandon(): void {
    this.isAbandoned = true;
    this.needsDrain = true;
    this.chunks.length = 0;
    this.chunkBytes = 0;
    this.#sender.forget(this);
  }

  end(trailers: Buffer = NOTHING): void {
    this.trailers = trailers;
    this.#sender.ready(this);
  }

  /**
   * Pauses or resumes reading. While reading is paused, the client can still send until it has used
   * up the stream's window.
   */
  read(isReading: boolean): void {
    if (this.isReading === isReading) return;
    this.isReading = isReading;
    if (isReading) this.#owner.countRead(this);
  }

  /** Aborts the stream without completing the response. */
  reset(code: number): void {
    this.#owner.reset(this, code);
  }
}
