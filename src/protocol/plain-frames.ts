/**
 * A fast path for received WebSocket frames (RFC 6455), used by clients and nodes. Nearly all
 * frames are plain, meaning binary, not fragmented, and complete within one read. This module turns
 * plain frames into messages. It passes all other bytes to `ws`, which handles pings, pongs and
 * frames that arrive in pieces. After the first text frame, fragmented frame, close frame or
 * invalid frame, `ws` handles all further input on the connection.
 */
import { applyMask } from "./mask.js";

/** The parts of a `WebSocket` of `ws` that are needed here. */
interface Receiver {
  readonly readyState: number;
  readonly OPEN: number;
  emit(event: "message", data: Uint8Array, isBinary: boolean): boolean;
}

type Listener = (this: unknown, chunk: Uint8Array) => void;

/** The parts of the underlying Duplex that are needed here. */
interface Stream {
  listeners(event: "data"): readonly unknown[];
  on(event: "data", listener: Listener): unknown;
  removeListener(event: "data", listener: Listener): unknown;
  prependOnceListener(event: "close", listener: () => void): unknown;
}

export interface PlainFrameOptions {
  /** Frames from a client are masked, and frames from a server are not. */
  readonly isMasked: boolean;
  /** The maximum message size. `ws` rejects longer messages. */
  readonly maxBytes: number;
  /** Pass `Buffer.concat` here, because `ws` requires Buffers. */
  readonly concat: (parts: readonly Uint8Array[]) => Uint8Array;
}

const FINAL = 0x80;
const BINARY = FINAL | 2;
const PING = FINAL | 9;
const PONG = FINAL | 10;
const MASKED = 0x80;
const MASK_BYTES = 4;
/** Special values of the length field. They mean that the real length follows in 2 or 8 bytes. */
const SHORT = 126;
const LONG = 127;

/** Call this after `ws` has opened the WebSocket, before anything else is read from `stream`. */
export function takePlainFrames(
  socket: Receiver,
  stream: Stream,
  options: PlainFrameOptions,
): void {
  // `ws` has just added its listener, so that listener is the last.
  const library = stream.listeners("data").at(-1) as Listener | undefined;
  if (library !== undefined) new PlainFrames(socket, stream, options, library);
}

class PlainFrames {
  readonly #socket: Receiver;
  readonly #stream: Stream;
  readonly #options: PlainFrameOptions;
  readonly #library: Listener;
  /** The first bytes (at most 13) of a frame whose length is not known yet. */
  #start: Uint8Array | null = null;
  /** How many bytes are still missing from a frame that has been partly passed to `ws`. */
  #missingBytes = 0;

  constructor(socket: Receiver, stream: Stream, options: PlainFrameOptions, library: Listener) {
    this.#socket = socket;
    this.#stream = stream;
    this.#options = options;
    this.#library = library;
    stream.on("data", this.#received);
    stream.removeListener("data", library);
    // When the stream closes, `ws` reads the remaining data directly from the stream. Any bytes
    // that are held back here must reach `ws` first, or `ws` would see the data out of order.
    stream.prependOnceListener("close", () => {
      stream.removeListener("data", this.#received);
      if (this.#start !== null) this.#pass(this.#start);
      this.#start = null;
    });
  }

  readonly #received = (chunk: Uint8Array): void => {
    const bytes = this.#start === null ? chunk : this.#options.concat([this.#start, chunk]);
    this.#start = null;
    if (this.#socket.readyState !== this.#socket.OPEN) {
      this.#leave(bytes);
      return;
    }
    let at = 0;
    if (this.#missingBytes > 0) {
      at = Math.min(this.#missingBytes, bytes.length);
      this.#missingBytes -= at;
      this.#pass(at === bytes.length ? bytes : bytes.subarray(0, at));
    }
    while (at >= 0 && at < bytes.length) at = this.#frame(bytes, at);
  };

  /** Handles the frame at `at`. Returns the offset of the next frame, or -1 if no bytes remain. */
  #frame(bytes: Uint8Array, at: number): number {
    const { isMasked, maxBytes } = this.#options;
    const there = bytes.length - at;
    if (there < 2) return this.#wait(bytes, at);
    const kind = bytes[at] as number;
    const second = bytes[at + 1] as number;
    const field = second & ~MASKED;
    const isControl = (kind === PING || kind === PONG) && field < SHORT;
    const isUsual = kind === BINARY || isControl;
    if (!isUsual || second >= MASKED !== isMasked) return this.#leave(bytes.subarray(at));
    const lengthBytes = field === LONG ? 8 : field === SHORT ? 2 : 0;
    const headBytes = 2 + lengthBytes + (isMasked ? MASK_BYTES : 0);
    if (there < headBytes) return this.#wait(bytes, at);
    const length = lengthBytes === 0 ? field : lengthAt(bytes, at + 2, lengthBytes);
    if (length > maxBytes) return this.#leave(bytes.subarray(at));
    const payloadAt = at + headBytes;
    const end = payloadAt + length;
    if (isControl || end > bytes.length) {
      this.#missingBytes = Math.max(0, end - bytes.length);
      this.#pass(bytes.subarray(at, end));
    } else {
      if (isMasked) unmask(bytes, payloadAt, end);
      this.#socket.emit("message", bytes.subarray(payloadAt, end), true);
    }
    return end;
  }

  #wait(bytes: Uint8Array, at: number): -1 {
    // Copy the bytes, because a view would keep the whole chunk in memory.
    this.#start = this.#options.concat([bytes.subarray(at)]);
    return -1;
  }

  #pass(bytes: Uint8Array): void {
    this.#library.call(this.#stream, bytes);
  }

  /** Leaves the fast path permanently, so that `ws` handles all further input. */
  #leave(bytes: Uint8Array): -1 {
    this.#stream.on("data", this.#library);
    this.#stream.removeListener("data", this.#received);
    this.#pass(bytes);
    return -1;
  }
}

/** Reads a big-endian length. A length above 2^53 is inexact, but exceeds every limit anyway. */
function lengthAt(bytes: Uint8Array, at: number, width: number): number {
  let length = 0;
  for (let i = at; i < at + width; i++) length = length * 256 + (bytes[i] as number);
  return length;
}

/** Unmasks the payload in place. The mask is stored directly before the payload. */
function unmask(bytes: Uint8Array, payloadAt: number, end: number): void {
  let key = 0;
  for (let at = payloadAt - 1; at >= payloadAt - MASK_BYTES; at--)
    key = (key << 8) | (bytes[at] as number);
  applyMask(bytes, payloadAt, end, key);
}
