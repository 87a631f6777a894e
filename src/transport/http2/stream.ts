/** One request over HTTP/2 and its response: what is unsent and unread, and who reads. */
import type { StreamBuffers } from "./buffers.js";
import type { Headers } from "./headers.js";
import type { Sender } from "./sender.js";

/** Takes the body of a request, and learns what becomes of the response. */
export interface StreamReader {
  /** A part of the body: a view of a larger buffer. */
  data(bytes: Buffer): void;
  /** The request is complete. */
  end(): void;
  /** `write` had returned false, and everything has been sent since. */
  drained(): void;
  /** Request and response are complete, or the stream was reset. */
  closed(): void;
  /**
   * The connection holds too many bytes of requests, and this request must fail and release its
   * memory. Without this method the stream is reset.
   */
  overflowed?(limitBytes: number): void;
}

/** Of a request that is answered whatever its body is. */
export const DISCARD: StreamReader = { data() {}, end() {}, drained() {}, closed() {} };

/** The connection. */
export interface StreamOwner {
  readonly buffers: StreamBuffers;
  /** The client may send as much again as was read. */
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
  /** Received bytes that do not count as read, since the reader is paused. */
  unreadBytes = 0;
  /** Read bytes that the client has not been told of. */
  readBytes = 0;
  /** What is missing of the body; -1: its length is unknown. */
  missingBytes: number;
  isReading = true;
  /** The request is complete. */
  hasEnded = false;

  /** How many bytes the client accepts. */
  sendWindow: number;
  /** Unsent headers, as a block. */
  head: Buffer | null = null;
  readonly chunks: Buffer[] = [];
  chunkBytes = 0;
  /** Set: the response is complete, and ends with these unless they are empty. */
  trailers: Buffer | null = null;
  needsDrain = false;
  /** Bytes of the response that wait with its producer. */
  #upstreamBytes = 0;
  /** Nothing more is sent, and a reset follows. */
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

  /** Begins the response with a block of headers, before anything else is written. */
  respond(head: Buffer): void {
    this.head = head;
    this.#sender.ready(this);
  }

  /** False: much is unsent, and `drained` follows when everything has been sent. */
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

  /** Reports how many bytes of the request's body are in memory. This may fail any stream. */
  holdRequest(bodyBytes: number): void {
    if (!this.isClosed) this.#owner.buffers.requests.set(this, this.#headerBytes + bodyBytes);
  }

  /** Reports how many bytes of the response exist that were not passed to `write` yet. */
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

  /** Pauses the client, which can still send what its window allows, or lets it continue. */
  read(isReading: boolean): void {
    if (this.isReading === isReading) return;
    this.isReading = isReading;
    if (isReading) this.#owner.countRead(this);
  }

  /** Ends it without a complete response. */
  reset(code: number): void {
    this.#owner.reset(this, code);
  }
}
