/** Converts `key`, `key` with `rangeEnd` or `toEnd`, or `prefix` into the state's spans. */
import { prefixEnd } from "../../../base/byte-string.js";
import type { KeySpan } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { invalid } from "../results/failure.js";

export interface SpanFields {
  readonly key?: string;
  readonly rangeEnd?: string;
  readonly toEnd?: boolean;
  readonly prefix?: string;
}

/** If neither `key` nor `prefix` is given, the span is the whole keyspace. */
export function spanOf(fields: SpanFields): KeySpan | Failure {
  const { key, rangeEnd, prefix } = fields;
  const toEnd = fields.toEnd === true;
  if (prefix !== undefined) {
    if (key !== undefined || rangeEnd !== undefined || toEnd) {
      return invalid("prefix", "give either prefix, or key with or without rangeEnd, not both");
    }
    return { from: prefix, to: prefix === "" ? null : prefixEnd(prefix) };
  }
  if (toEnd && (key === undefined || rangeEnd !== undefined)) {
    return invalid(
      "toEnd",
      "toEnd requires key as the start of the range, and cannot be combined with rangeEnd",
    );
  }
  if (key !== undefined && toEnd) return { from: key, to: null };
  if (key !== undefined) return rangeEnd === undefined ? { key } : { from: key, to: rangeEnd };
  if (rangeEnd !== undefined)
    return invalid("rangeEnd", "rangeEnd requires key as the start of the range");
  return { from: "", to: null };
}

/**
 * Converts a span to bounds. A single key becomes the range from that key to the next possible key.
 */
export function boundsOf(span: KeySpan): { readonly from: string; readonly to: string | null } {
  return "key" in span ? { from: span.key, to: `${span.key}\0` } : span;
}
