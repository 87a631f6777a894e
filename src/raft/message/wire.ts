/**
 * Reads and writes fixed-width, little-endian fields for the codecs in this folder. For any input,
 * a read either returns a value or throws {@link DecodeError}. Unlike the Writer in base, this
 * writer knows the size of a message in advance, so it allocates only once. Neither class uses a
 * DataView, which would make V8 move each small array out of the heap.
 */
import { assert } from "../../base/assert.js";
import { DecodeError } from "../../base/codec.js";

const TWO_32 = 0x1_0000_0000;
const MAX_HIGH = 0x1f_ffff;

export const COUNT_BYTES = 8;

/** Writes into an array whose size the caller has computed beforehand. */
export class WireWriter {
  readonly bytes: Uint8Array;
  private offset = 0;

  constructor(lengthBytes: number) {
    this.bytes = new Uint8Array(lengthBytes);
  }

  u8(value: number): void {
    this.bytes[this.offset++] = value;
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  u16(value: number): void {
    this.u8(value);
    this.u8(value >>> 8);
  }

  u32(value: number): void {
    const { bytes, offset } = this;
    bytes[offset] = value;
    bytes[offset + 1] = value >>> 8;
    bytes[offset + 2] = value >>> 16;
    bytes[offset + 3] = value >>> 24;
    this.offset += 4;
  }

  /** Writes an integer from 0 to 2^53-1 in 8 bytes. */
  count(value: number): void {
    const high = Math.floor(value / TWO_32);
    this.u32(value - high * TWO_32);
    this.u32(high);
  }

  /** Writes the length of the text, followed by its UTF-16 code units. */
  text(value: string): void {
    assert(value.length <= 0xffff, "a text on the wire has at most 65,535 code units");
    this.u16(value.length);
    for (let i = 0; i < value.length; i++) this.u16(value.charCodeAt(i));
  }

  /** Returns the written bytes, and asserts that the precomputed size was correct. */
  finish(): Uint8Array {
    assert(this.offset === this.bytes.length, "an encoded message fills its array exactly");
    return this.bytes;
  }
}

export const textBytes = (value: string): number => 2 + 2 * value.length;

export class WireReader {
  private offset = 0;

  constructor(private readonly bytes: Uint8Array) {}

  get remainingBytes(): number {
    return this.bytes.length - this.offset;
  }

  /** Throws an error with the position of the next field. */
  fail(problem: string): never {
    throw new DecodeError("raft message", this.offset, problem);
  }

  private take(length: number): number {
    if (length > this.remainingBytes) this.fail("cut short");
    const at = this.offset;
    this.offset += length;
    return at;
  }

  private u16At(at: number): number {
    return (this.bytes[at] as number) | ((this.bytes[at + 1] as number) << 8);
  }

  private u32At(at: number): number {
    return this.u16At(at) + this.u16At(at + 2) * 0x1_0000;
  }

  u8(): number {
    return this.bytes[this.take(1)] as number;
  }

  flag(): boolean {
    const value = this.u8();
    if (value > 1) this.fail(`a flag is 0 or 1, not ${value}`);
    return value === 1;
  }

  u16(): number {
    return this.u16At(this.take(2));
  }

  u32(): number {
    return this.u32At(this.take(4));
  }

  count(): number {
    const at = this.take(COUNT_BYTES);
    const high = this.u32At(at + 4);
    if (high > MAX_HIGH) this.fail("an integer is past 2^53-1");
    return high * TWO_32 + this.u32At(at);
  }

  text(): string {
    const length = this.u16();
    const at = this.take(2 * length);
    let value = "";
    for (let i = 0; i < length; i++) {
      value += String.fromCharCode(this.u16At(at + 2 * i));
    }
    return value;
  }

  /** Returns the next `length` bytes as a view, without copying them. */
  slice(length: number): Uint8Array {
    const at = this.take(length);
    return this.bytes.subarray(at, at + length);
  }

  finish(): void {
    if (this.remainingBytes > 0) this.fail(`${this.remainingBytes} bytes too many`);
  }
}
