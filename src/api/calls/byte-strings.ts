/**
 * Converts between the protocol's text and binary values and the node's byte strings. In requests,
 * text becomes the byte string of its UTF-8 encoding and binary data becomes the byte string of its
 * bytes. Responses are converted back. Most values need no change and are not copied.
 */
import {
  BYTE_FIELDS,
  isContent,
  isValue,
  MARK_BYTES,
  MARKED_NAME,
  MAX_EXACT_BYTES,
} from "holdfast-protocol";
import type { Bytes } from "../../base/ports.js";

/**
 * Selects the encoding of values that are not plain text. With `json`, bytes that are not UTF-8
 * become base64 in a field with the suffix `Base64`. With `msgpack`, such bytes become binary data,
 * and integers from 2^32 up become int64.
 */
export type Spelling = "json" | "msgpack";

/** A parameter that cannot be converted to its field's type. */
export class TextError extends Error {
  override readonly name = "TextError";
  readonly field: string;
  constructor(field: string, message: string) {
    super(message);
    this.field = field;
  }
}

const BYTES = new Set<string>(BYTE_FIELDS);
const BASE64_SUFFIX = "Base64";
const BEYOND_BASE64 = /[^A-Za-z0-9+/]/;
const MAX_DEPTH = 64;
const MAX_INT32 = 0xffff_ffff;
const MIN_INT32 = -0x8000_0000;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the range is ASCII.
const BEYOND_ASCII = /[^\u0000-\u007f]/;
/** Beyond this length, counting the bytes in native code is faster than the search. */
const SEARCHED_LENGTH = 256;

type Fields = Record<string, unknown>;

/** Whether `text` is pure ASCII, in which case it is identical to its byte string. */
const isAscii = (text: string): boolean =>
  text.length <= SEARCHED_LENGTH
    ? !BEYOND_ASCII.test(text)
    : !BEYOND_ASCII.test(text.slice(0, SEARCHED_LENGTH)) && Buffer.byteLength(text) === text.length;

const bytesOf = (array: Uint8Array): string =>
  Buffer.from(array.buffer, array.byteOffset, array.byteLength).toString("latin1");

/** Marks a value that must be sent in base64, in a field whose name has the suffix `Base64`. */
class InBase64 {
  readonly spelled: string | readonly string[];
  constructor(spelled: string | readonly string[]) {
    this.spelled = spelled;
  }
}

const toBase64 = (bytes: string): string => Buffer.from(bytes, "latin1").toString("base64");

/** Padding is optional. One pattern for the whole value would be slow, because it would backtrack. */
function isBase64(value: string): boolean {
  const found = value.search(BEYOND_BASE64);
  const digits = found < 0 ? value.length : found;
  const padding = ["", null, "==", "="][digits % 4];
  return padding !== null && (found < 0 || value.slice(found) === padding);
}

function fromBase64(field: string, value: string): string {
  if (!isBase64(value)) throw new TextError(field, `${field} is not base64`);
  return Buffer.from(value, "base64").toString("latin1");
}

/** Maps a name such as `keyBase64` to its byte field (`key`). Returns null for other names. */
function plainOf(field: string): string | null {
  if (!field.endsWith(BASE64_SUFFIX)) return null;
  const plain = field.slice(0, -BASE64_SUFFIX.length);
  return BYTES.has(plain) ? plain : null;
}

function moveField(params: Fields, from: string, to: string, value: unknown): void {
  if (Object.hasOwn(params, to))
    throw new TextError(from, `${to} and ${from} cannot both be given`);
  delete params[from];
  params[to] = value;
}

/** The approximate size of a value's name and type, counted in addition to its content. */
const VALUE_BYTES = 16;

/**
 * Converts fields between their wire form and byte strings. All connections that use the same
 * encoding share one codec.
 */
export class FieldCodec {
  readonly #bytes: Bytes;
  readonly #json: boolean;
  #encodedBytes = 0;

  constructor(bytes: Bytes, spelling: Spelling) {
    this.#bytes = bytes;
    this.#json = spelling === "json";
  }

  /** Returns the byte string of the UTF-8 encoding of `text`. */
  asByteString(text: string): string {
    return isAscii(text) ? text : this.#bytes.utf8Encode(text);
  }

  /** byte-order-mark.ts in the protocol explains the rules for long text over msgpack. */
  #parameterOf(field: string, text: string): string {
    const bytes = this.asByteString(text);
    if (this.#json || bytes.length <= MAX_EXACT_BYTES || !bytes.startsWith(MARK_BYTES))
      return bytes;
    if (isContent(field) && !isValue(field)) return bytes;
    const rest = this.asByteString(text.slice(1));
    const isEscaped = rest.startsWith(MARK_BYTES) && rest.length > MAX_EXACT_BYTES;
    if (isEscaped || isValue(field)) return rest;
    throw new TextError(field, `${field} ${MARKED_NAME}`);
  }

  /** Decodes `bytes` as UTF-8. Returns null if they are not valid UTF-8. */
  textOf(bytes: string): string | null {
    return isAscii(bytes) ? bytes : this.#bytes.utf8Decode(bytes);
  }

  /** Decodes a human-readable message, falling back to Latin-1 if it is not valid UTF-8. */
  decodeText(bytes: string): string {
    return this.textOf(bytes) ?? bytes;
  }

  /**
   * Converts the strings and binary fields of decoded parameters to byte strings, in place. Throws
   * {@link TextError}. A value of the wrong type is left unchanged, so that the validation that
   * follows can report the error with the field's name.
   */
  decode(params: Fields, depth = 0): void {
    if (depth > MAX_DEPTH) throw new TextError("", "the parameters are nested too deeply");
    for (const field of Object.keys(params)) {
      const value = params[field];
      if (typeof value === "string") {
        if (this.#json && field.endsWith(BASE64_SUFFIX)) this.#takeBase64(params, field, value);
        else if (!isAscii(value)) params[field] = this.#parameterOf(field, value);
      } else if (value instanceof Uint8Array) {
        if (BYTES.has(field)) params[field] = bytesOf(value);
      } else if (Array.isArray(value)) {
        this.#decodeArray(params, field, value, depth);
      } else if (typeof value === "object" && value !== null) {
        if (field === "labels") this.#decodeLabels(value as Fields);
        else this.decode(value as Fields, depth + 1);
      }
    }
  }

  /** A label is text, even if the caller names it like a byte field, such as `keyBase64`. */
  #decodeLabels(labels: Fields): void {
    for (const name of Object.keys(labels)) {
      const value = labels[name];
      if (typeof value === "string" && !isAscii(value))
        labels[name] = this.#parameterOf("labels", value);
    }
  }

  #decodeArray(params: Fields, field: string, items: unknown[], depth: number): void {
    if (depth > MAX_DEPTH) throw new TextError(field, "the parameters are nested too deeply");
    const plain = this.#json ? plainOf(field) : null;
    items.forEach((item, at) => {
      if (typeof item === "string")
        items[at] = plain === null ? this.#parameterOf(field, item) : fromBase64(field, item);
      else if (item instanceof Uint8Array) {
        if (BYTES.has(field)) items[at] = bytesOf(item);
      } else if (Array.isArray(item)) this.#decodeArray({}, "", item, depth + 1);
      else if (typeof item === "object" && item !== null) this.decode(item as Fields, depth + 1);
    });
    if (plain !== null) moveField(params, field, plain, items);
  }

  #takeBase64(params: Fields, field: string, value: string): void {
    const plain = plainOf(field);
    if (plain !== null) moveField(params, field, plain, fromBase64(field, value));
  }

  /** The approximate size of the last value that `encode` converted. */
  get encodedBytes(): number {
    return this.#encodedBytes;
  }

  /**
   * Converts a result, an event or error details for the client, and omits undefined fields. Never
   * modifies `value`, and returns `value` itself if nothing needs to change.
   */
  encode<T extends object>(value: T): T {
    this.#encodedBytes = 0;
    return this.#encodeObject(value as Fields) as T;
  }

  #encodeObject(fields: Fields): Fields {
    let copy: Fields | null = null;
    for (const name in fields) {
      const before = fields[name];
      const after = this.#encodeAny(before);
      if (after === before && before !== undefined) continue;
      copy ??= { ...fields };
      if (after instanceof InBase64) {
        delete copy[name];
        copy[name + BASE64_SUFFIX] = after.spelled;
      } else if (after === undefined) delete copy[name];
      else copy[name] = after;
    }
    return copy ?? fields;
  }

  #encodeAny(value: unknown): unknown {
    this.#encodedBytes += VALUE_BYTES;
    switch (typeof value) {
      case "string":
        this.#encodedBytes += value.length;
        return isAscii(value) ? value : this.#encodeText(value);
      case "number":
        return this.#json || (value <= MAX_INT32 && value >= MIN_INT32) ? value : integer(value);
      case "object":
        if (value === null) return value;
        return Array.isArray(value)
          ? this.#encodeArray(value)
          : this.#encodeObject(value as Fields);
      default:
        return value;
    }
  }

  #encodeText(bytes: string): unknown {
    const text = this.#bytes.utf8Decode(bytes);
    if (text !== null) return text;
    return this.#json ? new InBase64(toBase64(bytes)) : Buffer.from(bytes, "latin1");
  }

  #encodeArray(items: readonly unknown[]): unknown {
    let copy: unknown[] | null = null;
    for (let at = 0; at < items.length; at += 1) {
      const after = this.#encodeAny(items[at]);
      if (after === items[at]) continue;
      if (after instanceof InBase64) return new InBase64(items.map(item => toBase64(String(item))));
      copy ??= [...items];
      copy[at] = after;
    }
    return copy ?? items;
  }
}

/**
 * Converts a large integer to a bigint, which msgpackr writes as an int64. msgpackr would write a
 * plain number beyond 32 bits as a float.
 */
const integer = (value: number): number | bigint =>
  Number.isSafeInteger(value) ? BigInt(value) : value;
