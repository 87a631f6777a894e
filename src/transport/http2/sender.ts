/**
 * Sends all output of a connection in one write at the end of the event-loop iteration. Streams are
 * served round-robin, one frame at a time, as far as flow control and the socket allow.
 */

import type { Duplex } from "node:stream";
import { type EndOfTurn, STAGE } from "../../base/ports.js";
import { type Account, PIECE_BYTES } from "../memory/account.js";
import { releasableCopy, release } from "../memory/release.js";
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES,
  DEFAULT_WINDOW,
  ERROR,
  FLAG,
  FRAME,
  FRAME_HEADER_BYTES,
  MAX_WINDOW,
  writeFrameHeader,
} from "./protocol.js";
import type { Http2Stream } from "./stream.js";

/** While the socket holds more than this many unsent bytes, responses wait in their streams. */
const MAX_UNSENT_BYTES = 256 * 1024;
/**
 * The limit for unsent control frames, such as replies to pings. Only a client that does not read
 * from its socket reaches this limit.
 */
const MAX_CONTROL_BYTES = 1024 * 1024;
/** The memory of a control frame until it is written. */
const CONTROL_FRAME_BYTES = 128;
/**
 * An HPACK instruction that sets the dynamic table size to 0. A client that has changed its table
 * size limit may require this instruction.
 */
const EMPTY_TABLE = Buffer.of(0x20);

/**
 * A scratch buffer for all connections. Sharing is safe because each connection fills the buffer
 * and copies the contents synchronously.
 */
const frames = Buffer.allocUnsafeSlow(64 * 1024);
let length = 0;

/** The part of a socket that a connection needs. It must not use written bytes after the callback. */
export type Carrier = Pick<
  Duplex,
  "on" | "write" | "cork" | "uncork" | "end" | "destroy" | "pause" | "resume"
>;

export interface SenderOptions {
  readonly socket: Carrier;
  readonly endOfTurn: EndOfTurn;
  /** Is charged for the frames that have left their streams but have not been sent. */
  readonly account: Account;
  /** Called when part of a response is queued. */
  readonly onWrite: () => void;
  /** Called with the size of each DATA frame that is sent. */
  readonly onData: (bytes: number) => void;
  /** Called when a response has been sent completely. */
  readonly onEnd: (stream: Http2Stream) => void;
  /** Called when a callback throws. Frames may have been lost, so the connection must be closed. */
  readonly onError: (error: unknown) => void;
}

export class Sender {
  readonly #options: SenderOptions;
  /** The send window of new streams. */
  initialWindow = DEFAULT_WINDOW;
  #window = DEFAULT_WINDOW;
  readonly #ready = new Set<Http2Stream>();
  /** Streams that are waiting for the connection's window. */
  readonly #blocked = new Set<Http2Stream>();
  /** Whole frames that are not part of a response. */
  #control: Buffer[] = [];
  #controlBytes = 0;
  #unsentBytes = 0;
  #isScheduled = false;
  #isStopped = false;
  #whenDone: (() => void) | null = null;
  #mustResetTable = false;
  readonly #send = (): void => {
    try {
      this.#flush();
    } catch (error) {
      this.#options.onError(error);
    }
  };

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** Schedules a stream that has data to send. */
  ready(stream: Http2Stream): void {
    if (stream.isClosed || stream.isAbandoned) return;
    this.#ready.add(stream);
    this.#schedule();
  }

  wrote(stream: Http2Stream): void {
    this.#options.onWrite();
    this.ready(stream);
  }

  /** Sends a frame ahead of all queued data. */
  control(frame: Buffer): void {
    this.#control.push(frame);
    this.#controlBytes += frame.length;
    this.#options.account.charge(CONTROL_FRAME_BYTES);
    this.#schedule();
  }

  /** Whether the client keeps sending frames that need a reply, without reading the replies. */
  get isOverfull(): boolean {
    return this.#controlBytes + this.#unsentBytes > MAX_CONTROL_BYTES;
  }

  forget(stream: Http2Stream): void {
    this.#ready.delete(stream);
    this.#blocked.delete(stream);
  }

  /** Applies a WINDOW_UPDATE for the connection. */
  widen(bytes: number): void {
    this.#window += bytes;
    if (this.#window > MAX_WINDOW)
      throw new ConnectionError(ERROR.flowControl, "the connection's window is too large");
    if (this.#blocked.size > 0) this.#schedule();
  }

  resetTable(): void {
    this.#mustResetTable = true;
  }

  /** Calls `done` when all output has been passed to the socket. Nothing is sent afterwards. */
  end(done: () => void): void {
    this.#whenDone = done;
    this.#schedule();
  }

  /** Stops sending permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#ready.clear();
    this.#blocked.clear();
  }

  #flush(): void {
    this.#isScheduled = false;
    if (this.#isStopped) return;
    // Reset the shared buffer. If another connection's flush threw an exception, leftover data must
    // not leak into this connection.
    length = 0;
    const { socket } = this.#options;
    socket.cork();
    for (const frame of this.#control) {
      this.#reserve(frame.length);
      length += frame.copy(frames, length);
    }
    this.#options.account.charge(-this.#control.length * CONTROL_FRAME_BYTES);
    this.#control = [];
    this.#controlBytes = 0;
    while (this.#unsentBytes + length < MAX_UNSENT_BYTES) {
      const stream = this.#next();
      if (stream === undefined) break;
      this.#sendPart(stream);
    }
    this.#write();
    socket.uncork();
    if (this.#whenDone === null) return;
    this.stop();
    this.#whenDone();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.endOfTurn.schedule(this.#send, STAGE.responses);
  }

  #next(): Http2Stream | undefined {
    const from = this.#window > 0 && this.#blocked.size > 0 ? this.#blocked : this.#ready;
    for (const stream of from) {
      from.delete(stream);
      return stream;
    }
    return undefined;
  }

  /**
   * Sends the stream's headers and at most one DATA frame. Ends the stream if the response is
   * complete.
   */
  #sendPart(stream: Http2Stream): void {
    const { head, trailers } = stream;
    const isLast = trailers !== null && trailers.length === 0;
    if (head !== null) {
      stream.head = null;
      const isAll = isLast && stream.chunkBytes === 0;
      this.#headers(stream.id, head, isAll);
      if (isAll) {
        this.#options.onEnd(stream);
        return;
      }
    }
    if (stream.chunkBytes > 0) {
      const room = Math.min(stream.sendWindow, this.#window, DEFAULT_FRAME_BYTES);
      if (room <= 0) {
        // If the stream's own window is exhausted, the stream is scheduled again when its
        // WINDOW_UPDATE arrives.
        if (stream.sendWindow > 0) this.#blocked.add(stream);
        return;
      }
      this.#data(stream, Math.min(room, stream.chunkBytes), isLast);
      if (stream.chunkBytes > 0) {
        this.#ready.add(stream);
        return;
      }
    } else if (isLast) this.#data(stream, 0, true);
    if (trailers === null) {
      if (!stream.needsDrain) return;
      stream.needsDrain = false;
      stream.reader?.drained();
      return;
    }
    if (!isLast) this.#headers(stream.id, trailers, true);
    this.#options.onEnd(stream);
  }

  #data(stream: Http2Stream, size: number, isLast: boolean): void {
    this.#reserve(FRAME_HEADER_BYTES + size);
    stream.chunkBytes -= size;
    stream.sendWindow -= size;
    this.#window -= size;
    const flags = isLast && stream.chunkBytes === 0 ? FLAG.endStream : 0;
    length = writeFrameHeader(frames, length, size, FRAME.data, flags, stream.id);
    const { chunks } = stream;
    const end = length + size;
    let whole = 0;
    while (length < end) {
      const chunk = chunks[whole] as Buffer;
      const from = stream.chunkOffset;
      const copied = chunk.copy(frames, length, from, from + end - length);
      length += copied;
      stream.chunkOffset += copied;
      if (stream.chunkOffset < chunk.length) break;
      stream.chunkOffset = 0;
      whole += 1;
      if (stream.ownsChunks) release(chunk);
    }
    if (whole === chunks.length) chunks.length = 0;
    else chunks.splice(0, whole);
    stream.countUnsent();
    this.#options.onData(size);
  }

  #headers(id: number, given: Buffer, isLast: boolean): void {
    const block = this.#mustResetTable ? Buffer.concat([EMPTY_TABLE, given]) : given;
    this.#mustResetTable = false;
    let at = 0;
    do {
      const size = Math.min(block.length - at, DEFAULT_FRAME_BYTES);
      const isFirst = at === 0;
      const flags =
        (at + size === block.length ? FLAG.endHeaders : 0) |
        (isFirst && isLast ? FLAG.endStream : 0);
      this.#reserve(FRAME_HEADER_BYTES + size);
      const type = isFirst ? FRAME.headers : FRAME.continuation;
      length = writeFrameHeader(frames, length, size, type, flags, id);
      length += block.copy(frames, length, at, at + size);
      at += size;
    } while (at < block.length);
  }

  #reserve(bytes: number): void {
    if (length + bytes > frames.length) this.#write();
  }

  #write(): void {
    if (length === 0) return;
    const sent = length;
    const bytes = releasableCopy(frames, sent);
    length = 0;
    this.#unsentBytes += sent;
    const { socket, account } = this.#options;
    account.charge(sent + PIECE_BYTES);
    socket.write(bytes, () => {
      release(bytes);
      account.charge(-sent - PIECE_BYTES);
      this.#unsentBytes -= sent;
      if (this.#ready.size > 0 || this.#blocked.size > 0) this.#schedule();
    });
  }
}
