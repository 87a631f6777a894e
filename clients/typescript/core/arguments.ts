/**
 * Validates arguments before a request is sent. An argument is checked here only if a mistake would
 * otherwise be misinterpreted, silently ignored, or reported under the parameter's name in the
 * protocol. The node validates everything else. Calls without options skip the checks.
 */
import { HoldfastError } from "./errors.js";

/** Creates the error for an invalid argument. */
export function invalid(parameter: string, expected: string): HoldfastError {
  return new HoldfastError({
    code: "INVALID_PARAMETER",
    message: `${parameter} must be ${expected}`,
    details: { parameter },
  });
}

/** Throws `INVALID_PARAMETER` unless `value` is a string. */
export function checkText(parameter: string, value: unknown): void {
  if (typeof value !== "string") throw invalid(parameter, "a string");
}

/**
 * Throws `INVALID_PARAMETER` if `options` contains `option` without a name. Otherwise a missing
 * variable in `{ group }` would select every group.
 */
export function checkName(options: object, option: string): void {
  if (!(option in options)) return;
  const name: unknown = Reflect.get(options, option);
  if (typeof name !== "string" || name === "")
    throw invalid(option, "a non-empty string, or omitted");
}

/** Throws `INVALID_PARAMETER` unless `labels` is an object of strings. */
export function checkLabels(labels: unknown): void {
  const isText = (value: unknown): boolean => value === undefined || typeof value === "string";
  if (typeof labels !== "object" || labels === null || !Object.values(labels).every(isText))
    throw invalid("labels", "an object of strings");
}

/**
 * Converts a string or an array of strings to an array. Throws `INVALID_PARAMETER` for anything
 * else, using `expected` in the message.
 */
export function listFrom(parameter: string, value: unknown, expected: string): readonly string[] {
  const list: unknown = typeof value === "string" ? [value] : value;
  const isList = Array.isArray(list) && list.every(one => typeof one === "string");
  if (!isList) throw invalid(parameter, expected);
  return [...list];
}

/**
 * Throws `INVALID_PARAMETER` if a function is missing or at the wrong position, or if it expects a
 * callback, because its work would count as done before it has finished.
 */
export function checkFunction(value: unknown): void {
  if (typeof value !== "function") throw invalid("fn", "a function; pass the options after it");
  if (value.length > 1)
    throw invalid(
      "fn",
      "a function with at most one parameter, because there is no done callback; return a promise",
    );
  checkNoGenerator(value);
}

const GENERATOR_TAG = / (Async)?Generator(Function)?]$/;

/** Rejects generators and generator functions, whose work would count as done without running. */
export function checkNoGenerator(value: unknown): void {
  if (GENERATOR_TAG.test(Object.prototype.toString.call(value)))
    throw invalid("fn", "an ordinary or async function, because a generator's body would not run");
}

export const isSignal = (value: unknown): value is AbortSignal =>
  typeof value === "object" &&
  value !== null &&
  "addEventListener" in value &&
  typeof value.addEventListener === "function";

/** The names of options that a call accepts. */
export type Options = ReadonlySet<string>;

/** Returns `names` plus the options that every call accepts. */
export const callOptions = (...names: readonly string[]): Options =>
  new Set([...names, "signal", "timeoutMs"]);

export const CALL_OPTIONS = callOptions();
/** The options of a wait that has no time limit. */
export const SIGNAL_OPTION: Options = new Set(["signal"]);

/** The names of conditions, as options and as parameters of the protocol. */
const CONDITIONS = new Set([
  "ifRevision",
  "ifValue",
  "heldBy",
  "prevExist",
  "prevRevision",
  "prevValue",
  "compare",
]);

/**
 * Returns whether `name` must not be undefined. Otherwise `{ ifRevision: entry?.modRevision }`
 * would make a write unconditional if the entry is missing.
 */
export const isCondition = (name: string): boolean => CONDITIONS.has(name);

/**
 * Returns an error if `options` contains an unknown name or an undefined condition, because the
 * caller would lose a condition or limit that it relies on. Other options may be undefined.
 */
export function unknownOption(options: unknown, known: Options): HoldfastError | null {
  if (options === undefined) return null;
  if (typeof options !== "object" || options === null) return invalid("options", "an object");
  for (const name in options) {
    const isUndefined = Reflect.get(options, name) === undefined;
    if (isUndefined && !isCondition(name)) continue;
    if (!known.has(name)) return errorOfOption(name, known);
    if (isUndefined) return undefinedCondition(name);
  }
  return null;
}

function undefinedCondition(name: string): HoldfastError {
  const advice = name === "ifRevision" ? '; pass "absent" if the key must not exist' : "";
  return invalid(name, `defined, or omitted for an unconditional write${advice}`);
}

/** Throws the error that {@link unknownOption} returns, if there is one. */
export function checkOptions(options: unknown, known: Options): void {
  const error = unknownOption(options, known);
  if (error !== null) throw error;
}

function errorOfOption(name: string, known: Options): HoldfastError {
  const message = `unknown option ${name}; known options: ${[...known].join(", ")}`;
  return new HoldfastError({ code: "UNKNOWN_FIELD", message, details: { field: name } });
}

/** Reads a setting such as "true", "0" or "Off". Returns null for other text. */
export function switchOf(text: string): boolean | null {
  if (/^(true|1|yes|on)$/i.test(text.trim())) return true;
  return /^(false|0|no|off|)$/i.test(text.trim()) ? false : null;
}
