/** Reads files and standard input, and stops at a limit, because the input may be endless. */
import { createReadStream } from "node:fs";
import { HoldfastError } from "holdfast-client";
import { hasByteOrderMark, LIMITS } from "holdfast-protocol";
import { type CommonOptions, complain, reportError, say } from "../frame/context.js";
import { exitCodeOf } from "../frame/output/exit-codes.js";

const EMPTY_INPUT =
  "standard input is empty, so nothing was written (has a command failed, or is a variable " +
  "unset?); pass '' to store an empty value, or --file - to accept an empty input";

export interface InputLimits {
  /** Throws if an input of this size is too large. */
  checkSize?(bytes: number): void;
  /** Throws if an unfinished line of this size is too long. */
  checkLine?(bytes: number): void;
}

/** Reads a file, or standard input if `file` is `-` or undefined. */
export async function readInput(file: string | undefined, limits: InputLimits): Promise<Buffer> {
  const input: AsyncIterable<Buffer> =
    file === undefined || file === "-" ? process.stdin : createReadStream(file);
  const pieces: Buffer[] = [];
  let [bytes, lineBytes] = [0, 0];
  for await (const piece of input) {
    bytes += piece.length;
    limits.checkSize?.(bytes);
    const lineEnd = Math.max(piece.lastIndexOf("\n"), piece.lastIndexOf("\r"));
    lineBytes = lineEnd < 0 ? lineBytes + piece.length : piece.length - lineEnd - 1;
    limits.checkLine?.(lineBytes);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

/** Throws the error of a node if `what` does not fit into a value. */
export function checkValueSize(what: string, bytes: number): void {
  const limitBytes = LIMITS.valueBytes;
  if (bytes <= limitBytes) return;
  const message = `${what} exceeds the limit of ${limitBytes} bytes (${limitBytes / 2 ** 20} MiB) for a value`;
  throw new HoldfastError({ code: "VALUE_TOO_LARGE", message, details: { limitBytes } });
}

/** Prints the reason why the input cannot be used, and returns the exit code. */
export function reportInputError(error: unknown, options: ValueOptions): number {
  if (error instanceof HoldfastError) {
    reportError(error, options.json === true);
    return exitCodeOf(error);
  }
  const source = options.file === undefined ? "standard input" : "--file";
  return complain(`${source}: ${error instanceof Error ? error.message : error}`, options);
}

interface ValueOptions extends CommonOptions {
  readonly file?: string;
}

/**
 * Returns the value from the argument `text`, from `--file` or from standard input. Otherwise
 * prints an error and returns the exit code.
 */
export async function valueFrom(
  text: string | undefined,
  options: ValueOptions,
): Promise<string | Uint8Array | number> {
  if (text !== undefined && text !== "-") return text;
  const { file } = options;
  if (file === undefined && process.stdin.isTTY) say("type the value, then press Ctrl-D");
  let value: Uint8Array;
  try {
    value = await readInput(file, { checkSize: bytes => checkValueSize("the input", bytes) });
  } catch (error) {
    return reportInputError(error, options);
  }
  if (value.length === 0 && file === undefined) return complain(EMPTY_INPUT, options);
  const note = noteOnValue(value);
  if (note !== null) say(note);
  return value;
}

/**
 * Returns a note for the user if the value starts with a byte order mark. The mark is not removed,
 * because values are stored byte for byte.
 */
export function noteOnValue(value: Uint8Array): string | null {
  if (!hasByteOrderMark(value)) return null;
  return (
    "the value begins with a byte order mark and is stored unchanged; " +
    "if it is text, save it as UTF-8 without BOM"
  );
}
