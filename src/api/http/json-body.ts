/**
 * Encodes JSON whose strings grow when they are escaped. A control character takes six bytes, so
 * `JSON.stringify` would build 48 MiB of text on the heap for the largest response, and copy it
 * twice. This file escapes such strings directly into one buffer outside the heap.
 */

import { randomUUID } from "node:crypto";
import { offHeap } from "./off-heap.js";

/** `JSON.stringify` is fast enough for this much content, whatever its characters are. */
const SMALL_BYTES = 64 * 1024;
/** A response with more content than this is encoded with `jsonSteps`. */
export const AT_ONCE_BYTES = 512 * 1024;
/** One step escapes this many bytes, which takes a few milliseconds at most. */
const STEP_BYTES = 256 * 1024;
/** A shorter string costs more to set aside than to escape with `JSON.stringify`. */
const MIN_CHARACTERS = 16;
/** No UTF-16 code unit takes more bytes than `\u0000`. */
const MAX_GROWTH = 6;
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON escapes these characters.
const CONTROL = /[\u0000-\u001f]/;
/** Stands in for a string that is set aside. It is never sent, so no client can imitate it. */
const PLACEHOLDER = randomUUID();

/** For each byte, the length of its JSON form, and that form's first four and last two bytes. */
const LENGTHS = new Uint8Array(256);
const HEADS = new Int32Array(256);
const TAILS = new Uint16Array(256);
for (let byte = 0; byte < 256; byte++) {
  const form = Buffer.alloc(MAX_GROWTH);
  LENGTHS[byte] = form.write(JSON.stringify(String.fromCharCode(byte)).slice(1, -1), "latin1");
  HEADS[byte] = form.readInt32LE(0);
  TAILS[byte] = form.readUInt16LE(4);
}

/**
 * Returns the JSON of plain data between `before` and `after`, as bytes if it is large.
 * `contentBytes` is the approximate size of the data, and saves small responses any further work.
 */
export function jsonBody(
  data: object,
  contentBytes: number,
  before = "",
  after = "",
): string | Buffer {
  if (contentBytes < SMALL_BYTES) return offHeap(before + JSON.stringify(data) + after);
  const steps = jsonSteps(data, before, after);
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** Yields the number of bytes written so far whenever the encoding may be interrupted. */
export type JsonSteps = Generator<number, string | Buffer, void>;

/** Like `jsonBody`, for a caller that can spread the work over event-loop iterations. */
export function* jsonSteps(data: object, before = "", after = ""): JsonSteps {
  const strings: string[] = [];
  const outline = before + JSON.stringify(setAside(data, strings)) + after;
  return strings.length === 0 ? offHeap(outline) : yield* filledIn(outline, strings);
}

/** UTF-8 cannot represent half of a surrogate pair, so `JSON.stringify` must escape it. */
const isWellFormed = (text: string): boolean =>
  (text as unknown as { isWellFormed(): boolean }).isWellFormed();

/** Moves the strings that grow to `strings`, in the order of the JSON. Never modifies `value`. */
function setAside(value: unknown, strings: string[]): unknown {
  if (typeof value === "string") {
    if (value.length < MIN_CHARACTERS || !CONTROL.test(value) || !isWellFormed(value)) return value;
    strings.push(value);
    return PLACEHOLDER;
  }
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(item => setAside(item, strings));
  const fields = value as Record<string, unknown>;
  let copy: Record<string, unknown> | null = null;
  for (const name in fields) {
    const count = strings.length;
    const field = setAside(fields[name], strings);
    if (strings.length === count) continue;
    copy ??= { ...fields };
    copy[name] = field;
  }
  return copy ?? fields;
}

function* filledIn(outline: string, strings: readonly string[]): JsonSteps {
  const characters = strings.reduce((sum, text) => sum + text.length, 0);
  const body = Buffer.allocUnsafeSlow(Buffer.byteLength(outline) + characters * MAX_GROWTH);
  const view = new DataView(body.buffer);
  let [end, yieldedAt] = [0, 0];
  for (const [at, part] of outline.split(PLACEHOLDER).entries()) {
    end += body.write(part, end);
    const bytes = Buffer.from(strings[at] ?? "");
    for (let from = 0; from < bytes.length; from += STEP_BYTES) {
      end = writeEscaped(bytes.subarray(from, from + STEP_BYTES), view, end);
      if (end - yieldedAt < STEP_BYTES) continue;
      yieldedAt = end;
      yield end;
    }
  }
  // The memory budget counts only the length of the result, so a mostly unused buffer is not kept.
  const used = body.subarray(0, end);
  return end < body.length / 2 ? Buffer.from(used) : used;
}

/**
 * Returns the offset after the escaped bytes. Always stores six bytes, to avoid a branch. The room
 * that was allocated for the placeholder covers the excess.
 */
function writeEscaped(bytes: Uint8Array, view: DataView, start: number): number {
  let end = start;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    view.setInt32(end, HEADS[byte] as number, true);
    view.setUint16(end + 4, TAILS[byte] as number, true);
    end += LENGTHS[byte] as number;
  }
  return end;
}
