/**
 * The server side of an HTTP/2 connection (RFC 9113), with its streams and flow control. A protocol
 * violation closes the connection. Priorities are ignored, and push is not supported.
 */
import { AssertionError } from "../../base/assert.js";
import type { Cancel, Clock, EndOfTurn } from "../../base/ports.js";
import type { Slices } from "../fairness/slices.js";
import { type Account, Charge } from "../memory/account.js";
import { Budget } from "./budget.js";
import { checkControlFrame, FrameReader } from "./frame-reader.js";
import type { Headers } from "./headers.js";
import { encodeHeaders, HeaderDecoder, MAX_HEADER_BYTES } from "./hpack.js";
import { Pings } from "./pings.js";
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES,
  DEFAULT_WINDOW,
  ERROR,
  FLAG,
  FRAME,
  goAwayFrame,
  MAX_FRAME_BYTES,
  MAX_STREAM_ID,
  MAX_WINDOW,
  numbersFrame,
  replyFrame,
  SETTING,
  settingsFrame,
} from "./protocol.js";
import { type Carrier, Sender } from "./sender.js";
import {
  DISCARD,
  Http2Stream,
  type StreamLimits,
  type StreamOwner,
  type StreamReader,
} from "./stream.js";

/**
 * The receive window of a stream. With HTTP/2's default of 64 KiB, receiving a large value would
 * take several round trips.
 */
const STREAM_WINDOW = 1024 * 1024;
const CONNECTION_WINDOW = 4 * 1024 * 1024;
/** How long a client may take to close the connection after the last frames were sent. */
const LINGER_MS = 500;
/**
 * How long a client may take to read the last frames after a graceful close. A node that is
 * shutting down closes all connections sooner (`src/server/listeners/shutdown.ts`).
 */
const READ_WITHIN_MS = 5_000;
/**
 * The time limit for receiving the preface and the first frame. It matches the time limit for
 * HTTP/1.1 headers.
 */
const SETTINGS_WITHIN_MS = 10_000;
/** How long a closing connection waits for the reply to its ping before it rejects new streams. */
const ROUND_TRIP_WITHIN_MS = 250;
/**
 * The payloads of the server's pings. A reply echoes the payload, which shows which ping it
 * answers.
 */
const PING = { roundTrip: 0, closing: 1 } as const;
/**
 * How many recently reset streams are remembered. They must be remembered because the client may
 * still send frames on a stream after the server has reset the stream.
 */
const MAX_RESET_STREAMS = 1_000;
/** Adjusting the windows of this many streams costs as much credit (see `Budget`) as one frame. */
const STREAMS_FOR_ONE = 16;

/** The memory for remembering one reset stream. */
const RESET_BYTES = 24;

const NO_MEMORY = "the node's memory budget for clients is used up";
const TOO_LARGE = encodeHeaders([[":status", "431"]]);

export interface ConnectionOptions extends StreamLimits {
  readonly socket: Carrier;
  /** The connection's account. The owner of the socket closes it. */
  readonly account: Account;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly slices: Slices;
  readonly maxStreams: number;
  /** Returns the reader for the request's body. */
  readonly onRequest: (stream: Http2Stream, headers: Headers["values"]) => StreamReader;
  readonly onClosed: () => void;
  /** Reports an unexpected error, after which the connection is closed. */
  readonly onBug: (error: unknown) => void;
}

const broken = (message: string): ConnectionError => new ConnectionError(ERROR.protocol, message);

export class Http2Connection implements StreamOwner {
  readonly account: Account;
  readonly limits: StreamLimits;
  readonly endOfTurn: EndOfTurn;
  readonly pings: Pings = new Pings(() =>
    this.#sender.control(numbersFrame(FRAME.ping, 0, 0, PING.roundTrip)),
  );
  /** The memory for incoming frames that belongs to no stream. */
  readonly #input: Charge;
  readonly #options: ConnectionOptions;
  readonly #budget: Budget;
  readonly #sender: Sender;
  readonly #frames: FrameReader;
  readonly #decoder = new HeaderDecoder();
  readonly #streams = new Map<number, Http2Stream>();
  readonly #reset = new Set<number>();
  #hasSettings = false;
  /** The id of the newest stream. */
  #lastId = -1;
  /** The client has used every odd stream id from `#usedFrom` up to `#lastId`. */
  #usedFrom = 1;
  /** The bytes received since the last WINDOW_UPDATE for the connection. */
  #receivedBytes = 0;
  /** Cancels the timeout for the closing ping. Null until the first GOAWAY has been sent. */
  #cancelRoundTrip: Cancel | null = null;
  /** Whether new requests are rejected. */
  #isClosing = false;
  /** Whether incoming data is ignored. */
  #isDone = false;
  #isClosed = false;
  #cancelLinger: Cancel | null = null;

  constructor(options: ConnectionOptions) {
    const { socket, clock, endOfTurn, maxStreams, account, slices } = options;
    this.#options = options;
    this.#budget = new Budget(clock);
    this.account = account;
    this.limits = options;
    this.endOfTurn = endOfTurn;
    this.#input = new Charge(account);
    account.onEvicted = () => this.#fail(new ConnectionError(ERROR.enhanceYourCalm, NO_MEMORY));
    this.#sender = new Sender({
      socket,
      endOfTurn,
      account,
      onWrite: () => this.#budget.wrote(),
      onData: bytes => this.#budget.sent(bytes),
      onError: error => this.#crashed(error),
      onEnd: stream => this.#responded(stream),
    });
    const settings = [
      [SETTING.maxConcurrentStreams, maxStreams],
      [SETTING.initialWindowSize, STREAM_WINDOW],
      [SETTING.maxHeaderListSize, MAX_HEADER_BYTES],
    ] as const;
    this.#sender.control(settingsFrame(settings));
    const widened = CONNECTION_WINDOW - DEFAULT_WINDOW;
    this.#sender.control(numbersFrame(FRAME.windowUpdate, 0, widened));
    this.#frames = new FrameReader({
      headers: (id, block, isLast, dependsOn) => this.#headers(id, block, isLast, dependsOn),
      data: (id, bytes, size, isLast) => this.#data(id, bytes, size, isLast),
      other: (type, flags, id, payload) => this.#other(type, flags, id, payload),
      empty: () => this.#budget.spend(1),
      isBusy: () => slices.isSpent,
    });
    socket.on("data", (chunk: Buffer) => slices.now(() => this.#receive(chunk)));
    // HTTP/1.1 allows a client to half-close, but in HTTP/2 that counts as a disconnect.
    for (const event of ["end", "error", "close"]) socket.on(event, () => this.destroy());
    this.#destroyAfter(SETTINGS_WITHIN_MS);
  }

  /**
   * Closes the connection gracefully (RFC 9113, section 6.8). The client is told to send no new
   * requests, but requests that are already in transit are accepted. The connection closes when all
   * requests have been answered.
   */
  close(): void {
    if (this.#isClosing || this.#isDone || this.#cancelRoundTrip !== null) return;
    this.#sender.control(goAwayFrame(MAX_STREAM_ID, ERROR.none, ""));
    this.#sender.control(numbersFrame(FRAME.ping, 0, 0, PING.closing));
    const { clock } = this.#options;
    this.#cancelRoundTrip = clock.after(ROUND_TRIP_WITHIN_MS, () => this.#rejectNewStreams());
  }

  #rejectNewStreams(): void {
    this.#cancelRoundTrip?.();
    if (this.#isClosing || this.#isDone) return;
    this.#isClosing = true;
    this.#sender.control(goAwayFrame(Math.max(0, this.#lastId), ERROR.none, ""));
    this.#endIfIdle();
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isDone = true;
    this.#cancelLinger?.();
    this.#cancelRoundTrip?.();
    this.#sender.stop();
    this.#options.socket.destroy();
    for (const stream of [...this.#streams.values()]) this.#forget(stream);
    this.#options.onClosed();
  }

  /** Resets a stream immediately. */
  reset(stream: Http2Stream, code: number): void {
    if (stream.isClosed) return;
    this.#sendReset(stream.id, code);
    this.#forget(stream);
  }

  /** Returns false if the socket has been paused, because part of the chunk must wait. */
  #receive(chunk: Buffer): boolean {
    if (this.#isDone || this.account.isEvicted) return true;
    const frames = this.#frames;
    try {
      if (this.#sender.isOverfull)
        throw new ConnectionError(ERROR.enhanceYourCalm, "the client is not reading its frames");
      const rest = frames.push(chunk);
      const keptBytes = this.#decoder.cachedBytes + this.#reset.size * RESET_BYTES;
      this.#input.set(frames.memoryBytes + keptBytes + (rest?.buffer.byteLength ?? 0));
      if (rest === null) return true;
      const { socket, slices } = this.#options;
      socket.pause();
      slices.later(() => this.#receive(rest) && socket.resume());
      return false;
    } catch (error) {
      if (error instanceof ConnectionError) this.#fail(error);
      else this.#crashed(error);
      return true;
    }
  }

  /** A bug closes only this connection. A failed assertion must stop the process. */
  #crashed(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    this.#options.onBug(error);
    this.destroy();
  }

  /** Closes all streams and the connection, and sends the reason to the client. */
  #fail({ code, message }: ConnectionError): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#frames.clear();
    this.#input.set(0);
    for (const stream of [...this.#streams.values()]) this.#forget(stream);
    this.#sender.control(goAwayFrame(Math.max(0, this.#lastId), code, message));
    this.#end(LINGER_MS);
  }

  #endIfIdle(): void {
    if (this.#isClosing && !this.#isDone && this.#streams.size === 0) {
      this.#isDone = true;
      this.#end(READ_WITHIN_MS);
    }
  }

  /**
   * Finishes the connection. Incoming data is still read and discarded for a while. Closing a
   * socket that has unread data would reset the TCP connection, and the client might lose the last
   * frames.
   */
  #end(readWithinMs: number): void {
    const { socket } = this.#options;
    this.#destroyAfter(readWithinMs);
    this.#sender.end(() => socket.end(() => this.#destroyAfter(LINGER_MS)));
  }

  #destroyAfter(ms: number): void {
    this.#cancelLinger?.();
    if (!this.#isClosed) this.#cancelLinger = this.#options.clock.after(ms, () => this.destroy());
  }

  #headers(id: number, block: Buffer, isLast: boolean, dependsOn: number): void {
    if (!this.#hasSettings) throw broken("the first frame must be SETTINGS");
    if (this.account.isEvicted) throw new ConnectionError(ERROR.enhanceYourCalm, NO_MEMORY);
    // Even unused headers must be decoded, because they may change the HPACK table.
    const headers = this.#decoder.decode(block);
    if (id > this.#lastId) this.#request(id, headers, isLast, dependsOn);
    else this.#trailers(id, headers, isLast);
  }

  #request(id: number, headers: Headers, isLast: boolean, dependsOn: number): void {
    if (id % 2 === 0) throw broken("client stream ids must be odd");
    if (id !== this.#lastId + 2) this.#usedFrom = id;
    this.#lastId = id;
    const { problem, values, contentLength } = headers;
    const isMalformed =
      problem === "malformed" || (problem === null && headers.isTrailers) || dependsOn === id;
    if (this.#isClosing || this.#streams.size >= this.#options.maxStreams) {
      this.#reject(id, ERROR.refusedStream, isLast);
      return;
    }
    if (isMalformed || (isLast && contentLength > 0)) {
      this.#reject(id, ERROR.protocol, isLast);
      return;
    }
    const stream = new Http2Stream(id, this, this.#sender, STREAM_WINDOW, headers);
    stream.hasEnded = isLast;
    this.#streams.set(id, stream);
    if (problem === "tooLarge") {
      stream.respond(TOO_LARGE);
      stream.end();
    } else stream.reader = this.#options.onRequest(stream, values);
    if (stream.reader !== null && stream.reader !== DISCARD) stream.holdRequest(0);
    if (isLast && !stream.isClosed) stream.reader?.end();
  }

  #trailers(id: number, headers: Headers, isLast: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#reset.has(id)) return;
      const wasUsed = id >= this.#usedFrom && id % 2 === 1;
      throw new ConnectionError(
        wasUsed ? ERROR.streamClosed : ERROR.protocol,
        "headers on a closed stream",
      );
    }
    if (stream.hasEnded) this.#reject(id, ERROR.streamClosed);
    else if (!isLast || !headers.isTrailers) this.#reject(id, ERROR.protocol);
    else this.#received(stream);
  }

  #data(id: number, bytes: Buffer, size: number, isLast: boolean): void {
    if (id > this.#lastId) throw broken("DATA on an idle stream");
    this.#widen(size);
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.hasEnded) {
      if (!this.#reset.has(id)) this.#reject(id, ERROR.streamClosed, isLast);
      return;
    }
    stream.receiveWindow -= size;
    stream.unreadBytes += size;
    const isCounted = stream.missingBytes >= 0;
    if (isCounted) stream.missingBytes -= bytes.length;
    if (stream.receiveWindow < 0 || (isCounted && stream.missingBytes < 0)) {
      this.#reject(id, stream.receiveWindow < 0 ? ERROR.flowControl : ERROR.protocol);
      return;
    }
    if (bytes.length > 0) stream.reader?.data(bytes);
    if (isLast) this.#received(stream);
    if (stream.isReading) this.countRead(stream);
  }

  /** Handles the end of a request. */
  #received(stream: Http2Stream): void {
    if (stream.isClosed) return;
    if (stream.missingBytes > 0) {
      this.#reject(stream.id, ERROR.protocol);
      return;
    }
    stream.hasEnded = true;
    stream.reader?.end();
  }

  /** Handles the end of a response. The client no longer needs to send the rest of its request. */
  #responded(stream: Http2Stream): void {
    if (!stream.hasEnded) this.#sendReset(stream.id, ERROR.none);
    this.#forget(stream);
  }

  /** Resets a stream because of a client error. */
  #reject(id: number, code: number, isComplete = false): void {
    this.#budget.spend(1);
    const stream = this.#streams.get(id);
    if (stream === undefined) this.#sendReset(id, code, isComplete);
    else this.reset(stream, code);
  }

  /** `isComplete` means that the client will send no more frames on the stream. */
  #sendReset(id: number, code: number, isComplete = false): void {
    this.#sender.control(numbersFrame(FRAME.reset, id, code));
    if (isComplete) return;
    this.#reset.add(id);
    if (this.#reset.size <= MAX_RESET_STREAMS) return;
    for (const oldest of this.#reset) {
      this.#reset.delete(oldest);
      return;
    }
  }

  #forget(stream: Http2Stream): void {
    if (stream.isClosed) return;
    stream.isClosed = true;
    this.#streams.delete(stream.id);
    this.#sender.forget(stream);
    stream.account.close();
    stream.unreadBytes = 0;
    stream.reader?.closed();
    // Replaced tables of `#streams` keep the stream in memory; see base/number-map.ts.
    stream.reader = null;
    this.#endIfIdle();
  }

  /** Returns consumed bytes to the stream's window, once they add up to half of the window. */
  countRead(stream: Http2Stream): void {
    const { unreadBytes } = stream;
    if (unreadBytes === 0) return;
    stream.unreadBytes = 0;
    stream.readBytes += unreadBytes;
    if (stream.readBytes < STREAM_WINDOW / 2 || stream.hasEnded || stream.isClosed) return;
    this.#sender.control(numbersFrame(FRAME.windowUpdate, stream.id, stream.readBytes));
    stream.receiveWindow += stream.readBytes;
    stream.readBytes = 0;
  }

  /**
   * Replenishes the connection's window as soon as data arrives, even if the data is for a paused
   * stream. Otherwise, paused streams could use up the window and block all other streams. The
   * memory that paused streams use is limited by `StreamLimits` instead.
   */
  #widen(bytes: number): void {
    this.#receivedBytes += bytes;
    if (this.#receivedBytes < CONNECTION_WINDOW / 2 || this.#isDone) return;
    this.#sender.control(numbersFrame(FRAME.windowUpdate, 0, this.#receivedBytes));
    this.#receivedBytes = 0;
  }

  #other(type: number, flags: number, id: number, payload: Buffer): void {
    const isReply = (flags & FLAG.ack) !== 0;
    if (!this.#hasSettings && (type !== FRAME.settings || isReply))
      throw broken("the first frame must be SETTINGS");
    if (type !== FRAME.ping) this.#budget.spend(1);
    checkControlFrame(type, isReply, id, payload.length);
    if (type === FRAME.settings && !isReply) this.#settings(payload);
    else if (type === FRAME.ping) this.#ping(payload, isReply);
    else if (type === FRAME.windowUpdate) this.#windowUpdate(id, payload.readUInt32BE(0));
    else if (type === FRAME.reset) this.#cancelled(id);
    else if (type === FRAME.goAway) this.#rejectNewStreams();
    else if (type === FRAME.pushPromise) throw broken("a client cannot push");
    else if (type === FRAME.priority && (payload.readUInt32BE(0) & MAX_WINDOW) === id)
      throw broken("a stream depends on itself");
  }

  #settings(payload: Buffer): void {
    if (!this.#hasSettings && !this.#isDone) this.#cancelLinger?.();
    this.#hasSettings = true;
    for (let at = 0; at < payload.length; at += 6) {
      const [setting, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)];
      if (setting === SETTING.headerTableSize) this.#sender.resetTable();
      else if (setting === SETTING.enablePush && value > 1) throw broken("invalid ENABLE_PUSH");
      else if (setting === SETTING.maxFrameSize) {
        if (value < DEFAULT_FRAME_BYTES || value > MAX_FRAME_BYTES)
          throw broken("invalid MAX_FRAME_SIZE");
      } else if (setting === SETTING.initialWindowSize) this.#initialWindow(value);
    }
    this.#sender.control(replyFrame(FRAME.settings, Buffer.alloc(0)));
  }

  #initialWindow(value: number): void {
    if (value > MAX_WINDOW)
      throw new ConnectionError(ERROR.flowControl, "invalid INITIAL_WINDOW_SIZE");
    this.#budget.spend(this.#streams.size / STREAMS_FOR_ONE);
    const change = value - this.#sender.initialWindow;
    this.#sender.initialWindow = value;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += change;
      if (stream.sendWindow > MAX_WINDOW)
        throw new ConnectionError(ERROR.flowControl, "a stream's window is too large");
      if (stream.chunkBytes > 0) this.#sender.ready(stream);
    }
  }

  #ping(payload: Buffer, isReply: boolean): void {
    const isRoundTrip = isReply && payload.readUInt32BE(4) !== PING.closing;
    // A reply that the server has asked for costs the client no credit.
    if (!isRoundTrip || !this.pings.awaitsReply) this.#budget.spend(1);
    if (!isReply) this.#sender.control(replyFrame(FRAME.ping, payload));
    else if (isRoundTrip) this.pings.replied();
    else if (this.#cancelRoundTrip !== null) this.#rejectNewStreams();
  }

  #windowUpdate(id: number, given: number): void {
    const bytes = given & MAX_WINDOW;
    if (id === 0) {
      if (bytes === 0) throw broken("WINDOW_UPDATE with an increment of 0");
      this.#sender.widen(bytes);
      return;
    }
    if (id > this.#lastId) throw broken("WINDOW_UPDATE on an idle stream");
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    stream.sendWindow += bytes;
    if (bytes === 0) this.#reject(id, ERROR.protocol);
    else if (stream.sendWindow > MAX_WINDOW) this.#reject(id, ERROR.flowControl);
    else if (stream.chunkBytes > 0) this.#sender.ready(stream);
  }

  #cancelled(id: number): void {
    if (id > this.#lastId) throw broken("RST_STREAM on an idle stream");
    this.#reset.delete(id);
    const stream = this.#streams.get(id);
    if (stream !== undefined) this.#forget(stream);
  }
}
