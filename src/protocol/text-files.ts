/**
 * Decodes the text files that users pass to a node, a command or a client. A file is UTF-8, with or
 * without a byte order mark, and with any line ending. This module imports nothing, so that nodes,
 * commands and clients can all use it.
 */
declare const TextDecoder: new (
  encoding: string,
  options: { readonly fatal: boolean },
) => { decode(bytes: Uint8Array): string };

const MARKS = [
  [0xef, 0xbb, 0xbf],
  [0xff, 0xfe],
  [0xfe, 0xff],
];

/** Returns whether `bytes` begin with the byte order mark of UTF-8 or UTF-16. For messages only. */
export const hasByteOrderMark = (bytes: Uint8Array): boolean =>
  MARKS.some(mark => mark.every((byte, at) => bytes[at] === byte));

/** The message that follows the name of a file in another encoding. */
export const NOT_UTF_8 = "is not UTF-8 text; save it as UTF-8, not as UTF-16 or Latin-1";

/** Returns the text with LF line endings, or null if the bytes are not UTF-8 text. */
function decoded(bytes: Uint8Array): string | null {
  // UTF-16 without a byte order mark can be valid UTF-8, but it contains NULs.
  if (bytes.includes(0)) return null;
  const decoder = new TextDecoder("utf-8", { fatal: true });
  try {
    return decoder.decode(bytes).replace(/\r\n?/g, "\n");
  } catch {
    return null;
  }
}

/** Returns the text of the file `name` with LF line endings. Throws if it is not UTF-8 text. */
export function fileText(name: string, bytes: Uint8Array): string {
  const text = decoded(bytes);
  if (text === null) throw new Error(`${name} ${NOT_UTF_8}`);
  return text;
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
  const text = decoded(bytes)?.replaceAll("\ufeff", "");
  if (text === undefined)
    throw new Error(`${name} ${NOT_UTF_8}. If it is DER or PKCS #12, convert it to PEM`);
  if (text.trim() === "") throw new Error(`${name} is empty: it must be a PEM file`);
  if (!text.includes("-----BEGIN "))
    throw new Error(`${name} has no "-----BEGIN" line: it must be PEM, not DER or PKCS #12`);
  return text;
}
