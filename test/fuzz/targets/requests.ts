/**
 * Requests generated from the registry's own schemas, so that each new operation is fuzzed from the
 * start: valid parameters, with few distinct names so that requests affect each other, and then the
 * same with something wrong in it.
 */
import fc from "fast-check";
import { OPERATION_NAMES } from "holdfast-protocol";
import { OPERATIONS } from "holdfast-protocol/schemas";
import { consistent } from "./consistent.js";
import { anything, nest, oddNumber, oddText } from "./wire-values.js";

interface Schema {
  readonly type?: string;
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly patternProperties?: object;
  readonly items?: Schema;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly pattern?: string;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
}
type Definitions = Readonly<Record<string, Schema>>;

/** Of locks, queues, users and roles. */
const NAMES = ["n", "n", "n", "m", "m", "n/1", "\u00e9"];
/** A request for a lock is a key below the lock's name. */
const KEYS = ["n", "m", "n/1", ...keysOfRequests("n"), ...keysOfRequests("m")];
const LEASES = ["1", "1", "1", "2", "2", "2", "a3", "7fffffffffffffff"];
const URLS = ["http://10.0.0.9:2380", "http://10.0.0.8:2380", "http://h:99999"];
/** How deep transactions are nested. */
const MAX_DEPTH = 3;

function keysOfRequests(name: string): string[] {
  return [2, 3, 4, 5].map(revision => `${name}/${String(revision).padStart(20, "0")}`);
}

const seldom = (good: fc.Arbitrary<unknown>, odd: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc.oneof({ weight: 30, arbitrary: good }, { weight: 1, arbitrary: odd });

/** Generates a field: by its name where that says more than the schema. */
function fieldOf(name: string, schema: Schema, within: Definitions, depth: number) {
  const { maximum = Number.MAX_SAFE_INTEGER } = schema;
  if (name === "ttlMs")
    return seldom(fc.constantFrom(1000, 1500, 3000, maximum), fc.constantFrom(999, maximum + 1));
  if (name === "waitMs")
    return seldom(fc.constantFrom(0, 1, 500, 2000, -1, maximum), fc.constant(maximum + 1));
  if (name === "key" || name === "toKey") return seldom(fc.constantFrom(...KEYS), oddText);
  if (name === "peerUrls")
    return fc.array(fc.constantFrom(...URLS), { minLength: 1, maxLength: 3 });
  if (name === "token" || name.endsWith("evision") || name === "from")
    return seldom(fc.integer({ min: 1, max: 9 }), oddNumber);
  return madeOf(schema, within, depth);
}

function madeOf(schema: Schema, within: Definitions, depth: number): fc.Arbitrary<unknown> {
  const { type, anyOf, items, pattern, minimum = 0, maximum = Number.MAX_SAFE_INTEGER } = schema;
  if (schema.$defs !== undefined || schema.$ref !== undefined) {
    const definitions = schema.$defs ?? within;
    const target = definitions[schema.$ref ?? ""];
    return target === undefined ? anything : madeOf(target, definitions, depth + 1);
  }
  if (schema.const !== undefined) return fc.constant(schema.const);
  if (anyOf !== undefined) return fc.oneof(...anyOf.map(one => madeOf(one, within, depth)));
  if (type === "object") return objectOf(schema, within, depth);
  if (type === "boolean") return fc.boolean();
  if (type === "integer")
    return fc.oneof(
      fc.integer({ min: minimum, max: Math.min(maximum, minimum + 20) }),
      fc.constantFrom(minimum, maximum, Math.floor(maximum / 2)),
    );
  if (type === "array") {
    const isDeep = depth >= MAX_DEPTH;
    return fc.array(madeOf(isDeep ? {} : (items ?? {}), within, depth), {
      minLength: isDeep ? 0 : (schema.minItems ?? 0),
      maxLength: isDeep ? 0 : Math.min(3, schema.maxItems ?? 3),
    });
  }
  if (pattern !== undefined) return fc.constantFrom(...LEASES);
  return type === "string" ? seldom(fc.constantFrom(...NAMES), oddText) : anything;
}

function objectOf(schema: Schema, within: Definitions, depth: number): fc.Arbitrary<unknown> {
  const { properties = {}, required = [] } = schema;
  if (schema.patternProperties !== undefined)
    return fc.dictionary(fc.constantFrom(..."abcdefgh", "-bad"), oddText, { maxKeys: 2 });
  const fields = Object.entries(properties).map(([name, field]) => {
    const good = fieldOf(name, field, within, depth);
    const isRequired = required.includes(name);
    // Optional fields are mostly left out: a whole set of conditions hardly ever holds.
    return isRequired
      ? good.map(value => [[name, value]] as const)
      : fc.option(good, { freq: 3, nil: undefined }).map(value => none(name, value));
  });
  return fc.tuple(...fields).map(all => Object.fromEntries(all.flat()));
}

const none = (name: string, value: unknown): (readonly [string, unknown])[] =>
  value === undefined ? [] : [[name, value]];

/** `params` with one field too many, or with an arbitrary value in one field. */
const spoiled = (params: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc
    .tuple(params, fc.oneof(oddText, fc.constantFrom("key", "name", "lease")), anything)
    .map(([good, field, odd]) =>
      Object.fromEntries([...Object.entries(good as object), [field, odd]]),
    );

export interface GoodRequest {
  readonly op: string;
  readonly params: unknown;
}

/** One request, mostly valid. */
export const request: fc.Arbitrary<GoodRequest> = fc.oneof(
  ...OPERATION_NAMES.map(op => {
    // The registry's types say more than a generator needs.
    const schema = OPERATIONS[op].params as unknown as Schema;
    const good = madeOf(schema, {}, 0);
    const bad = fc.oneof(
      spoiled(good),
      anything,
      fc.constantFrom<unknown>({ key: nest(30, null) }, nest(40, "key")),
    );
    const params = fc.oneof(
      { weight: 18, arbitrary: good.map(params => consistent(op, params)) },
      { weight: 1, arbitrary: good },
      { weight: 1, arbitrary: bad },
    );
    return params.map(value => ({ op, params: value }));
  }),
);
