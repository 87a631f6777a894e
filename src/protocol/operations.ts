/** The names of the operations, and the types of their parameters and results. */
import { OPERATION_TABLE } from "./operation-table.js";
import type { TxnParams, TxnResult } from "./txn.js";
import type { params, results } from "./written-out.js";

export type OperationName = keyof typeof OPERATION_TABLE;

export const OPERATION_NAMES = Object.keys(OPERATION_TABLE) as readonly OperationName[];

export const OPERATION_KINDS = Object.fromEntries(
  OPERATION_NAMES.map(name => [name, OPERATION_TABLE[name].kind]),
) as { readonly [Name in OperationName]: (typeof OPERATION_TABLE)[Name]["kind"] };

/** True for the name of an operation. */
export function isOperationName(name: string): name is OperationName {
  return Object.hasOwn(OPERATION_TABLE, name);
}

const NOT_DEDUPLICATED = new Set(OPERATION_NAMES.filter(n => OPERATION_TABLE[n].retry === "once"));
const LOCAL = new Set(OPERATION_NAMES.filter(name => OPERATION_TABLE[name].needs !== "quorum"));

/**
 * True for writes whose responses are not stored for deduplication. These writes change the
 * cluster's membership or access control, or consist of many commands. A retry either executes the
 * write again or fails, even with a request id or Idempotency-Key. A client that lost the response
 * must therefore check the current state before it retries.
 */
export const isDoneAnew = (name: OperationName): boolean => NOT_DEDUPLICATED.has(name);

/**
 * True for operations that a node may answer without a leader. A response to such an operation does
 * not prove that the cluster has a quorum.
 */
export const isOfNode = (name: OperationName): boolean => LOCAL.has(name);

/**
 * How long a call can stay open. A connection's limit on calls applies to each class separately, so
 * that its streams and waits cannot use up the calls with which a holder renews and releases.
 * - `stream`: until it is cancelled.
 * - `wait`: until another client acts.
 * - `prompt`: within the node's usual timeouts.
 */
export type CallClass = "stream" | "wait" | "prompt";

const CALL_CLASSES = new Map(
  OPERATION_NAMES.map((name): [OperationName, CallClass] => {
    const { kind, wait } = OPERATION_TABLE[name];
    if (kind === "stream") return [name, "stream"];
    return [name, wait === "prompt" || wait === "longPoll" ? "prompt" : "wait"];
  }),
);

export const callClassOf = (name: OperationName): CallClass => CALL_CLASSES.get(name) as CallClass;

/** Makes a type deeply read-only. */
export type Immutable<T> = T extends string | number | boolean | null | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Immutable<Item>[]
    : { readonly [Field in keyof T]: Immutable<T[Field]> };

type ParamsByName = Immutable<typeof params>;
type ResultsByName = Immutable<typeof results>;
// These types are interfaces rather than aliases, so that compiler messages show a type's name
// instead of listing all of its fields.
export interface OperationParams extends ParamsByName {
  readonly "kv.txn": TxnParams;
}
export interface OperationResults extends ResultsByName {
  readonly "kv.txn": TxnResult;
}

/**
 * The types of an operation's parameters and result within a node, where keys, values, names and
 * texts are byte strings. On the wire, these fields are text or bytes (see {@link WireForm}).
 */
export type ParamsOf<Name extends OperationName> = OperationParams[Name];
export type ResultOf<Name extends OperationName> = OperationResults[Name];

/**
 * The names of the fields that contain bytes. A field with one of these names contains bytes in
 * every operation, unless it is a number.
 *
 * In msgpack, such a field is either binary or a string that stands for its UTF-8 encoding. A
 * response uses a string if the bytes are valid UTF-8. In JSON, the field is either a string, or is
 * replaced by a base64 field whose name has the suffix `Base64`.
 */
export const BYTE_FIELDS = [
  "key",
  "keys",
  "value",
  "prefix",
  "rangeEnd",
  "after",
  "name",
  "names",
  "next",
  "job",
  "lock",
  "toKey",
  "prevValue",
  "ignored",
] as const;
export type ByteField = (typeof BYTE_FIELDS)[number];

/** A type as encoded in msgpack: {@link BYTE_FIELDS} may be bytes instead of text. */
export type WireForm<T> = T extends readonly (infer Item)[]
  ? readonly WireForm<Item>[]
  : T extends object
    ? {
        readonly [Field in keyof T]: Field extends ByteField
          ? WireBytes<T[Field]>
          : WireForm<T[Field]>;
      }
    : T;

type WireBytes<T> = T extends string
  ? T | Uint8Array
  : T extends readonly string[]
    ? readonly (string | Uint8Array)[]
    : T;

export type WireParamsOf<Name extends OperationName> = WireForm<ParamsOf<Name>>;
export type WireResultOf<Name extends OperationName> = WireForm<ResultOf<Name>>;
