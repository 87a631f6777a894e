/**
 * Runs transactions while the cluster still writes an older log entry format: for a moment after
 * its first start, and while a member runs an older version.
 */
import type { ParamsOf, ResultOf, TxnOperation } from "holdfast-protocol";
import { Refusal } from "../../api/calls/failure.js";
import type { V2Backend } from "./backend.js";

const PAUSE_MS = 100;
const ATTEMPTS = 20;

/** The parameter that older members do not know; null if that is not the error. */
function unknownIn(error: unknown): unknown {
  const isUnknown = error instanceof Refusal && error.code === "INVALID_PARAMETER";
  return isUnknown ? error.details?.["parameter"] : null;
}

/** Watchers then see the action `set`. */
const withoutCause = (step: TxnOperation): TxnOperation => {
  if (!("put" in step)) return step;
  const { cause: _cause, ...put } = step.put;
  return { put };
};

export async function transact(
  backend: V2Backend,
  txn: ParamsOf<"kv.txn">,
): Promise<ResultOf<"kv.txn">> {
  let asked = txn;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await backend.ask("kv.txn", asked);
    } catch (error) {
      const unknown = unknownIn(error);
      if (unknown === "cause") asked = { ...txn, success: txn.success?.map(withoutCause) ?? [] };
      else if (unknown !== "ttlMs" || attempt === ATTEMPTS) throw error;
      else await backend.pause(PAUSE_MS);
    }
  }
}
