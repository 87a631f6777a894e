/**
 * Spells text that begins with a byte order mark so that nodes of every release keep the mark, and
 * rejects a name that would be ambiguous. See byte-order-mark.ts in the protocol.
 */
import {
  BYTE_ORDER_MARK,
  isContent,
  MARKED_NAME,
  MAX_EXACT_BYTES,
  takesGrantKey,
} from "holdfast-protocol";
import { ParameterError } from "./codec.js";
import { bytesOf } from "./text.js";

type Fields = Readonly<Record<string, unknown>>;

/** These parameters may be bytes, and are values or keys that came from a node. */
const EXACT = new Set(["value", "prevValue", "after", "toKey"]);

/**
 * Returns the parameters to send, which are `params` itself unless a text needs another spelling.
 * Throws `ParameterError` for a long name with a mark, unless `areStored` says that the names
 * have come from a node.
 */
export const keepingMarks = (op: string, params: Fields, areStored: boolean): Fields =>
  spelled(params, op, "", areStored) as Fields;

/** `parent` is the name of the enclosing parameter, or the operation. */
function spelled(value: unknown, field: string, parent: string, areStored: boolean): unknown {
  if (typeof value === "string")
    return value.charCodeAt(0) === 0xfeff ? markedText(value, field, parent, areStored) : value;
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) {
    const items = value.map(item => spelled(item, field, parent, areStored));
    return items.some((item, at) => item !== value[at]) ? items : value;
  }
  let copy: Record<string, unknown> | null = null;
  for (const name in value) {
    const before = (value as Fields)[name];
    const after = spelled(before, name, field, areStored);
    if (after === before) continue;
    copy ??= { ...value };
    copy[name] = after;
  }
  return copy ?? value;
}

function markedText(text: string, field: string, parent: string, areStored: boolean): unknown {
  const bytes = bytesOf(text);
  if (bytes.length <= MAX_EXACT_BYTES) return text;
  if (parent !== "labels") {
    const isGrantKey = field === "key" && (parent === "heldBy" || takesGrantKey(parent));
    if (isGrantKey || EXACT.has(field)) return bytes;
    if (isContent(field)) return text;
  }
  if (!areStored) throw new ParameterError(parent === "labels" ? parent : field, MARKED_NAME);
  // The node removes exactly one mark.
  return BYTE_ORDER_MARK + text;
}
