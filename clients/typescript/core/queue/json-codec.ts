/**
 * The default codec. It warns about values that JSON changes, and does not reject them, because
 * the program may never use the affected field.
 */
import { withoutMark } from "holdfast-protocol";
import { invalid } from "../arguments.js";
import type { ClientLog } from "../log.js";
import { isUtf8, textOf } from "../protocol/text.js";
import type { QueueCodec } from "./queue-types.js";

/** Every integer with fewer digits is exact as a number. */
const MANY_DIGITS = /\d{16}/;
const LONG_INTEGER = /^\d{16,}$/;
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|\d[\d.eE+-]*/g;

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
      const value = JSON.parse(withoutMark(text)) as T;
      if (text.includes("\ufffd") && !isUtf8(bytes))
        log.once(
          "invalid UTF-8",
          `an item of queue ${queue} is not valid UTF-8, so some bytes were replaced with U+FFFD; ` +
            "push it as UTF-8, or give the queue a codec",
        );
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
  if (typeof value !== "object" || value === null) return null;
  if ("toJSON" in value)
    return tagOf(value) === "Date" && JSON.stringify(value) === "null" ? "invalid Date" : null;
  const parts = Object.values(value);
  if (parts.length === 0 && !isPlain(value) && JSON.stringify(value) === "{}")
    return tagOf(value) === "Object"
      ? (value.constructor?.name ?? "") || "an object"
      : tagOf(value);
  for (const part of parts) {
    const dropped = droppedFrom(part);
    if (dropped !== null) return dropped;
  }
  return null;
}

const tagOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1);

/** Also recognizes the objects of another realm, as under Jest. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
