/**
 * Decodes msgpack without losing a byte order mark. msgpackr passes long text to a `TextDecoder`
 * that removes one leading mark, and has no option to keep it. Such text therefore gets a second
 * mark before it is decoded.
 */
import { BYTE_ORDER_MARK, MAX_EXACT_BYTES } from "./byte-order-mark.js";
import { lengthAt } from "./msgpack.js";

const [TEXT_8, TEXT_32] = [0xd9, 0xdb];
const MARK = [0xef, 0xbb, 0xbf];
const SAMPLE = Uint8Array.of(
  TEXT_8,
  MAX_EXACT_BYTES + 3,
  ...MARK,
  ...Array(MAX_EXACT_BYTES).fill(0x20),
);

type Unpack = (frame: Uint8Array) => unknown;

/** `marked` contains the offsets that `msgpackProblem` has reported for `frame`. */
export function unpackMarked(
  frame: Uint8Array,
  marked: readonly number[],
  unpack: Unpack,
): unknown {
  // msgpackr keeps the mark if it was loaded without a `TextDecoder`, as under jsdom.
  const keepsMarks = String(unpack(SAMPLE.slice())).startsWith(BYTE_ORDER_MARK);
  return unpack(keepsMarks ? frame : withSecondMarks(frame, marked));
}

function withSecondMarks(frame: Uint8Array, marked: readonly number[]): Uint8Array {
  // Each text gets the longest header, because its length may outgrow a shorter header.
  const copy = new Uint8Array(frame.length + marked.length * 6);
  const view = new DataView(copy.buffer);
  let [from, to] = [0, 0];
  for (const at of marked) {
    copy.set(frame.subarray(from, at), to);
    to += at - from;
    const width = 2 ** ((frame[at] as number) - TEXT_8);
    copy[to] = TEXT_32;
    view.setUint32(to + 1, lengthAt(frame, at + 1, width) + MARK.length);
    copy.set(MARK, to + 5);
    to += 5 + MARK.length;
    from = at + 1 + width;
  }
  copy.set(frame.subarray(from), to);
  // Binary values get the class of the frame, and programs may rely on receiving a `Buffer`.
  return Object.setPrototypeOf(
    copy.subarray(0, to + frame.length - from),
    Object.getPrototypeOf(frame),
  );
}
