/**
 * Encodes frames as msgpack, and validates and decodes received frames. Integers of 2^32 and above
 * are int64 on the wire and numbers in JavaScript. Undefined fields are omitted.
 */

import { msgpackProblem, unpackMarked } from "holdfast-protocol";
import { Packr } from "msgpackr/pack";
import { isCondition } from "../arguments.js";
import { wellFormed } from "./text.js";

/** An invalid frame. The connection cannot be used any more. */
export class FrameError extends Error {
  override readonly name = "FrameError";
}

const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  mapsAsObjects: true,
  int64AsType: "number",
  bundleStrings: false,
  moreTypes: false,
  // Copy values, so that they do not keep the whole frame in memory.
  copyBuffers: true,
});

const LONG_TEXT = 256;
/**
 * msgpackr passes long text to the platform's encoder, if there is one. That encoder replaces lone
 * surrogates with U+FFFD, whose last byte is 0xbd, so the text needs no separate scan.
 */
const REPAIRS_LONG_TEXT = packr.pack("\ud800".repeat(LONG_TEXT)).includes(0xbd);

const UINT32_MAX = 0xffff_ffff;
const INT32_MIN = -0x8000_0000;
const INT64_END = 2n ** 63n;

let lastFrame: Uint8Array | null = null;

/** Encodes `messages` as one frame. Throws for values that msgpack does not support. */
export function encodeFrame(messages: readonly object[]): Uint8Array {
  // A failed attempt also moves the encoder past the previous frame.
  lastFrame = null;
  const frame: Uint8Array = packr.pack(messages);
  lastFrame = frame;
  return frame;
}

/** Lets the next frame overwrite `frame`, which must have been encoded in this synchronous step. */
export function recycleFrame(frame: Uint8Array): void {
  if (frame === lastFrame) packr.position -= frame.length;
  lastFrame = null;
}

const isWide = (value: number): boolean =>
  (value > UINT32_MAX || value < INT32_MIN) && Number.isInteger(value);

/** A parameter that cannot be sent. The message names the field and what is wrong with it. */
export class ParameterError extends Error {
  override readonly name = "ParameterError";
  /** The path to the value, such as `success[1].put`. */
  readonly field: string;
  readonly #problem: string;
  /** True if the problem concerns the parameter as a whole, in which case the path is omitted. */
  readonly #isOfWhole: boolean;

  constructor(field: string, problem: string, isOfWhole = false) {
    super(`${field} ${problem}`);
    this.field = field;
    this.#problem = problem;
    this.#isOfWhole = isOfWhole;
  }

  /** Returns this error with `parent` prepended to its path. */
  within(parent: string): ParameterError {
    if (this.#isOfWhole) return new ParameterError(parent, this.#problem, true);
    const path = this.field.startsWith("[") ? `${parent}${this.field}` : `${parent}.${this.field}`;
    return new ParameterError(path, this.#problem);
  }
}

/**
 * A node accepts 64 levels of nesting. This limit is lower because the frame and the message around
 * the parameters count as levels too.
 */
const MAX_PARAMETER_DEPTH = 60;

/**
 * Prepares `params` for encoding. Wide integers become bigints, strings are made well-formed, and
 * undefined fields are removed, except that an undefined condition is an error. Nested values are
 * copied, so the caller may modify them afterwards. If no field changes, which is the usual case,
 * `params` itself is returned.
 *
 * Throws {@link ParameterError} for values that msgpack would encode as an extension. A node
 * rejects extensions by closing the connection, which would affect all other calls on that
 * connection.
 */
export function packable(params: Readonly<Record<string, unknown>>): object {
  let copy: Record<string, unknown> | null = null;
  for (const field in params) {
    const before = params[field];
    const after = before === undefined ? undefined : packableValue(before, field, 1);
    if (after === before && after !== undefined) continue;
    copy ??= { ...params };
    if (after === undefined) omit(copy, field);
    else copy[field] = after;
  }
  return copy ?? params;
}

function packableValue(value: unknown, field: string, depth: number): unknown {
  switch (typeof value) {
    case "string":
      return value.length >= LONG_TEXT && REPAIRS_LONG_TEXT ? value : wellFormed(value);
    case "boolean":
      return value;
    case "number":
      if (!Number.isFinite(value)) throw new ParameterError(field, `is ${value}`);
      return isWide(value) ? int64(BigInt(value), field) : value;
    case "bigint":
      return int64(value, field);
    case "object":
      return value === null ? null : packableObject(value, field, depth);
    default:
      throw new ParameterError(
        field,
        value === undefined ? "is undefined" : `is a ${typeof value}`,
      );
  }
}

function int64(value: bigint, field: string): bigint {
  if (value > -INT64_END && value < INT64_END) return value;
  throw new ParameterError(field, "is an integer of more than 64 bits");
}

function packableObject(value: object, field: string, depth: number): unknown {
  // Avoid `instanceof`, because the value may come from another realm, as under Jest.
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (kind !== "Object" && kind !== "Array")
    throw new ParameterError(field, `is of type ${kind}; pass a string or bytes`);
  if (depth >= MAX_PARAMETER_DEPTH)
    throw new ParameterError(field, "is nested too deeply, or contains itself", true);
  try {
    return Array.isArray(value)
      ? packableList(value, depth + 1)
      : packableFields(value as Readonly<Record<string, unknown>>, field, depth + 1);
  } catch (error) {
    throw error instanceof ParameterError ? error.within(field) : error;
  }
}

function packableList(list: readonly unknown[], depth: number): unknown[] {
  const copy: unknown[] = [];
  // Iterate by index, because `map` preserves holes and msgpack encodes a hole as undefined.
  for (let at = 0; at < list.length; at += 1) copy.push(packableValue(list[at], `[${at}]`, depth));
  return copy;
}

function packableFields(
  fields: Readonly<Record<string, unknown>>,
  parent: string,
  depth: number,
): object {
  const copy: Record<string, unknown> = { ...fields };
  for (const field in fields) {
    const value = fields[field];
    if (value !== undefined) copy[field] = packableValue(value, field, depth);
    // A label may have any name.
    else if (parent === "labels") delete copy[field];
    else omit(copy, field);
  }
  return copy;
}

function omit(fields: Record<string, unknown>, field: string): void {
  if (isCondition(field))
    throw new ParameterError(field, "is undefined; give the condition a value, or omit it");
  delete fields[field];
}

/** Returns the approximate encoded size of `value`. */
export function sizeOf(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 1;
  if (value instanceof Uint8Array) return value.length;
  let bytes = 1;
  for (const field in value) bytes += sizeOf((value as Readonly<Record<string, unknown>>)[field]);
  return bytes;
}

const unpack = (frame: Uint8Array): unknown => packr.unpack(frame);

/** Decodes the messages in `frame`. Throws only {@link FrameError}. */
export function decodeFrame(frame: Uint8Array): readonly unknown[] {
  const marked: number[] = [];
  const problem = msgpackProblem(frame, undefined, undefined, marked);
  if (problem !== null) throw new FrameError(problem);
  let messages: unknown;
  try {
    messages = marked.length === 0 ? unpack(frame) : unpackMarked(frame, marked, unpack);
  } catch (error) {
    throw new FrameError(error instanceof Error ? error.message : "the frame cannot be decoded");
  }
  if (!Array.isArray(messages)) throw new FrameError("a frame must be an array of messages");
  return messages;
}
