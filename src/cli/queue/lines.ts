/** Splits the input of `queue push --lines` into items. Items are UTF-8 and need not be JSON. */
import { isUtf8 } from "node:buffer";
import { hasByteOrderMark, NOT_UTF_8 } from "holdfast-protocol";
import { checkValueSize, readInput } from "../kv/input.js";

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const UTF_8_MARK_BYTES = 3;
/** The whole input is examined before the first push, and is in memory twice while it is read. */
const MAX_INPUT_MIB = 256;

export interface Lines {
  readonly items: readonly Uint8Array[];
  /** Messages for the user about lines that were skipped or look like mistakes. */
  readonly notes: readonly string[];
}

type Kind = "json" | "piece" | "comment" | "text";

interface Line {
  readonly number: number;
  readonly bytes: Buffer;
  readonly kind: Kind;
}

/** Checks the encoding without decoding, because the input can be large. */
function withoutMark(input: Uint8Array): Buffer {
  const bytes = Buffer.from(input.buffer, input.byteOffset, input.length);
  if (!isUtf8(bytes) || bytes.includes(0)) throw new Error(`it ${NOT_UTF_8}`);
  return hasByteOrderMark(bytes) ? bytes.subarray(UTF_8_MARK_BYTES) : bytes;
}

function isJsonStructure(text: string): boolean {
  if (!/^(\{.*\}|\[.*\])$/s.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** The start of an object or array. Text such as `[INFO] started` or `{name}` does not match. */
const JSON_START = /^(?:\[\s*)*(?:\{\s*(?:"|$)|\[\s*(?:"|$))/;

function kindOf(text: string): Kind {
  if (/^(#|\/\/)/.test(text)) return "comment";
  if (isJsonStructure(text)) return "json";
  return JSON_START.test(text) ? "piece" : "text";
}

/**
 * Yields the lines that are not blank. A CR on its own counts as a line ending only if the input
 * contains no LF.
 */
function* linesIn(input: Buffer): Generator<Line> {
  const separator = input.includes(LINE_FEED) ? LINE_FEED : CARRIAGE_RETURN;
  for (let at = 0, number = 1; at < input.length; number++) {
    const found = input.indexOf(separator, at);
    const end = found < 0 ? input.length : found;
    const bytes = input.subarray(at, input[end - 1] === CARRIAGE_RETURN ? end - 1 : end);
    checkValueSize(`line ${number}`, bytes.length);
    const text = bytes.toString().trim();
    if (text !== "") yield { number, bytes, kind: kindOf(text) };
    at = end + 1;
  }
}

const described = (lines: readonly Line[]): string =>
  `line ${lines[0]?.number}${lines.length > 1 ? ` and ${lines.length - 1} more` : ""}`;

/**
 * Splits the input into items. Lines that start with `#` or `//` are skipped as comments only if
 * all other lines are JSON objects or arrays. In plain text, a line such as `#general` is therefore
 * an ordinary item. Throws if the input is not UTF-8 text, if a line is too long, or if a line is
 * only a piece of a JSON value.
 */
export function itemsIn(input: Uint8Array): Lines {
  const bytes = withoutMark(input);
  const lines = [...linesIn(bytes)];
  const json = lines.filter(({ kind }) => kind === "json");
  const others = lines.filter(({ kind }) => kind !== "json");
  const pieces = lines.filter(({ kind }) => kind === "piece");
  if (others.length > 0 && isJsonStructure(bytes.toString().trim()))
    throw new Error("this is one JSON document over several lines; for an array, use jq -c '.[]'");
  if (pieces.length > 0)
    throw new Error(
      `incomplete or invalid JSON in ${described(pieces)}; write each value on one line, as jq -c does`,
    );

  const notes: string[] = [];
  const skipsComments = json.length > 0 && others.every(({ kind }) => kind === "comment");
  if (others.length > 0 && skipsComments)
    notes.push(`skipped comments between JSON items: ${described(others)}`);
  else if (others.length > 0 && json.length > 0)
    notes.push(`some lines are JSON, but others are pushed as plain text: ${described(others)}`);
  return { items: (skipsComments ? json : lines).map(line => line.bytes), notes };
}

/** Reads the items from a file, or from standard input if `file` is `-` or undefined. */
export async function readLines(file: string | undefined): Promise<Lines> {
  const input = await readInput(file, {
    checkSize(bytes) {
      if (bytes > MAX_INPUT_MIB * 2 ** 20)
        throw new Error(`--lines reads at most ${MAX_INPUT_MIB} MiB; split the input`);
    },
    checkLine: bytes => checkValueSize("a line", bytes - UTF_8_MARK_BYTES),
  });
  return itemsIn(input);
}
