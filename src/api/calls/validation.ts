/**
 * Validates the parameters of operations. Each validator is compiled on first use, which takes 1 to
 * 10 ms. Compiling all validators up front would account for an eighth of the node's startup time.
 */
import {
  OPERATION_KINDS,
  OPERATION_NAMES,
  type OperationKind,
  type OperationName,
} from "holdfast-protocol";
import { OPERATIONS, type Rule } from "holdfast-protocol/schemas";
import type { TSchema } from "typebox";
import { Compile } from "typebox/compile";
import type { Failure } from "../../replica/coordinator/index.js";
import { explainInvalid } from "./schema-errors.js";
import { nearest } from "./similar.js";

/** The form of a client ID, which is the first part of a numbered request's ID. */
export const CLIENT_FORM = /^[0-9a-f]{16}$/;

export type Params = Record<string, unknown>;

/** An operation together with the validator for its parameters. */
export interface CheckedOperation {
  readonly name: OperationName;
  readonly kind: OperationKind;
  /** Returns null if `params` are valid. All strings in `params` must already be byte strings. */
  readonly check: (params: Params) => Failure | null;
}

const INVALID: Failure = {
  code: "INVALID_PARAMETER",
  message: "invalid parameters",
};

function checked(name: OperationName): CheckedOperation {
  const { params: schema, rule }: { params: TSchema; rule?: Rule } = OPERATIONS[name];
  let compiled: { Check(params: unknown): boolean } | null = null;
  const check = (params: Params): Failure | null => {
    compiled ??= Compile(schema);
    if (compiled.Check(params)) return rule === undefined ? null : rule(params);
    return explainInvalid(schema, params) ?? INVALID;
  };
  return { name, kind: OPERATION_KINDS[name], check };
}

/** All operations by name. */
export type Operations = ReadonlyMap<string, CheckedOperation>;

export const checkedOperations = (): Operations =>
  new Map(OPERATION_NAMES.map(name => [name, checked(name)]));

export function unknownOperation(name: string): Failure {
  const shown = name.slice(0, 80);
  const didYouMean = nearest(shown, OPERATION_NAMES);
  return {
    code: "UNKNOWN_OPERATION",
    message:
      didYouMean === null
        ? `unknown operation ${shown}`
        : `unknown operation ${shown}; did you mean ${didYouMean}?`,
    details: { operation: shown, ...(didYouMean === null ? {} : { didYouMean }) },
  };
}
