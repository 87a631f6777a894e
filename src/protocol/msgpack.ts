/**
 * Checks received msgpack before it is decoded, so that extension types, incorrect lengths and deep
 * nesting never reach the decoder. msgpackr would decode extension types as records, dates or
 * bundles.
 */
import { MAX_EXACT_BYTES } from "./byte-order-mark.js";

const MAX_DEPTH = 64;

/**
 * The length of the fixed part after the first byte, for types 0xc0 … 0xdf. -1 marks a type that is
 * not accepted.
 */
const FIXED: readonly number[] = [
  0, -1, 0, 0, 1, 2, 4, -1, -1, -1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, -1, -1, -1, -1, -1, 1, 2, 4, 2, 4,
  2, 4,
];

const ENDS_EARLY = "the frame ends within a value";

/**
 * Returns null if `frame` is exactly one valid value, and otherwise describes the problem. A stack
 * holds the number of remaining items in each open container. In a valid frame, the sum of these
 * numbers never exceeds the number of remaining bytes.
 *
 * `onItem` is called for each item of the outermost container, with the offset at which the item
 * ends and the number of values in the item. The keys of maps are not counted as values.
 *
 * `texts` receives the offset of each string with a length field of 16 or 32 bits that is followed
 * by an even number of items in its container. In a map, these are the values and never the keys.
 * `marked` receives the offset of each string whose byte order mark a decoder may remove.
 */
export function msgpackProblem(
  frame: Uint8Array,
  onItem?: (end: number, values: number) => void,
  texts?: number[],
  marked?: number[],
): string | null {
  const open: number[] = [];
  let left = 1;
  let at = 0;
  /** The number of values in the current item, or 0 between items. */
  let values = 0;
  for (;;) {
    while (left === 0) {
      const outer = open.pop();
      if (outer === undefined) {
        if (values > 0) onItem?.(at, values);
        return at === frame.length ? null : `bytes after the frame's end at ${at}`;
      }
      left = outer;
    }
    if (open.length === 1) {
      if (values > 0) onItem?.(at, values);
      values = 1;
    }
    left -= 1;
    const type = frame[at];
    if (type === undefined) return ENDS_EARLY;
    at += 1;
    if (type < 0x80 || type >= 0xe0) continue;
    let items = -1;
    if (type < 0x90) items = (type & 0x0f) * 2;
    else if (type < 0xa0) items = type & 0x0f;
    else if (type < 0xc0) at += type & 0x1f;
    else {
      const width = FIXED[type - 0xc0] ?? -1;
      if (width < 0) return `type 0x${type.toString(16)} at ${at - 1} is not taken`;
      const length = lengthAt(frame, at, width);
      if ((type === 0xda || type === 0xdb) && left % 2 === 0 && open.length > 0)
        texts?.push(at - 1);
      if (type >= 0xd9 && type <= 0xdb && length > MAX_EXACT_BYTES && hasMark(frame, at + width))
        marked?.push(at - 1);
      at += width;
      if (type >= 0xde) items = length * 2;
      else if (type >= 0xdc) items = length;
      else if ((type >= 0xc4 && type <= 0xc6) || type >= 0xd9) at += length;
    }
    if (at > frame.length) return ENDS_EARLY;
    if (items < 0) continue;
    if (items > frame.length - at) return `a length at ${at} passes the frame's end`;
    if (open.length === MAX_DEPTH) return `nested deeper than ${MAX_DEPTH}`;
    if (items === 0) continue;
    if (values > 0) values += type < 0x90 || type >= 0xde ? items / 2 : items;
    open.push(left);
    left = items;
  }
}

const hasMark = (frame: Uint8Array, at: number): boolean =>
  frame[at] === 0xef && frame[at + 1] === 0xbb && frame[at + 2] === 0xbf;

export function lengthAt(frame: Uint8Array, at: number, width: number): number {
  let length = 0;
  // A width of eight bytes is the payload of a 64-bit number, so it is not read as a length.
  for (let offset = 0; offset < width && width <= 4; offset += 1)
    length = length * 256 + (frame[at + offset] ?? 0);
  return length;
}
