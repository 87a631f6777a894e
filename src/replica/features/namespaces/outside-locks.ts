/**
 * Keeps the writes of a namespace away from the locks outside whose keys have its prefix. Those
 * belong to a lock, job or partition set with the namespace's own name.
 */
import {
  OPERATION_TABLE,
  type OperationName,
  type TxnBranches,
  type TxnOperation,
} from "holdfast-protocol";
import {
  hasStoredResponse,
  isLockInside,
  namespaceOf,
  outsideKeys,
  type ReadonlyState,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import type { PendingCall } from "../../kernel/calls/call.js";
import { spanOf } from "../../kernel/permissions/spans.js";
import { invalid, isFailure } from "../../kernel/results/failure.js";

const stepsOfTxn = ({ success = [], failure = [] }: TxnBranches): readonly TxnOperation[] =>
  [...success, ...failure].flatMap(step => ("txn" in step ? stepsOfTxn(step.txn) : step));

function stepsOf(operation: OperationName, params: object): readonly TxnOperation[] {
  if (operation === "kv.put") return [{ put: params } as TxnOperation];
  if (operation === "kv.delete") return [{ delete: params }];
  return operation === "kv.txn" ? stepsOfTxn(params) : [];
}

/** Returns null unless the call is a write that could acquire, change or end such a lock. */
export function outsideLockFailure<Name extends OperationName>(
  { core, operation, params, caller, context }: PendingCall<Name>,
  prefix: string,
): Failure | null {
  // A keep-alive is "safe", and can start while the state is half applied.
  if (OPERATION_TABLE[operation].retry === "safe") return null;
  const { state } = core.machine;
  const failure =
    requestFailure(state, prefix, operation, params as object) ??
    stepsFailure(state, prefix, stepsOf(operation, params));
  if (failure === null) return null;
  // The retry of a write that has taken effect must get its response.
  const id = context.request ?? context.idempotencyKey;
  return id !== undefined && hasStoredResponse(state, caller, id) ? null : failure;
}

/** Covers the writes that name a grant by its key, such as a release or a break. */
function requestFailure(
  state: ReadonlyState,
  prefix: string,
  operation: OperationName,
  { key }: { readonly key?: string },
): Failure | null {
  if (key === undefined || operation === "kv.delete") return null;
  return state.kv.get(key)?.request?.name === namespaceOf(prefix) ? endsOutside(prefix) : null;
}

function stepsFailure(
  state: ReadonlyState,
  prefix: string,
  steps: readonly TxnOperation[],
): Failure | null {
  let outside: ReturnType<typeof outsideKeys> | undefined;
  for (const step of steps) {
    if ("put" in step && step.put.lease !== undefined && step.put.key === prefix + step.put.lease)
      return invalid(
        "key",
        `a key that is named after its own lease would request the lock ${namespaceOf(prefix)}, which is outside the namespace; put the key into a directory`,
      );
    if (!("delete" in step)) continue;
    const span = spanOf(step.delete);
    if (isFailure(span)) continue;
    if ("key" in span) {
      const lock = state.kv.get(span.key)?.request?.name;
      if (lock !== undefined && !isLockInside(state, prefix, lock)) return endsOutside(prefix);
    } else if (step.delete.locks === true) {
      if (outside === undefined) outside = outsideKeys(state, prefix);
      const { from, to } = span;
      if (outside !== null && from <= outside.last && (to === null || to > outside.first))
        return endsOutside(prefix);
    }
  }
  return null;
}

const endsOutside = (prefix: string): Failure =>
  invalid(
    "key",
    `the call could end a lock of ${namespaceOf(prefix)}, which is outside the namespace; select other keys, or use endpoints without a path`,
  );
