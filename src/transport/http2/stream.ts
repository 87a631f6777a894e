/** The state of one HTTP/2 request and its response. */
import type { EndOfTurn } from "../../base/ports.js";
import type { Account, Kind } from "../memory/account.js";
import type { Headers } from "./headers.js";
import { ERROR } from "./protocol.js";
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
   * Called when the request must fail and release its memory. `limitBytes` is the connection's
   * limit on request data, or null if the node's budget is used up. If this method is absent, the
   * stream is reset.
   */
  overflowed?(limitBytes: number | null): void;
}

/** The reader for a request whose body is ignored. */
export const DISCARD: StreamReader = { data() {}, end() {}, drained() {}, closed() {} };

/**
 * The limits on the total memory of a connection's streams. Flow control alone is not enough,
 * because it limits neither the incomplete requests that the server has already read nor the
 * responses that the client has not read.
 */
export interface StreamLimits {
  /** The memory limit for request headers and for request bodies that are incomplete or queued. */
  readonly maxRequestBytes: number;
  /** The memory limit for unsent responses, not counting the largest response. */
  readonly maxUnsentBytes: number;
}

/** The connection that a stream belongs to. */
export interface StreamOwner {
  readonly account: Account;
  readonly limits: StreamLimits;
  readonly endOfTurn: EndOfTurn;
  /** Adds the bytes that the reader has consumed back to the stream's receive window. */
  countRead(stream: Http2Stream): void;
  reset(stream: Http2Stream, code: number): void;
}

/** The heap usage of a stream, without its headers and its reader. */
const STREAM_BYTES = 768;
/** The overhead of each buffer of a response. */
const CHUNK_BYTES = 128;
const HIGH_WATER_BYTES = 16 * 1024;
const NOTHING = Buffer.alloc(0);

export class Http2Stream {
  readonly id: number;
  /** The stream's part of the connection's account. It is closed together with the stream. */
  readonly account: Account;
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
  /** Set once the request may take effect, which can be before the client has ended the stream. */
  isExecuting = false;

  /** How many bytes the server may send to the client. */
  sendWindow: number;
  /** The encoded response headers, until they are sent. */
  head: Buffer | null = null;
  readonly chunks: Buffer[] = [];
  /** The unsent bytes of the chunks. */
  chunkBytes = 0;
  /** The bytes of the first chunk that have been sent. */
  chunkOffset = 0;
  /** Set by a writer that no longer uses its chunks, which are then freed as they are sent. */
  ownsChunks = false;
  /** Set when the response is complete. An empty buffer means that there are no trailers. */
  trailers: Buffer | null = null;
  needsDrain = false;
  #hasResponse = false;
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
    this.account = owner.account.openPart(true);
    this.account.onEvicted = exceeded => this.#evicted(exceeded);
    this.account.charge(STREAM_BYTES);
  }

  /** Starts the response with an encoded header block. Must be called before `write`. */
  respond(head: Buffer): void {
    this.head = head;
    this.#hasResponse = true;
    this.account.charge(head.length);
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
    this.#hold("requestBytes", this.#headerBytes + bodyBytes, this.#owner.limits.maxRequestBytes);
  }

  /** Reports how many response bytes are buffered but not yet passed to `write`. */
  holdResponse(bytes: number): void {
    this.#upstreamBytes = bytes;
    this.countUnsent();
  }

  countUnsent(): void {
    const bytes = this.chunkBytes + this.chunks.length * CHUNK_BYTES + this.#upstreamBytes;
    this.#hold("responseBytes", bytes, this.#owner.limits.maxUnsentBytes);
  }

  #hold(kind: Kind, bytes: number, limitBytes: number): void {
    const growth = bytes - this.account[kind];
    this.account.chargeAs(kind, growth);
    if (growth > 0) this.#owner.account.enforce(kind, limitBytes);
  }

  #evicted(exceeded: Kind | null): void {
    if (this.isClosed || this.isAbandoned) return;
    const { limits, endOfTurn } = this.#owner;
    const isIncomplete = !this.hasEnded && !this.#hasResponse;
    const isRequest = exceeded === "requestBytes" || (exceeded === null && isIncomplete);
    // A rejection tells the client that nothing was applied.
    if (isRequest && !this.isExecuting) {
      if (this.reader?.overflowed === undefined) this.reset(ERROR.enhanceYourCalm);
      else this.reader.overflowed(exceeded === null ? null : limits.maxRequestBytes);
      return;
    }
    this.#abandon();
    // The reset is deferred, because a service does not expect its call to close during a write.
    // The error code INTERNAL_ERROR tells clients that the outcome is unknown. It also makes etcd
    // clients resume their watches.
    endOfTurn.schedule(() => this.reset(ERROR.internal));
  }

  /** Discards the unsent response. */
  #abandon(): void {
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
