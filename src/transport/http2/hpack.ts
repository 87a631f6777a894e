/**
 * Header compression (RFC 7541). The decoder caches the header blocks that a client sends
 * repeatedly, and clears the cache when the dynamic table changes. The encoder uses only the static
 * table, so a block can be encoded once and used on all connections.
 */

import { fieldOf, type HeaderField, type Headers, readHeaders } from "./headers.js";
import { decodeHuffman, maxDecodedBytes } from "./huffman.js";
import { ConnectionError, ERROR } from "./protocol.js";
import { STATIC_FIELDS } from "./static-table.js";

const TABLE_BYTES = 4_096;
/** The maximum decoded size of a request's headers. Fields beyond the limit are discarded. */
export const MAX_HEADER_BYTES = 64 * 1024;
/** Limits for the cache of decoded blocks. Clients repeat only small blocks. */
const MAX_CACHED_BLOCKS = 64;
const MAX_CACHED_BLOCK_BYTES = 256;
const MAX_CACHED_HEADER_BYTES = 4 * 1024;

const STATIC: readonly HeaderField[] = STATIC_FIELDS.map(([name, value]) => fieldOf(name, value));

const invalid = (message: string): ConnectionError =>
  new ConnectionError(ERROR.compression, `invalid header compression: ${message}`);

export class HeaderDecoder {
  /** The dynamic table, with the newest entry last. */
  #entries: HeaderField[] = [];
  #bytes = 0;
  #maxBytes = TABLE_BYTES;
  readonly #known = new Map<string, Headers>();
  /** The number of changes to the dynamic table. */
  #changes = 0;
  #block: Buffer = Buffer.alloc(0);
  #at = 0;
  /** The decoded size of the last block. */
  #listBytes = 0;
  #cachedBytes = 0;

  /** The decoded size of the cached blocks. */
  get cachedBytes(): number {
    return this.#known.size === 0 ? 0 : this.#cachedBytes;
  }

  decode(block: Buffer): Headers {
    const key = block.length <= MAX_CACHED_BLOCK_BYTES ? block.toString("latin1") : null;
    const known = key === null ? undefined : this.#known.get(key);
    if (known !== undefined) return known;
    const before = this.#changes;
    const headers = readHeaders(this.#fields(block));
    const isSmall = this.#listBytes <= MAX_CACHED_HEADER_BYTES;
    // A block that changes the table is not cached, because the change must be applied every time
    // the block arrives.
    const isKept = isSmall && this.#changes === before && this.#known.size < MAX_CACHED_BLOCKS;
    if (key === null || !isKept) return headers;
    this.#cachedBytes = this.cachedBytes + this.#listBytes;
    this.#known.set(key, headers);
    return headers;
  }

  /**
   * Decodes a block. Returns null if the header list is too large. Even then, the whole block is
   * decoded, because it may change the dynamic table.
   */
  #fields(block: Buffer): HeaderField[] | null {
    this.#block = block;
    this.#at = 0;
    const fields: HeaderField[] = [];
    this.#listBytes = 0;
    while (this.#at < block.length) {
      const field = this.#field(this.#listBytes === 0);
      if (field === null) continue;
      this.#listBytes += field.bytes;
      if (this.#listBytes <= MAX_HEADER_BYTES) fields.push(field);
    }
    return this.#listBytes <= MAX_HEADER_BYTES ? fields : null;
  }

  /** Returns null for a table size update, which is allowed only before the first field. */
  #field(isFirst: boolean): HeaderField | null {
    const first = this.#block[this.#at] as number;
    if (first >= 0x80) return this.#entry(this.#integer(0x7f));
    if (first >= 0x40) return this.#insert(this.#literal(0x3f));
    if (first < 0x20) return this.#literal(0x0f);
    const size = this.#integer(0x1f);
    if (!isFirst) throw invalid("table size update after a field");
    if (size > TABLE_BYTES) throw invalid(`table size ${size} exceeds the limit of ${TABLE_BYTES}`);
    this.#maxBytes = size;
    this.#shrink(0);
    return null;
  }

  #entry(index: number): HeaderField {
    const at = index - 1 - STATIC.length;
    const field = at < 0 ? STATIC[index - 1] : this.#entries[this.#entries.length - 1 - at];
    if (field === undefined) throw invalid(`the table has no entry ${index}`);
    return field;
  }

  #literal(mask: number): HeaderField {
    const index = this.#integer(mask);
    const name = index === 0 ? this.#text() : this.#entry(index).name;
    return fieldOf(name, this.#text());
  }

  #insert(field: HeaderField): HeaderField {
    this.#shrink(field.bytes);
    if (field.bytes > this.#maxBytes) return field;
    this.#entries.push(field);
    this.#bytes += field.bytes;
    return field;
  }

  /**
   * Makes room for `more` bytes in the dynamic table. Also clears the cache, because cached blocks
   * refer to table entries by index and the indexes are about to change.
   */
  #shrink(more: number): void {
    this.#changes += 1;
    this.#known.clear();
    let gone = 0;
    while (this.#bytes + more > this.#maxBytes && gone < this.#entries.length) {
      this.#bytes -= this.#entries[gone]?.bytes ?? 0;
      gone += 1;
    }
    if (gone > 0) this.#entries.splice(0, gone);
  }

  #integer(mask: number): number {
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let factor = 1; factor <= 2 ** 21; factor *= 128) {
      const byte = this.#byte();
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw invalid("an integer is too large");
  }

  #text(): string {
    const isHuffman = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(0x7f);
    const begin = this.#at;
    this.#at += length;
    if (this.#at > this.#block.length) throw invalid("a string is truncated");
    if (!isHuffman) return this.#block.toString("latin1", begin, this.#at);
    const text = Buffer.allocUnsafe(maxDecodedBytes(length));
    const written = decodeHuffman(this.#block, begin, this.#at, text);
    if (written < 0) throw invalid("a string has an invalid Huffman code");
    return text.toString("latin1", 0, written);
  }

  #byte(): number {
    const byte = this.#block[this.#at];
    if (byte === undefined) throw invalid("a field is incomplete");
    this.#at += 1;
    return byte;
  }
}

export type ResponseHeaders = readonly (readonly [name: string, value: string])[];

/** Encodes headers without using the dynamic table. Names must be lowercase. */
export function encodeHeaders(headers: ResponseHeaders): Buffer {
  const parts: Buffer[] = [];
  for (const [name, value] of headers) {
    const whole = STATIC_FIELDS.findIndex(one => one[0] === name && one[1] === value);
    const named = STATIC_FIELDS.findIndex(one => one[0] === name);
    if (whole >= 0 && value !== "") parts.push(integer(whole + 1, 0x80, 0x7f));
    else if (named >= 0) parts.push(integer(named + 1, 0, 0x0f), text(value));
    else parts.push(integer(0, 0, 0x0f), text(name), text(value));
  }
  return Buffer.concat(parts);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, "latin1");
  return Buffer.concat([integer(bytes.length, 0, 0x7f), bytes]);
}

function integer(value: number, flags: number, mask: number): Buffer {
  if (value < mask) return Buffer.of(flags | value);
  const bytes = [flags | mask];
  let rest = value - mask;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push(128 | (rest % 128));
  return Buffer.from([...bytes, rest]);
}
