/**
 * Reads frames from a byte stream. A frame consists of length, checksum, type and payload (see
 * README.md). frame-batch.ts writes frames. For any input, the reader either returns complete,
 * verified frames or throws DecodeError. It never allocates more than `maxBodyBytes` for a frame.
 */
import { assert } from "../base/assert.js";
import { DecodeError } from "../base/codec.js";
import type { Bytes, Checksum } from "../base/ports.js";
import { isHttp } from "./http-answer.js";

/** The frame types on the wire. Never reuse a number. */
export const FRAME = {
  hello: 1,
  accepted: 2,
  refused: 3,
  message: 4,
  ask: 5,
  answer: 6,
  ping: 7,
  pong: 8,
  join: 9,
  joined: 10,
  bulkBegin: 16,
  bulkChunk: 17,
  bulkEnd: 18,
  bulkProceed: 19,
  bulkResult: 20,
} as const;

/** The byte that follows the number in a ping. It is always 1, and the receiver skips it. */
export const READS_BOTH_WAYS = new Uint8Array([1]);

/** The size of a frame's header, which contains the length and checksum of the frame's body. */
export const FRAME_HEAD_BYTES = 8;

const NOTHING = new Uint8Array(0);

/** TLS begins with a handshake record of version 3.x. */
const isTls = (head: Uint8Array): boolean => head[0] === 22 && head[1] === 3;

/** Thrown when an HTTP client has connected to the peer port. */
export class HttpRequest extends DecodeError {}

export class FrameReader {
  readonly #bytes: Bytes;
  readonly #checksum: Checksum;
  /** The maximum size of a frame after its header. May be raised between frames. */
  maxBodyBytes: number;
  readonly #head: Uint8Array;
  #headFilled = 0;
  #body: Uint8Array | null = null;
  #bodyFilled = 0;
  #chunk: Uint8Array = NOTHING;
  #at = 0;

  constructor(bytes: Bytes, checksum: Checksum, maxBodyBytes: number) {
    this.#bytes = bytes;
    this.#checksum = checksum;
    this.maxBodyBytes = maxBodyBytes;
    this.#head = bytes.allocate(FRAME_HEAD_BYTES);
  }

  /** Adds the next bytes of the stream. Call this only after `next` has returned null. */
  feed(chunk: Uint8Array): void {
    assert(this.#at === this.#chunk.length, "the previous chunk was read completely");
    this.#chunk = chunk;
    this.#at = 0;
  }

  /**
   * Returns a copy of the next frame's body (type and payload), or null if more bytes are needed.
   * After a DecodeError the rest of the stream is meaningless.
   */
  next(): Uint8Array | null {
    const body = this.#body ?? this.#begin();
    if (body === null) return null;
    const wanted = body.length - this.#bodyFilled;
    const there = Math.min(wanted, this.#chunk.length - this.#at);
    if (there === this.#chunk.length && there === body.length) body.set(this.#chunk);
    else body.set(this.#chunk.subarray(this.#at, this.#at + there), this.#bodyFilled);
    this.#at += there;
    if (there < wanted) {
      this.#body = body;
      this.#bodyFilled += there;
      this.#forgetChunk();
      return null;
    }
    return this.#checked(body);
  }

  /** Reads a frame's header, and allocates memory for the frame's body. */
  #begin(): Uint8Array | null {
    const head = this.#head;
    while (this.#headFilled < FRAME_HEAD_BYTES) {
      if (this.#at === this.#chunk.length) {
        this.#forgetChunk();
        return null;
      }
      head[this.#headFilled++] = this.#chunk[this.#at++] as number;
    }
    const length = readU32(head, 0);
    if (length < 1 || length > this.maxBodyBytes) {
      if (isHttp(head)) throw new HttpRequest("frame length", 0, "looks like an HTTP request");
      const problem = isTls(head)
        ? "looks like a TLS handshake: the peer uses TLS, but this member has no --peer-cert-file"
        : `is ${length}, must be 1 to ${this.maxBodyBytes}`;
      throw new DecodeError("frame length", 0, problem);
    }
    return this.#bytes.allocate(length);
  }

  #checked(body: Uint8Array): Uint8Array {
    if (this.#checksum.crc32(body) !== readU32(this.#head, 4)) {
      throw new DecodeError("frame checksum", 4, "does not match the frame");
    }
    this.#body = null;
    this.#bodyFilled = 0;
    this.#headFilled = 0;
    return body;
  }

  /** Releases the last chunk, so that an idle connection does not keep it in memory. */
  #forgetChunk(): void {
    this.#chunk = NOTHING;
    this.#at = 0;
  }
}

export function readU32(from: Uint8Array, at: number): number {
  const low = (from[at] ?? 0) | ((from[at + 1] ?? 0) << 8) | ((from[at + 2] ?? 0) << 16);
  return (low | ((from[at + 3] ?? 0) << 24)) >>> 0;
}
