/**
 * Checks of the operations' parameters. Each is compiled when its operation is first called (1 to
 * 10 ms): all of them would be an eighth of a node's start.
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
import { diagnose } from "./schema-errors.js";
import { nearest } from "./similar.js";

export type Params = Record<string, unknown>;

/** One operation with its check. */
export interface CheckedOperation {
  readonly name: OperationName;
  readonly kind: OperationKind;
  /** Null if `params` (byte strings within) may go to the coordinator; else what is wrong. */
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
    return diagnose(schema, params) ?? INVALID;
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
