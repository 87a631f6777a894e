/** Reads files and standard input. */
import { readFile } from "node:fs/promises";
import { markedEncoding } from "holdfast-protocol";

/** Reads a file, or standard input if `file` is `-` or undefined. */
export async function readInput(file: string | undefined): Promise<Uint8Array> {
  if (file !== undefined && file !== "-") return readFile(file);
  const pieces: Buffer[] = [];
  for await (const piece of process.stdin) pieces.push(piece as Buffer);
  return Buffer.concat(pieces);
}

/**
 * Returns a note for the user if the value starts with a byte order mark. The mark is not removed,
 * because values are stored byte for byte.
 */
export function noteOnValue(value: string | Uint8Array): string | null {
  const encoding = typeof value === "string" ? null : markedEncoding(value);
  if (encoding === null) return null;
  return (
    `the value begins with a ${encoding} byte order mark and is stored unchanged; ` +
    "if it is text, save it as UTF-8 without BOM"
  );
}
