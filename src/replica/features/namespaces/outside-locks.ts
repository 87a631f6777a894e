/**
 * Keeps the writes of a namespace away from the locks outside whose keys have its prefix. Those
 * belong to a lock, job or partition set with the namespace's own name.
 */
import type { OperationName, TxnBranches, TxnOperation } from "holdfast-protocol";
import { isLockInside, namespaceOf, outsideKeys } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { spanOf } from "../../kernel/permissions/spans.js";
import { invalid, isFailure } from "../../kernel/results/failure.js";

const stepsOfTxn = ({ success = [], failure = [] }: TxnBranches): readonly TxnOperation[] =>
  [...success, ...failure].flatMap(step => ("txn" in step ? stepsOfTxn(step.txn) : step));

function stepsOf(operation: OperationName, params: object): readonly TxnOperation[] {
  if (operation === "kv.put") return [{ put: params } as TxnOperation];
  if (operation === "kv.delete") return [{ delete: params }];
  return operation === "kv.txn" ? stepsOfTxn(params) : [];
}

/** Returns null unless the call could acquire or end such a lock. `params` have full names. */
export function outsideLockFailure(
  { machine }: ReplicaCore,
  prefix: string,
  { operation, params }: { readonly operation: OperationName; readonly params: object },
): Failure | null {
  let outside: ReturnType<typeof outsideKeys> | undefined;
  for (const step of stepsOf(operation, params)) {
    if ("put" in step && step.put.lease !== undefined && step.put.key === prefix + step.put.lease)
      return invalid(
        "key",
        `a key that is named after its own lease would request the lock ${namespaceOf(prefix)}, which is outside the namespace; put the key into a directory`,
      );
    if (!("delete" in step)) continue;
    const { state } = machine;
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
    `the deletion could end a lock of ${namespaceOf(prefix)}, which is outside the namespace; select fewer keys, or use holdfast namespace clear`,
  );
