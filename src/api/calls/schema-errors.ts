/**
 * Explains why parameters are invalid. This is the slow path, which runs only after the compiled
 * check has failed. It supports the subset of JSON Schema that the operations use.
 */
import type { ErrorCode } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";
import { nearest } from "./similar.js";

interface Schema {
  readonly type?: string;
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly pattern?: string;
  readonly description?: string;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly uniqueItems?: boolean;
  readonly maxProperties?: number;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
}

type Definitions = Readonly<Record<string, Schema>>;
const MAX_DEPTH = 32;

/** Returns the first validation failure of `value`, or null if `value` is valid. */
export function explainInvalid(schema: object, value: unknown): Failure | null {
  const root = schema as Schema;
  const found = problem(root, value, "", root.$defs ?? {}, 0);
  const path = found === null ? null : nullField(value, 0);
  if (path === null) return found;
  const shown = shortened(path.replace(/^\./, ""));
  return invalid(shown, "must not be null; omit the field, or give it a value");
}

/**
 * Returns the path of the first field that is null, such as `.items[0].group`. Many serializers
 * write unset fields as null. Such a field is never valid, and can make a union report the error of
 * the wrong variant.
 */
function nullField(value: unknown, depth: number): string | null {
  if (typeof value !== "object" || value === null || depth > MAX_DEPTH) return null;
  if (ArrayBuffer.isView(value)) return null;
  const isList = Array.isArray(value);
  for (const [field, inner] of Object.entries(value)) {
    const rest = inner === null && !isList ? "" : nullField(inner, depth + 1);
    if (rest !== null) return isList ? `[${field}]${rest}` : `.${field}${rest}`;
  }
  return null;
}

const shortened = (path: string): string => (path.length > 80 ? `${path.slice(0, 80)}…` : path);

function invalid(path: string, message: string): Failure {
  const parameter = path === "" ? "the parameters" : path;
  return failure("INVALID_PARAMETER", `${parameter} ${message}`, { parameter: path });
}

const failure = (
  code: ErrorCode,
  message: string,
  details: Readonly<Record<string, unknown>>,
): Failure => ({ code, message, details });

function problem(
  schema: Schema,
  value: unknown,
  path: string,
  definitions: Definitions,
  depth: number,
): Failure | null {
  if (depth > MAX_DEPTH) return invalid(path, "is nested too deeply");
  if (schema.$ref !== undefined) {
    const target = definitions[schema.$ref.replace("#/$defs/", "")];
    return target === undefined ? null : problem(target, value, path, definitions, depth + 1);
  }
  if (schema.anyOf !== undefined) return anyProblem(schema.anyOf, value, path, definitions, depth);
  if (schema.const !== undefined)
    return value === schema.const ? null : invalid(path, `must be ${JSON.stringify(schema.const)}`);
  switch (schema.type) {
    case "string":
      return stringProblem(schema, value, path);
    case "integer":
      return integerProblem(schema, value, path);
    case "boolean":
      return typeof value === "boolean" ? null : invalid(path, "must be true or false");
    case "array":
      return arrayProblem(schema, value, path, definitions, depth);
    case "object":
      return objectProblem(schema, value, path, definitions, depth);
    default:
      return null;
  }
}

function stringProblem(schema: Schema, value: unknown, path: string): Failure | null {
  if (typeof value !== "string") {
    const isData = typeof value === "object" && value !== null;
    return invalid(path, `must be a string${isData ? ": send other data as JSON text" : ""}`);
  }
  const { minLength = 0, maxLength = Number.POSITIVE_INFINITY, pattern } = schema;
  if (value.length < minLength) return invalid(path, "must not be empty");
  if (value.length > maxLength) return tooLong(path, maxLength);
  if (pattern !== undefined && !new RegExp(pattern).test(value)) {
    const says = schema.description === undefined ? "" : ` (${schema.description})`;
    return invalid(path, `must match ${pattern}${says}`);
  }
  return null;
}

/** Creates the failure for a string that is too long. The field's name selects the error code. */
function tooLong(path: string, limitBytes: number): Failure {
  const field = path.replace(/\[\d+\]$/, "").slice(path.lastIndexOf(".") + 1);
  const message = `${path} is longer than ${limitBytes} bytes`;
  const details = { parameter: path, limitBytes };
  if (/^(?:value|prevValue)$/.test(field)) return failure("VALUE_TOO_LARGE", message, details);
  if (/^(?:key|prefix|rangeEnd|after|name|names|job|toKey)$/.test(field))
    return failure("KEY_TOO_LARGE", message, details);
  return failure("INVALID_PARAMETER", message, details);
}

function integerProblem(schema: Schema, value: unknown, path: string): Failure | null {
  const { minimum = Number.MIN_SAFE_INTEGER, maximum = Number.MAX_SAFE_INTEGER } = schema;
  if (Number.isInteger(value) && Number(value) >= minimum && Number(value) <= maximum) return null;
  return invalid(path, `must be an integer from ${minimum} to ${maximum}`);
}

function arrayProblem(
  schema: Schema,
  value: unknown,
  path: string,
  definitions: Definitions,
  depth: number,
): Failure | null {
  if (!Array.isArray(value)) return invalid(path, "must be a list");
  const { minItems = 0, maxItems = Number.POSITIVE_INFINITY, items = {} } = schema;
  if (value.length < minItems) return invalid(path, `must have at least ${minItems} items`);
  if (value.length > maxItems) return invalid(path, `may have at most ${maxItems} items`);
  if (schema.uniqueItems === true && new Set(value).size < value.length)
    return invalid(path, "must not contain duplicates");
  for (let at = 0; at < value.length; at += 1) {
    const found = problem(items, value[at], `${path}[${at}]`, definitions, depth + 1);
    if (found !== null) return found;
  }
  return null;
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function objectProblem(
  schema: Schema,
  value: unknown,
  path: string,
  definitions: Definitions,
  depth: number,
): Failure | null {
  if (!isObject(value)) return invalid(path, "must be an object");
  const { properties = {}, maxProperties = Number.POSITIVE_INFINITY } = schema;
  const within = (field: string): string => (path === "" ? field : `${path}.${field}`);
  for (const field of Object.keys(value)) {
    const inner = Object.hasOwn(properties, field) ? properties[field] : patterned(schema, field);
    if (inner === undefined) return unknownField(within(field), field, schema, value);
    const found = problem(inner, value[field], within(field), definitions, depth + 1);
    if (found !== null) return found;
  }
  for (const field of schema.required ?? [])
    if (!Object.hasOwn(value, field)) return invalid(within(field), "is missing");
  if (Object.keys(value).length > maxProperties)
    return invalid(path, `may have at most ${maxProperties} fields`);
  return null;
}

function patterned(schema: Schema, field: string): Schema | undefined {
  for (const [pattern, inner] of Object.entries(schema.patternProperties ?? {}))
    if (new RegExp(pattern).test(field)) return inner;
  return undefined;
}

/** Reports an unknown field, and suggests a similar name that the request does not use yet. */
function unknownField(
  path: string,
  field: string,
  { properties = {}, required = [] }: Schema,
  value: Readonly<Record<string, unknown>>,
): Failure {
  const known = Object.keys(properties);
  const isAbsent = (name: string): boolean => !Object.hasOwn(value, name);
  const missing = required.filter(isAbsent);
  const didYouMean = nearest(field, known.filter(isAbsent));
  const shown = shortened(path);
  let hint = `valid fields: ${known.join(", ") || "none"}`;
  if (didYouMean !== null) hint = `did you mean ${didYouMean}?`;
  else if (missing.length > 0) hint = `missing: ${missing.join(", ")}`;
  const details = { field: shown, ...(didYouMean === null ? {} : { didYouMean }) };
  return failure("UNKNOWN_FIELD", `unknown field ${shown}; ${hint}`, details);
}

/** Explains a union mismatch by checking the value against the variant that it most resembles. */
function anyProblem(
  forms: readonly Schema[],
  value: unknown,
  path: string,
  definitions: Definitions,
  depth: number,
): Failure | null {
  const wrongTag =
    tagProblem(forms, value, path, definitions) ?? selectorProblem(forms, value, path);
  if (wrongTag !== null) return wrongTag;
  const problems: (Failure | null)[] = [];
  for (const form of forms) {
    const found = problem(form, value, path, definitions, depth + 1);
    if (found === null) return null;
    problems.push(found);
  }
  const literals = forms.map(form => form.const).filter(literal => literal !== undefined);
  if (literals.length === forms.length) return notOneOf(path, literals);
  let best = 0;
  let bestScore = Number.NEGATIVE_INFINITY;
  forms.forEach((form, at) => {
    const score = likeness(form, value);
    if (score > bestScore) {
      best = at;
      bestScore = score;
    }
  });
  return problems[best] ?? null;
}

const notOneOf = (path: string, literals: readonly unknown[]): Failure =>
  invalid(path, `must be one of ${literals.map(one => JSON.stringify(one)).join(", ")}`);

/**
 * Handles unions in which a field's value selects the variant, such as the `target` of a
 * comparison. The message lists the values of all variants.
 */
function selectorProblem(forms: readonly Schema[], value: unknown, path: string): Failure | null {
  if (!isObject(value)) return null;
  for (const field of forms[0]?.required ?? []) {
    const choices = forms.flatMap(({ properties }) => {
      const inner = properties?.[field] ?? {};
      return inner.anyOf ?? [inner];
    });
    const literals = [...new Set(choices.map(one => one.const))];
    if (literals.includes(undefined) || literals.includes(value[field])) continue;
    if (Object.hasOwn(value, field))
      return notOneOf(path === "" ? field : `${path}.${field}`, literals);
  }
  return null;
}

/**
 * Handles unions in which each variant has a single field, such as the steps of a transaction. The
 * field's name selects the variant. An unknown field and an extra field each get a specific
 * message.
 */
function tagProblem(
  forms: readonly Schema[],
  value: unknown,
  path: string,
  definitions: Definitions,
): Failure | null {
  const tags: Record<string, Schema> = {};
  for (const form of forms) {
    const target = form.$ref === undefined ? form : definitions[form.$ref.replace("#/$defs/", "")];
    const fields = Object.entries(target?.properties ?? {});
    const [only] = fields;
    if (only === undefined || fields.length > 1) return null;
    tags[only[0]] = only[1];
  }
  if (!isObject(value)) return null;
  const fields = Object.keys(value);
  const unknown = fields.find(field => !Object.hasOwn(tags, field));
  if (unknown !== undefined) {
    const found = unknownField(`${path}.${unknown}`, unknown, { properties: tags }, {});
    // List all valid fields instead of suggesting the closest name. A suggestion could mislead,
    // because `nack` is not a misspelling of `ack`.
    const known = Object.keys(tags).join(", ");
    return { ...found, message: `unknown field ${path}.${unknown}; valid fields: ${known}` };
  }
  const [first, second] = fields;
  if (second === undefined) return null;
  const message = `${path} has both ${first} and ${second}; put each in a separate object`;
  return failure("UNKNOWN_FIELD", message, { field: `${path}.${second}` });
}

/**
 * Scores how closely `value` resembles the union variant `form`. A matching tag counts most, and
 * unknown fields lower the score. In a tie, the variant with fewer missing fields wins.
 */
function likeness(form: Schema, value: unknown): number {
  const { properties, required = [] } = form;
  if (properties === undefined || !isObject(value)) return -100;
  let score = -0.01 * required.filter(field => !Object.hasOwn(value, field)).length;
  for (const field of Object.keys(value)) {
    const inner = properties[field];
    if (inner === undefined) score -= 1;
    else if (inner.const !== undefined) score += inner.const === value[field] ? 10 : -10;
    else if (inner.anyOf?.some(one => one.const === value[field]) === true) score += 10;
    else score += 1;
  }
  return score;
}
