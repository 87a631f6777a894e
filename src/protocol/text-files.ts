/**
 * Decodes the text files that users pass to a node, a command or a client. Editors on Windows add a
 * byte order mark and CRLF line endings, and PowerShell's `>` writes UTF-16. This module imports
 * nothing, so that nodes, commands and clients can all use it.
 */
declare const TextDecoder: new (
  encoding: string,
  options?: { readonly fatal?: boolean; readonly ignoreBOM?: boolean },
) => { decode(bytes: Uint8Array): string };
declare const TextEncoder: new () => { encode(text: string): Uint8Array };

export type TextEncoding = "UTF-8" | "UTF-16LE" | "UTF-16BE" | "UTF-32";

/**
 * Byte order marks. UTF-32LE must be tried first, because its mark begins with the mark of
 * UTF-16LE.
 */
const MARKS: readonly (readonly [encoding: TextEncoding, mark: readonly number[]])[] = [
  ["UTF-32", [0xff, 0xfe, 0, 0]],
  ["UTF-32", [0, 0, 0xfe, 0xff]],
  ["UTF-8", [0xef, 0xbb, 0xbf]],
  ["UTF-16LE", [0xff, 0xfe]],
  ["UTF-16BE", [0xfe, 0xff]],
];

/** Returns the encoding that the byte order mark names, or null if there is no mark. */
export const markedEncoding = (bytes: Uint8Array): TextEncoding | null =>
  MARKS.find(([, mark]) => mark.every((byte, at) => bytes[at] === byte))?.[0] ?? null;

/** Without a mark, UTF-16 is recognized by the zero bytes of its first two characters. */
export function encodingOf(bytes: Uint8Array): TextEncoding {
  const marked = markedEncoding(bytes);
  if (marked !== null) return marked;
  const [a, b, c, d] = bytes;
  if (a && b === 0 && c && d === 0) return "UTF-16LE";
  return a === 0 && b && c === 0 && d ? "UTF-16BE" : "UTF-8";
}

const UTF_32 = "is UTF-32: save it as UTF-8";

/** Decodes UTF-8 or UTF-16 exactly. Throws for anything else, because a guess would alter data. */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === "UTF-32") throw new Error(`it ${UTF_32}`);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    if (encoding !== "UTF-8") throw new Error(`it begins like ${encoding} text, but is not valid`);
    const at = firstInvalidByte(bytes);
    const byte = (bytes[at] ?? 0).toString(16).padStart(2, "0");
    throw new Error(
      `it is not UTF-8: byte 0x${byte} at offset ${at}. If it is Windows-1252 (Latin-1), ` +
        "convert it first: iconv -f WINDOWS-1252 -t UTF-8 FILE",
    );
  }
}

/**
 * Finds the first invalid byte by decoding the input and encoding it again. The re-encoded bytes
 * match the input up to the first invalid sequence.
 */
function firstInvalidByte(bytes: Uint8Array): number {
  const text = new TextDecoder("UTF-8", { ignoreBOM: true }).decode(bytes);
  const again = new TextEncoder().encode(text);
  let at = 0;
  while (at < bytes.length && bytes[at] === again[at]) at += 1;
  // The invalid sequence may begin with the same bytes as the replacement character, so the first
  // difference can be in the middle of that character. Step back to the character's start.
  while (at > 0 && ((again[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  return at;
}

/**
 * Returns the text of the file `name` with LF line endings. Invalid bytes become U+FFFD, so that a
 * comment in a legacy encoding does not make the file unusable.
 */
export function fileText(name: string, bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === "UTF-32") throw new Error(`${name} ${UTF_32}`);
  return new TextDecoder(encoding).decode(bytes).replace(/\r\n?/g, "\n");
}

/** The functions of `node:fs` that {@link fileBytes} needs. */
interface Files {
  openSync(path: string, flags: "r"): number;
  readSync(descriptor: number, buffer: Uint8Array): number;
  closeSync(descriptor: number): void;
}

/** A node accepts no larger request headers. */
export const MAX_TOKEN_FILE_BYTES = 16_384;

/** Reads one byte past the limit at most, because `path` may name a huge file or an endless pipe. */
export function fileBytes(fs: Files, path: string, maxBytes: number): Uint8Array {
  const bytes = new Uint8Array(maxBytes + 1);
  const descriptor = fs.openSync(path, "r");
  try {
    for (let length = 0; length <= maxBytes; ) {
      const count = fs.readSync(descriptor, bytes.subarray(length));
      if (count === 0) return bytes.subarray(0, length);
      length += count;
    }
  } finally {
    fs.closeSync(descriptor);
  }
  throw new Error(`${path} is larger than the limit of ${maxBytes / 1024} KiB; check the path`);
}

/** NUL indicates a wrong encoding, and tabs and line ends separate words, so those are kept. */
const INVISIBLE = /(?![\0\t\n\r ])[\p{Cc}\p{Cf}\p{Z}]/gu;

/**
 * Trims a token or URL, and removes the characters that a copy from a web page or a chat can add,
 * such as zero-width and non-breaking spaces.
 */
export const withoutInvisible = (text: string): string => text.replace(INVISIBLE, "").trim();

/** Returns the token in the file `name`. The token may be empty. Errors never quote the file. */
export function tokenText(name: string, bytes: Uint8Array): string {
  const token = withoutInvisible(fileText(name, bytes));
  if (/[^!-~]/.test(token))
    throw new Error(`${name} must contain only a token, on one line and without spaces`);
  return token;
}

/** Returns the certificates or the key in the file `name`. Errors name the file. */
export function pemText(name: string, bytes: Uint8Array): string {
  // Concatenating files from Windows leaves byte order marks between the blocks.
  const text = fileText(name, bytes).replaceAll("\ufeff", "");
  if (text.trim() === "") throw new Error(`${name} is empty: it must be a PEM file`);
  if (!text.includes("-----BEGIN "))
    throw new Error(`${name} has no "-----BEGIN" line: it must be PEM, not DER or PKCS #12`);
  return text;
}
