/**
 * The default codec. It warns about values that JSON changes, and does not reject them, because
 * the program may never use the affected field.
 */
import { invalid } from "../arguments.js";
import type { ClientLog } from "../log.js";
import { textOf } from "../protocol/text.js";
import type { QueueCodec } from "./queue-types.js";

/** Every integer with fewer digits is exact as a number. */
const MANY_DIGITS = /\d{16}/;
const LONG_INTEGER = /^\d{16,}$/;
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|\d[\d.eE+-]*/g;
/** JSON drops the contents of these objects. */
const OPAQUE = new Set(["Set", "Map", "Promise", "ArrayBuffer"]);

export function jsonCodec<T>(log: ClientLog, queue: string): QueueCodec<T> {
  return {
    encode: value => {
      const text = JSON.stringify(value);
      if (text === undefined) throw invalid("value", "serialisable as JSON");
      const dropped = text.includes("{}") || text.includes("null") ? droppedFrom(value) : null;
      if (dropped !== null)
        log.once(
          `dropped ${dropped}`,
          `an item of queue ${queue} contains a value that JSON cannot store (${dropped}); ` +
            "convert the value, or give the queue a codec",
        );
      return text;
    },
    decode: bytes => {
      const text = textOf(bytes);
      const value = JSON.parse(text) as T;
      if (MANY_DIGITS.test(text) && text.match(STRINGS_AND_NUMBERS)?.some(isRounded) === true)
        log.once(
          "rounded integer",
          `an item of queue ${queue} contains an integer above 2^53, which was rounded; ` +
            "push it as a string, or give the queue a codec",
        );
      return value;
    },
  };
}

const isRounded = (token: string): boolean =>
  LONG_INTEGER.test(token) && String(Number(token)) !== token;

/** Names the first part of `value` that JSON turns into `{}` or `null`, if there is one. */
function droppedFrom(value: unknown): string | null {
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object" || value === null || "toJSON" in value) return null;
  const kind: unknown = Reflect.get(value, Symbol.toStringTag);
  if (typeof kind === "string" && OPAQUE.has(kind)) return kind;
  for (const part of Object.values(value)) {
    const dropped = droppedFrom(part);
    if (dropped !== null) return dropped;
  }
  return null;
}
