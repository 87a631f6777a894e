/**
 * gRPC message framing. Each message is preceded by a one-byte compression flag and a four-byte
 * length. Message boundaries are independent of HTTP/2 frames.
 */
import { gunzipSync } from "node:zlib";
import { PIECE_BYTES } from "../../transport/memory/account.js";
import { compact } from "../../transport/memory/compact.js";
import { RpcError, STATUS } from "./status.js";

export const PREFIX_BYTES = 5;
const EMPTY = Buffer.alloc(0);

/** Writes the prefix for an uncompressed message of `length` bytes. */
export function writePrefix(into: Buffer, length: number): void {
  into[0] = 0;
  into.writeUInt32BE(length, 1);
}

/** Returns a copy of the message with its prefix. */
export function frame(message: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  writePrefix(framed, message.length);
  framed.set(message, PREFIX_BYTES);
  return framed;
}

/** Extracts the messages from one direction of a call. */
export class MessageReader {
  readonly #limitBytes: number;
  readonly #gzip: boolean;
  #bytes: Buffer = EMPTY;
  /** Where the next message begins in `#bytes`. */
  #at = 0;
  /** Chunks that arrived after `#bytes`. They are joined only when a message needs them. */
  #more: Buffer[] = [];
  #moreBytes = 0;
  /** The memory for the whole next message, of which `#bytes` is the part that has arrived. */
  #whole: Buffer | null = null;
  #isCompressed = false;

  /**
   * `gzip` is true if the sender uses gzip. The caller must already have rejected any other
   * compression.
   */
  constructor(limitBytes: number, gzip: boolean) {
    this.#limitBytes = limitBytes;
    this.#gzip = gzip;
  }

  /** Whether all received bytes have been consumed. A stream must not end with bytes left over. */
  get isComplete(): boolean {
    return this.#heldBytes === 0;
  }

  /** The memory used by data that has arrived but was not yet returned by `next`. */
  get memoryBytes(): number {
    return (this.#whole?.length ?? this.#heldBytes) + this.#more.length * PIECE_BYTES;
  }

  /** Discards everything that has arrived. */
  clear(): void {
    this.#whole = null;
    this.#bytes = EMPTY;
    this.#at = 0;
    if (this.#more.length > 0) this.#more = [];
    this.#moreBytes = 0;
  }

  get #heldBytes(): number {
    return this.#bytes.length - this.#at + this.#moreBytes;
  }

  push(chunk: Buffer): void {
    const whole = this.#whole;
    if (whole !== null) {
      const copied = chunk.copy(whole, this.#bytes.length);
      this.#bytes = whole.subarray(0, this.#bytes.length + copied);
      if (this.#bytes.length === whole.length) this.#whole = null;
      if (copied < chunk.length) this.push(chunk.subarray(copied));
      return;
    }
    if (this.#heldBytes === 0) {
      this.#bytes = chunk;
      this.#at = 0;
      return;
    }
    this.#more.push(chunk);
    this.#moreBytes += chunk.length;
  }

  /**
   * Copies the unread remainder if it would keep a much larger buffer in memory. Call this after
   * `push`.
   */
  keep(): void {
    if (this.#whole !== null || this.#allocateWhole()) return;
    if (this.#heldBytes === 0) this.#bytes = EMPTY;
    else if (this.#more.length > 0) this.#more.push(compact(this.#more.pop() ?? EMPTY));
    else this.#bytes = compact(this.#bytes.subarray(this.#at));
    if (this.#more.length === 0) this.#at = 0;
  }

  /**
   * Moves an incomplete message to its final memory, so that no byte is copied twice. Half of the
   * message must have arrived, so that a client cannot occupy memory by merely announcing a length.
   */
  #allocateWhole(): boolean {
    const held = this.#heldBytes;
    if (held < PREFIX_BYTES || this.#more.length > 0) return false;
    const size = PREFIX_BYTES + this.#bytes.readUInt32BE(this.#at + 1);
    if (size <= held || size > 2 * held) return false;
    this.#whole = Buffer.alloc(size);
    this.#bytes.copy(this.#whole, 0, this.#at);
    this.#bytes = this.#whole.subarray(0, held);
    this.#at = 0;
    return true;
  }

  /**
   * Returns the next message, or null if it is incomplete. Throws {@link RpcError} if the message
   * is too large or malformed.
   */
  next(): Buffer | null {
    const message = this.nextPacked();
    return message === null ? null : this.unpack(message);
  }

  /** Like `next`, but does not decompress the message. `unpack` must be called before `next`. */
  nextPacked(): Buffer | null {
    if (!this.#has(PREFIX_BYTES)) return null;
    const length = this.#bytes.readUInt32BE(this.#at + 1);
    if (length > this.#limitBytes) throw tooLarge(length, this.#limitBytes);
    if (!this.#has(PREFIX_BYTES + length)) return null;
    this.#isCompressed = this.#bytes[this.#at] !== 0;
    const begin = this.#at + PREFIX_BYTES;
    this.#at = begin + length;
    return this.#bytes.subarray(begin, this.#at);
  }

  /** Whether `count` bytes have arrived. If they have, they are made contiguous in `#bytes`. */
  #has(count: number): boolean {
    if (this.#heldBytes < count) return false;
    if (this.#bytes.length - this.#at < count) {
      this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), ...this.#more]);
      this.#at = 0;
      this.#more = [];
      this.#moreBytes = 0;
    }
    return true;
  }

  /** Decompresses the message that `nextPacked` has returned last, if it is compressed. */
  unpack(message: Buffer): Buffer {
    if (!this.#isCompressed) return message;
    if (!this.#gzip)
      throw new RpcError(
        STATUS.internal,
        "grpc: compressed flag set with identity or empty encoding",
      );
    try {
      return gunzipSync(message, { maxOutputLength: this.#limitBytes });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE")
        throw new RpcError(
          STATUS.resourceExhausted,
          `grpc: message after decompression larger than max ${this.#limitBytes}`,
        );
      throw new RpcError(STATUS.internal, "grpc: failed to decompress the received message");
    }
  }
}

const tooLarge = (length: number, limitBytes: number): RpcError =>
  new RpcError(
    STATUS.resourceExhausted,
    `grpc: received message larger than max (${length} vs. ${limitBytes})`,
  );
