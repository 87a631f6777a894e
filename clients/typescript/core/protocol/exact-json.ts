/**
 * The JSON of queue items and service instances. A value arrives with all its data, or is rejected.
 *
 * A number and a bigint stay distinct beyond ±(2^53 − 1): plain digits are a bigint, and a number
 * has an exponent. Node.js 20 and older browsers give neither a reviver nor a replacer access to a
 * number's text, so such values take a slower path that rewrites the text.
 */
import { withoutMark } from "holdfast-protocol";
import { invalid } from "../arguments.js";
import { hasPrivateFields } from "./private-fields.js";

const INTEGER = /^-?\d+$/;
const NUMBER_PARTS = /(\d+)\.?(\d*)[eE]?(.*)/;
/** A double preserves every number with at most this many digits, so no bigint is needed. */
const SAFE_DIGITS = 15;
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Stands for a rewritten number. It is unambiguous, because this number is itself rewritten. */
const PLACEHOLDER = 2 ** 53;
/** A deeper value may contain a cycle, which `JSON.stringify` reports. */
const MAX_QUICK_DEPTH = 64;
/** JSON omits the contents of these types, even if they have further properties. */
const HIDING_TAGS = new Set(["ArrayBuffer", "Error", "Map", "Number", "Promise", "RegExp", "Set"]);
const CONVERT = "convert it to arrays, plain objects, strings or finite numbers";
const ADD_TO_JSON = "give the class a toJSON method, or convert the value to a plain object";
const COPY_ELEMENTS = "use an object or a toJSON method, or copy only the elements with [...array]";

type Parts = Record<string, unknown>;
type Loss = readonly [lost: string, advice?: string];

/** Encodes `value`. Throws `INVALID_PARAMETER` if JSON would lose a part of it. */
export function toJson(value: unknown): string {
  const text = isOrdinary(value, 0) ? JSON.stringify(value) : checkedJson(value);
  if (text === undefined) throw invalid("value", "serialisable as JSON");
  return text;
}

/**
 * Decodes `json`, with a bigint for each integer beyond ±(2^53 − 1). Throws `SyntaxError`, or
 * `RangeError` for any other number that overflows, or that is whole and would be rounded.
 */
export function fromJson(json: string): unknown {
  const text = withoutMark(json);
  const value: unknown = JSON.parse(text);
  if (!hasLargeNumber(value)) return value;
  const quoted = text.replace(STRINGS_AND_NUMBERS, token => {
    if (token.startsWith('"') || !isLarge(Number(token))) return token;
    if (INTEGER.test(token)) return `"${token}"`;
    if (fitsDouble(token)) return token;
    const advice = "push it as a plain integer or a string, or give the queue a codec";
    const shown = token.length > 40 ? `${token.slice(0, 40)}...` : token;
    throw new RangeError(`the number ${shown} does not fit a 64-bit float; ${advice}`);
  });
  return quoted === text ? value : withBigInts(value, JSON.parse(quoted));
}

const isLarge = (number: number): boolean => Math.abs(number) > Number.MAX_SAFE_INTEGER;

/** Uses no recursion, because `JSON.parse` accepts any depth. */
function hasLargeNumber(value: unknown): boolean {
  const pending: object[] = [];
  if (checkPart(value, pending)) return true;
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (Array.isArray(next)) {
      for (let i = 0; i < next.length; i++) if (checkPart(next[i], pending)) return true;
    } else {
      for (const name in next) if (checkPart((next as Parts)[name], pending)) return true;
    }
  }
  return false;
}

/** Returns whether `part` is a large number. Adds an object or array to `pending`. */
function checkPart(part: unknown, pending: object[]): boolean {
  if (typeof part === "number") return isLarge(part);
  if (typeof part === "object" && part !== null) pending.push(part);
  return false;
}

/**
 * Returns whether a large number has a fraction, or differs from its double by less than one unit
 * of its last digit, as every printed double does. A finite double limits a bigint to 309 digits.
 */
function fitsDouble(token: string): boolean {
  const double = Math.abs(Number(token));
  if (!Number.isFinite(double)) return false;
  const [, whole = "", fraction = "", exponent = ""] = NUMBER_PARTS.exec(token) ?? [];
  const digits = (whole + fraction).replace(/^0+/, "");
  if (digits.length <= SAFE_DIGITS) return true;
  const scale = Number(exponent) - fraction.length;
  const end = digits.length + Math.min(scale, 0);
  if (/[1-9]/.test(digits.slice(end))) return true;
  const unit = 10n ** BigInt(Math.max(scale, 0));
  const error = BigInt(digits.slice(0, end)) * unit - BigInt(double);
  return -unit < error && error < unit;
}

/** `quoted` equals `value`, except that it contains the exact digits of each rounded number. */
function withBigInts(value: unknown, quoted: unknown): unknown {
  if (typeof value === "number" && typeof quoted === "string") return BigInt(quoted);
  if (typeof value !== "object" || value === null) return value;
  for (const [name, part] of Object.entries(value))
    (value as Parts)[name] = withBigInts(part, (quoted as Parts)[name]);
  return value;
}

/** Returns true if `value` certainly needs no replacer, which would make encoding much slower. */
function isOrdinary(value: unknown, depth: number): boolean {
  if (typeof value === "string" || typeof value === "boolean") return true;
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (value === null || value === undefined) return true;
  if (typeof value !== "object" || depth > MAX_QUICK_DEPTH) return false;
  const { toJSON } = value as Parts;
  if (toJSON !== undefined) return toJSON === Date.prototype.toJSON && !isInvalidDate(value);
  if (Array.isArray(value)) {
    for (const part of value) if (part === undefined || !isOrdinary(part, depth + 1)) return false;
    return value.constructor === Array && !hasNamedParts(value);
  }
  if (!isPlain(value) && (hidesData(value) || hasPrivateFields(value))) return false;
  for (const name in value) if (!isOrdinary((value as Parts)[name], depth + 1)) return false;
  return true;
}

function checkedJson(value: unknown): string | undefined {
  const numbers: string[] = [];
  // `part` is the result of `toJSON` if the original has that method.
  const text = JSON.stringify(value, function (this: Parts, name: string, given: unknown) {
    const part = isBoxedNumber(given) ? Number(given) : given;
    const loss = lossOf(this, name, part);
    if (loss !== null) {
      const [lost, advice = CONVERT] = loss;
      const where = name === "" ? "" : ` in ${JSON.stringify(name)}`;
      throw invalid("value", `serialisable as JSON, which cannot store ${lost}${where}; ${advice}`);
    }
    if (typeof part === "bigint") numbers.push(String(part));
    else if (typeof part === "number" && Math.abs(part) > Number.MAX_SAFE_INTEGER)
      numbers.push(part.toExponential());
    else return part;
    return PLACEHOLDER;
  });
  if (numbers.length === 0) return text;
  let next = 0;
  return text.replace(STRINGS_AND_NUMBERS, token =>
    token === String(PLACEHOLDER) ? (numbers[next++] ?? token) : token,
  );
}

/** Describes what JSON would lose of `part`, which is `holder[name]`. */
function lossOf(holder: Parts, name: string, part: unknown): Loss | null {
  if (typeof part === "number") return Number.isFinite(part) ? null : [String(part)];
  if (typeof part === "symbol") return ["a symbol"];
  // A function in an instance of a class is a bound method, and no data.
  if (typeof part === "function")
    return isPlain(holder) || Array.isArray(holder) ? ["a function"] : null;
  // An omitted property is read as undefined, but an element would be read as null.
  if (part === undefined && Array.isArray(holder))
    return ["an undefined array element", "remove the element, or use null"];
  if (part === null) return isInvalidDate(holder[name]) ? ["an invalid Date"] : null;
  if (typeof part !== "object" || isPlain(part)) return null;
  const advice = Array.isArray(part) ? COPY_ELEMENTS : ADD_TO_JSON;
  if (hasPrivateFields(part)) return [`the private fields of ${classOf(part)}`, advice];
  if (Array.isArray(part))
    return hasNamedParts(part) ? ["the named properties of an array", advice] : null;
  return hidesData(part) ? [`the ${classOf(part)}`] : null;
}

/**
 * Named properties follow the elements. An array with holes may go unnoticed here, but is rejected
 * for its undefined elements.
 */
const hasNamedParts = (array: readonly unknown[]): boolean =>
  Object.values(array)
    .slice(array.length)
    .some(part => part !== undefined && typeof part !== "function");

/** Returns whether the data of an instance is not in its enumerable properties. */
function hidesData(value: object): boolean {
  const tag = tagOf(value);
  if (HIDING_TAGS.has(tag) || ArrayBuffer.isView(value)) return true;
  if (Object.keys(value).length > 0) return false;
  // JSON stores the primitive within these objects.
  if (tag === "Boolean" || tag === "String") return false;
  // Private state needs a method or a getter. A class that has none only declares optional fields.
  for (let type = Object.getPrototypeOf(value); !isRoot(type); type = Object.getPrototypeOf(type))
    if (Reflect.ownKeys(type).some(name => name !== "constructor")) return true;
  return false;
}

const isInvalidDate = (value: unknown): boolean =>
  typeof value === "object" && Number.isNaN((value as Partial<Date> | null)?.getTime?.());

const isBoxedNumber = (value: unknown): boolean =>
  value instanceof Number && Object.keys(value).length === 0;

const classOf = (value: object): string => value.constructor?.name || tagOf(value);

const tagOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1);

/** Also recognizes the `Object.prototype` of another realm, as under Jest. */
const isRoot = (prototype: object | null): boolean =>
  prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;

const isPlain = (value: object): boolean => isRoot(Object.getPrototypeOf(value));
