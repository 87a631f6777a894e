/**
 * Converts keys, values and names between their protocol form and the form that the caller uses.
 * The protocol carries valid UTF-8 as text, and anything else as bytes.
 */
let encoder: TextEncoder | undefined;
let decoder: TextDecoder | undefined;

/**
 * Created lazily, because Jest's jsdom has no `TextEncoder` or `TextDecoder`, and importing the
 * client there must still work.
 */
function textEncoder(): TextEncoder {
  encoder ??= new TextEncoder();
  return encoder;
}

function textDecoder(): TextDecoder {
  decoder ??= new TextDecoder("utf-8", { ignoreBOM: true });
  return decoder;
}

/** A key, given as a string (encoded as UTF-8) or as raw bytes. */
export type Key = string | Uint8Array;
/** A value, given as a string (encoded as UTF-8) or as raw bytes. */
export type Value = string | Uint8Array;

/** Converts to a string, replacing invalid UTF-8 with U+FFFD. Returns "" for other types. */
export function textOf(wire: unknown): string {
  if (typeof wire === "string") return wire;
  return wire instanceof Uint8Array ? textDecoder().decode(wire) : "";
}

/** Invalid bytes are decoded as U+FFFD, whose encoding always differs from them. */
export function isUtf8(bytes: Uint8Array): boolean {
  const again = bytesOf(textOf(bytes));
  return again.length === bytes.length && again.every((byte, at) => byte === bytes[at]);
}

/** Truncates `text` to at most `bytes` bytes of UTF-8, at a character boundary. */
export function textWithin(text: string, bytes: number): string {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  if (text.length * 3 <= bytes) return text;
  // Count the bytes manually, because `encodeInto` in Node 26 may omit a character that fits
  // exactly.
  let size = 0;
  let end = 0;
  for (const character of text) {
    size += utf8Length(character.codePointAt(0) ?? 0);
    if (size > bytes) break;
    end += character.length;
  }
  return text.slice(0, end);
}

function utf8Length(codePoint: number): number {
  if (codePoint < 0x80) return 1;
  if (codePoint < 0x800) return 2;
  return codePoint < 0x10000 ? 3 : 4;
}

/** `isWellFormed` is missing in Safari before 16.4 and Firefox before 119. */
const HALF_CHARACTER = /[\ud800-\udfff]/gu;

interface WellFormedText {
  isWellFormed?(): boolean;
}

/**
 * Replaces each lone surrogate in `text` with U+FFFD, as `TextEncoder` and HTTP do. msgpackr would
 * encode a lone surrogate as invalid UTF-8, which a node would treat as a different name.
 */
export function wellFormed(text: string): string {
  if ((text as WellFormedText).isWellFormed?.() === true) return text;
  return text.replace(HALF_CHARACTER, "\ufffd");
}

/** Converts to raw bytes. */
export function bytesOf(wire: unknown): Uint8Array {
  if (wire instanceof Uint8Array) return wire;
  return textEncoder().encode(typeof wire === "string" ? wire : "");
}

/** Converts an array of names or keys to strings. Returns [] for other types. */
export function textsOf(wire: unknown): string[] {
  return Array.isArray(wire) ? wire.map(textOf) : [];
}
