/**
 * The codec for commands, the log, the peer protocol and snapshots. Fixed-width numbers are
 * little-endian. The codec is not a general serializer: the owner of each format writes that format
 * field by field. Because the codec runs for every command and message, it avoids allocating
 * closures or objects per value.
 */
import { assert } from "./assert.js";
import type { Bytes } from "./ports.js";

/** Reports invalid input bytes. This is the only error that a Reader throws for bad input. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
  /** The name of the invalid field, such as `entry.term`. */
  readonly what: string;
  /** The position in bytes from the start of the decoded data. */
  readonly offset: number;

  constructor(what: string, offset: number, problem: string) {
    super(`${what} at byte ${offset}: ${problem}`);
    this.what = what;
    this.offset = offset;
  }
}

const TWO_32 = 0x1_0000_0000;
/** The maximum length of a 53-bit varint. */
const MAX_COUNT_BYTES = 8;
/** Up to this length, a loop copies a string faster than a native call does. */
const SHORT_STRING = 32;
const BLOCK_BYTES = 32 * 1024;
const MAX_SHARED_BYTES = BLOCK_BYTES / 4;
/** `takeShared` starts a new block when the current block has fewer free bytes than this. */
const MIN_LEFT_BYTES = 4 * 1024;

/**
 * Encodes values into a reusable buffer that doubles in size as needed. Passing a number that is
 * out of range is a bug. The methods for wide integers assert the range, whereas `u8` and `u16`
 * keep only the low bits.
 */
export class Writer {
  readonly #bytes: Bytes;
  #buffer: Uint8Array;
  #length = 0;

  constructor(bytes: Bytes, initialBytes = 256) {
    this.#bytes = bytes;
    this.#buffer = bytes.allocate(initialBytes);
  }

  /** The number of bytes written since construction or since the last `finish` or `reset`. */
  get length(): number {
    return this.#length;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value;
  }

  u16(value: number): void {
    this.#reserve(2);
    const b = this.#buffer;
    b[this.#length++] = value;
    b[this.#length++] = value >>> 8;
  }

  u32(value: number): void {
    assert(value >= 0 && value < TWO_32, "a u32 must be from 0 to 2^32-1");
    this.#reserve(4);
    this.#putU32(this.#length, value);
    this.#length += 4;
  }

  /** Writes a 53-bit integer in eight bytes. */
  u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a u53 must be from 0 to 2^53-1");
    this.#reserve(8);
    this.#putU32(this.#length, value % TWO_32);
    this.#putU32(this.#length + 4, Math.floor(value / TWO_32));
    this.#length += 8;
  }

  /** Writes a 53-bit integer as a varint: 7 bits per byte, low bits first, in 1 to 8 bytes. */
  count(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a count must be from 0 to 2^53-1");
    this.#reserve(MAX_COUNT_BYTES);
    const b = this.#buffer;
    let at = this.#length;
    let rest = value;
    while (rest >= TWO_32) {
      b[at++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 0x80) {
      b[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    b[at] = rest;
    this.#length = at + 1;
  }

  boolean(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  /** Writes the length as a varint, then the byte string. All code units must be 0 to 255. */
  string(text: string): void {
    const length = text.length;
    this.count(length);
    this.#reserve(length);
    const b = this.#buffer;
    const at = this.#length;
    if (length <= SHORT_STRING) for (let i = 0; i < length; i++) b[at + i] = text.charCodeAt(i);
    else this.#bytes.latin1Write(b, at, text);
    this.#length = at + length;
  }

  /** Writes the length as a varint, then the bytes. */
  array(from: Uint8Array): void {
    this.count(from.length);
    this.raw(from);
  }

  /** Writes bytes without a length, so the reader must know how many to expect. */
  raw(from: Uint8Array): void {
    this.#reserve(from.length);
    this.#buffer.set(from, this.#length);
    this.#length += from.length;
  }

  /** Returns a copy of the written bytes and resets the Writer. */
  finish(): Uint8Array {
    const result = this.#bytes.allocate(this.#length);
    result.set(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
    return result;
  }

  /**
   * Returns the written bytes as a view into a shared block of memory, which is cheaper than
   * allocating a separate array. Use this method only for short-lived data, because each view keeps
   * the whole block alive. Long data gets its own array, which `Bytes.release` can free.
   */
  takeShared(): Uint8Array {
    if (this.#length > MAX_SHARED_BYTES) return this.finish();
    const buffer = this.#buffer;
    const length = this.#length;
    const isUsedUp = buffer.length - length < MIN_LEFT_BYTES;
    this.#buffer = isUsedUp ? this.#bytes.allocate(BLOCK_BYTES) : buffer.subarray(length);
    this.#length = 0;
    return buffer.subarray(0, length);
  }

  /** Returns a view of the written bytes, which is valid until the next call of any method. */
  view(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Drops the written bytes. */
  reset(): void {
    this.#length = 0;
  }

  #putU32(offset: number, value: number): void {
    const b = this.#buffer;
    b[offset] = value;
    b[offset + 1] = value >>> 8;
    b[offset + 2] = value >>> 16;
    b[offset + 3] = value >>> 24;
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#buffer.length) return;
    let size = Math.max(this.#buffer.length, 16);
    while (size < needed) size *= 2;
    const grown = this.#bytes.allocate(size);
    grown.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = grown;
  }
}

/**
 * Reads the output of a Writer from untrusted bytes. Every method either returns a value within its
 * stated limits or throws {@link DecodeError}. `what` names the field in that error.
 */
export class Reader {
  readonly #bytes: Bytes;
  #from: Uint8Array;
  #offset: number;
  #end: number;

  /** Reads `from` between `start` and `end` (default: all of it). */
  constructor(bytes: Bytes, from: Uint8Array, start = 0, end: number = from.length) {
    assert(start >= 0 && start <= end && end <= from.length, "a Reader's range is out of bounds");
    this.#bytes = bytes;
    this.#from = from;
    this.#offset = start;
    this.#end = end;
  }

  /** Switches to new input, so that one Reader can be reused for a whole connection or file. */
  reset(from: Uint8Array, start = 0, end: number = from.length): void {
    assert(start >= 0 && start <= end && end <= from.length, "a Reader's range is out of bounds");
    this.#from = from;
    this.#offset = start;
    this.#end = end;
  }

  get offset(): number {
    return this.#offset;
  }

  /** Bytes not read yet. */
  get remaining(): number {
    return this.#end - this.#offset;
  }

  u8(what: string): number {
    this.#need(1, what);
    return this.#from[this.#offset++] as number;
  }

  u16(what: string): number {
    this.#need(2, what);
    const b = this.#from;
    const at = this.#offset;
    this.#offset = at + 2;
    return (b[at] as number) | ((b[at + 1] as number) << 8);
  }

  u32(what: string): number {
    this.#need(4, what);
    const value = this.#getU32(this.#offset);
    this.#offset += 4;
    return value;
  }

  u53(what: string): number {
    this.#need(8, what);
    const high = this.#getU32(this.#offset + 4);
    if (high >= 0x20_0000) throw this.error(what, "is beyond 2^53-1");
    const value = high * TWO_32 + this.#getU32(this.#offset);
    this.#offset += 8;
    return value;
  }

  /** Reads a varint from 0 to `max` (default 2^53-1), which must be in its shortest encoding. */
  count(what: string, max: number = Number.MAX_SAFE_INTEGER): number {
    this.#need(1, what);
    const first = this.#from[this.#offset] as number;
    if (first < 0x80) {
      if (first > max) throw this.error(what, `is ${first}, at most ${max} allowed`);
      this.#offset++;
      return first;
    }
    return this.#longCount(what, max);
  }

  boolean(what: string): boolean {
    this.#need(1, what);
    const value = this.#from[this.#offset] as number;
    if (value > 1) throw this.error(what, `is ${value}, not 0 or 1`);
    this.#offset++;
    return value === 1;
  }

  /** Reads a byte string of at most `maxBytes`. */
  string(what: string, maxBytes: number): string {
    const length = this.#length(what, maxBytes);
    const start = this.#offset;
    this.#offset = start + length;
    return this.#bytes.latin1Read(this.#from, start, this.#offset);
  }

  /** Skips a byte string or an array without decoding it. */
  skip(what: string, maxBytes: number): void {
    const length = this.#length(what, maxBytes);
    this.#offset += length;
  }

  /** Reads at most `maxBytes` bytes. The result is a view, so copy it if you need to keep it. */
  array(what: string, maxBytes: number): Uint8Array {
    return this.#take(this.#length(what, maxBytes));
  }

  /** Reads exactly `length` bytes and returns them as a view. */
  raw(what: string, length: number): Uint8Array {
    this.#need(length, what);
    return this.#take(length);
  }

  /**
   * Reads the number of items in a list, which may be at most `max`. `itemBytes` (1 or more) is the
   * minimum size of an item. Throws if the remaining input is too short for that many items. This
   * check prevents a corrupt number from making the caller allocate a huge list.
   */
  items(what: string, max: number, itemBytes = 1): number {
    const start = this.#offset;
    const items = this.count(what, max);
    if (items * itemBytes > this.remaining) {
      throw new DecodeError(what, start, `${items} items cannot fit in ${this.remaining} bytes`);
    }
    return items;
  }

  /** Throws unless everything has been read. */
  end(what: string): void {
    if (this.#offset !== this.#end) {
      throw this.error(what, `${this.#end - this.#offset} bytes too many`);
    }
  }

  /** Creates an error at the current position, for the caller's own validation. */
  error(what: string, problem: string): DecodeError {
    return new DecodeError(what, this.#offset, problem);
  }

  #longCount(what: string, max: number): number {
    const from = this.#from;
    const start = this.#offset;
    const end = Math.min(this.#end, start + MAX_COUNT_BYTES);
    let value = 0;
    let scale = 1;
    for (let at = start; at < end; at++) {
      const byte = from[at] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (byte === 0) throw new DecodeError(what, start, "a number in more bytes than it needs");
        if (value > max) throw new DecodeError(what, start, `is ${value}, at most ${max} allowed`);
        this.#offset = at + 1;
        return value;
      }
      scale *= 128;
    }
    if (end < start + MAX_COUNT_BYTES)
      throw new DecodeError(what, end, "cut short, 1 bytes missing");
    throw new DecodeError(what, start, "a number of more than 53 bits");
  }

  #length(what: string, maxBytes: number): number {
    const length = this.count(what, maxBytes);
    this.#need(length, what);
    return length;
  }

  #take(length: number): Uint8Array {
    const start = this.#offset;
    this.#offset = start + length;
    return this.#from.subarray(start, this.#offset);
  }

  #need(length: number, what: string): void {
    if (this.#end - this.#offset < length) {
      const missing = length - (this.#end - this.#offset);
      throw new DecodeError(what, this.#offset, `cut short, ${missing} bytes missing`);
    }
  }

  #getU32(at: number): number {
    const b = this.#from;
    const low = (b[at] as number) | ((b[at + 1] as number) << 8) | ((b[at + 2] as number) << 16);
    return (low | ((b[at + 3] as number) << 24)) >>> 0;
  }
}
