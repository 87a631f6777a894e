/**
 * Keeps the long text values of msgpack requests as bytes. The node stores a value's UTF-8, which
 * the frame already contains. Decoding that text and encoding it again would cost more than all of
 * the leader's other work on those bytes.
 *
 * msgpackr has no such option. However, text and binary data differ only in their type byte, and
 * `FieldCodec` converts both to the same byte string if the field is named `value`.
 */
import { isUtf8 } from "node:buffer";

const LONG_BYTES = 512;
const TEXT_16 = 0xda;
/** The difference between the types of text and binary data whose lengths have the same width. */
const TEXT_TO_BINARY = 0xc5 - TEXT_16;

/**
 * Returns the result of `decode`, in which long values are views of `frame`. `texts` contains
 * offsets that `msgpackProblem` has reported for `frame`. If `decode` throws, `frame` is spoilt.
 */
export function withValuesAsBytes<T>(frame: Buffer, texts: readonly number[], decode: () => T): T {
  const retyped: Retyped = new Map();
  for (const at of texts) {
    const type = frame[at] as number;
    const width = type === TEXT_16 ? 2 : 4;
    const length = frame.readUIntBE(at + 1, width);
    if (length < LONG_BYTES) continue;
    const text = frame.subarray(at + 1 + width, at + 1 + width + length);
    // Decoding changes invalid text, and the stored value must not depend on the path.
    if (!isUtf8(text)) continue;
    frame[at] = type + TEXT_TO_BINARY;
    retyped.set(text.byteOffset, at);
  }
  const decoded = decode();
  for (const at of retyped.values()) frame[at] = (frame[at] as number) - TEXT_TO_BINARY;
  if (retyped.size > 0) restoreTexts(decoded as Fields, retyped, false);
  return decoded;
}

/** The offset of each changed type byte, by the `byteOffset` of its text. */
type Retyped = Map<number, number>;
type Fields = Record<string, unknown>;

/** Decodes the retyped texts that are not values. A label is text, even if it is named `value`. */
function restoreTexts(fields: Fields, retyped: Retyped, isLabel: boolean): void {
  for (const name of Array.isArray(fields) ? fields.keys() : Object.keys(fields)) {
    const item = fields[name];
    if (typeof item !== "object" || item === null) continue;
    if (!Buffer.isBuffer(item)) restoreTexts(item as Fields, retyped, isLabel || name === "labels");
    else if ((isLabel || name !== "value") && retyped.has(item.byteOffset))
      fields[name] = item.toString("utf8");
  }
}
