/**
 * Splits a client's bytes into frames, joins the fragments of header blocks and removes padding.
 * Performs the checks that do not need the connection's state.
 */
import { PIECE_BYTES } from "../memory/account.js";
import { compact } from "../memory/compact.js";
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES,
  ERROR,
  FLAG,
  FRAME,
  FRAME_HEADER_BYTES,
} from "./protocol.js";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** The maximum compressed size of one header block. */
const MAX_BLOCK_BYTES = 64 * 1024;
const PRIORITY_BYTES = 5;
/** This many frames are read in any case. They suffice for a keep-alive and the frames around it. */
const FRAMES_PER_CHECK = 8;

export interface FrameHandler {
  /** `dependsOn` is the stream dependency from the priority fields, or 0 if there is none. */
  headers(id: number, block: Buffer, isLast: boolean, dependsOn: number): void;
  /** `size` includes the padding. */
  data(id: number, bytes: Buffer, size: number, isLast: boolean): void;
  other(type: number, flags: number, id: number, payload: Buffer): void;
  /** Called for a frame that carries no data. */
  empty(): void;
  /** Whether to leave the remaining frames for a later call of `push`. */
  isBusy(): boolean;
}

/** An incomplete header block. */
interface Block {
  readonly id: number;
  readonly isLast: boolean;
  readonly dependsOn: number;
  readonly parts: Buffer[];
  bytes: number;
}

const broken = (message: string): ConnectionError => new ConnectionError(ERROR.protocol, message);

export class FrameReader {
  readonly #handler: FrameHandler;
  #isBegun = false;
  #block: Block | null = null;
  /** The parts of an incomplete frame. They are joined once `#needed` bytes have arrived. */
  #parts: Buffer[] = [];
  #partBytes = 0;
  #needed = PREFACE.length;

  constructor(handler: FrameHandler) {
    this.#handler = handler;
  }

  /** The memory of the incomplete frame and the incomplete header block. */
  get memoryBytes(): number {
    const pieces = this.#parts.length + (this.#block?.parts.length ?? 0);
    return this.#partBytes + (this.#block?.bytes ?? 0) + pieces * PIECE_BYTES;
  }

  /** Discards the incomplete input. `push` must not be called afterwards. */
  clear(): void {
    this.#block = null;
    this.#parts = [];
    this.#partBytes = 0;
  }

  /**
   * Parses a chunk. Returns the bytes that were left because the handler is busy, which must be
   * pushed next, or null. May throw a {@link ConnectionError}, after which `push` must not be
   * called.
   */
  push(chunk: Buffer): Buffer | null {
    let bytes = chunk;
    // Only the incomplete frame is joined, so that the frames after it are not copied.
    while (this.#partBytes > 0) {
      const missing = this.#needed - this.#partBytes;
      if (bytes.length < missing) {
        if (bytes.length > 0) this.#parts.push(bytes);
        this.#partBytes += bytes.length;
        return null;
      }
      const joined = Buffer.concat([...this.#parts, bytes.subarray(0, missing)]);
      bytes = bytes.subarray(missing);
      this.#parts = [];
      this.#partBytes = 0;
      // If only a header was completed, it is kept until its payload has been added.
      this.#take(joined);
    }
    return this.#take(bytes);
  }

  /** Handles the complete frames in `bytes`, and keeps an incomplete one. Returns like `push`. */
  #take(bytes: Buffer): Buffer | null {
    const read = bytes.length < this.#needed ? 0 : this.#read(bytes);
    if (read === bytes.length) return null;
    if (bytes.length - read >= this.#needed) return bytes.subarray(read);
    this.#parts.push(compact(bytes.subarray(read)));
    this.#partBytes = bytes.length - read;
    return null;
  }

  /** Handles complete frames until the handler is busy, and returns the number of bytes consumed. */
  #read(bytes: Buffer): number {
    let at = 0;
    if (!this.#isBegun) {
      if (!bytes.subarray(0, PREFACE.length).equals(PREFACE)) throw broken("invalid preface");
      this.#isBegun = true;
      at = PREFACE.length;
    }
    for (let count = 0; ; count++) {
      this.#needed = FRAME_HEADER_BYTES;
      if (count > 0 && count % FRAMES_PER_CHECK === 0 && this.#handler.isBusy()) return at;
      if (bytes.length - at < FRAME_HEADER_BYTES) return at;
      const size = bytes.readUIntBE(at, 3);
      if (size > DEFAULT_FRAME_BYTES)
        throw new ConnectionError(ERROR.frameSize, `a frame of ${size} bytes is too large`);
      this.#needed += size;
      if (bytes.length - at < this.#needed) return at;
      const begin = at + FRAME_HEADER_BYTES;
      const id = bytes.readUInt32BE(at + 5) & 0x7fffffff;
      this.#frame(bytes[at + 3] as number, bytes[at + 4] as number, id, bytes, begin, begin + size);
      at = begin + size;
    }
  }

  #frame(type: number, flags: number, id: number, bytes: Buffer, begin: number, end: number): void {
    if (this.#block !== null)
      this.#continue(this.#block, type, flags, id, bytes.subarray(begin, end));
    else if (type === FRAME.data) {
      if (id === 0) throw broken("DATA on stream 0");
      const isLast = (flags & FLAG.endStream) !== 0;
      if (begin === end && !isLast) this.#handler.empty();
      this.#handler.data(id, unpadded(flags, bytes, begin, end), end - begin, isLast);
    } else if (type === FRAME.headers) {
      if (id === 0) throw broken("HEADERS on stream 0");
      this.#headers(flags, id, unpadded(flags, bytes, begin, end));
    } else if (type === FRAME.continuation) throw broken("CONTINUATION without HEADERS");
    else this.#handler.other(type, flags, id, bytes.subarray(begin, end));
  }

  #headers(flags: number, id: number, payload: Buffer): void {
    const hasPriority = (flags & FLAG.priority) !== 0;
    if (hasPriority && payload.length < PRIORITY_BYTES)
      throw new ConnectionError(ERROR.frameSize, "HEADERS is too short for its priority fields");
    const dependsOn = hasPriority ? payload.readUInt32BE(0) & 0x7fffffff : 0;
    const fragment = hasPriority ? payload.subarray(PRIORITY_BYTES) : payload;
    const isLast = (flags & FLAG.endStream) !== 0;
    if ((flags & FLAG.endHeaders) !== 0) this.#handler.headers(id, fragment, isLast, dependsOn);
    else
      this.#block = { id, isLast, dependsOn, parts: [compact(fragment)], bytes: fragment.length };
  }

  #continue(block: Block, type: number, flags: number, id: number, fragment: Buffer): void {
    if (type !== FRAME.continuation || id !== block.id) throw broken("incomplete headers");
    if (fragment.length === 0) this.#handler.empty();
    block.parts.push(compact(fragment));
    block.bytes += fragment.length;
    if (block.bytes > MAX_BLOCK_BYTES)
      throw new ConnectionError(ERROR.enhanceYourCalm, "the headers are too large");
    if ((flags & FLAG.endHeaders) === 0) return;
    this.#block = null;
    this.#handler.headers(id, Buffer.concat(block.parts), block.isLast, block.dependsOn);
  }
}

function unpadded(flags: number, bytes: Buffer, begin: number, end: number): Buffer {
  if ((flags & FLAG.padded) === 0) return bytes.subarray(begin, end);
  const padding = bytes[begin] as number;
  if (begin === end || begin + 1 + padding > end) throw broken("the padding is too long");
  return bytes.subarray(begin + 1, end - padding);
}

const SIZES: Readonly<Record<number, number>> = {
  [FRAME.priority]: 5,
  [FRAME.reset]: 4,
  [FRAME.ping]: 8,
  [FRAME.windowUpdate]: 4,
};

/** Validates the stream id and size of a frame that carries neither headers nor data. */
export function checkControlFrame(type: number, isReply: boolean, id: number, size: number): void {
  const isOfConnection = type === FRAME.settings || type === FRAME.ping || type === FRAME.goAway;
  const isOfStream = type === FRAME.priority || type === FRAME.reset;
  if ((isOfConnection && id !== 0) || (isOfStream && id === 0))
    throw broken(`frame type ${type} is not allowed on stream ${id}`);
  const isSettings = type === FRAME.settings && (isReply ? size > 0 : size % 6 !== 0);
  if (isSettings || (SIZES[type] ?? size) !== size || (type === FRAME.goAway && size < 8))
    throw new ConnectionError(ERROR.frameSize, `invalid size ${size} for frame type ${type}`);
}
