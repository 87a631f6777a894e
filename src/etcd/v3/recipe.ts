/**
 * Recognises the KV requests of etcd's lock recipe, which Go's `concurrency.Mutex` and
 * `concurrency.Election` send instead of calling the Lock and Election services. These requests
 * must follow the same rules as the services (`leave.ts`), or a delayed release would end the next
 * grant.
 */
import type { TxnBranches, TxnOperation, TxnResult } from "holdfast-protocol";
import { isLeaseId } from "../../base/ids.js";
import type { RpcCall } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { ERRORS } from "./errors.js";
import { isNamedAfter, leave } from "./leave.js";
import { requestLock } from "./quiet-time.js";
import { isOneKey } from "./range.js";
import type { Span } from "./values.js";

/**
 * Go's client uses only gRPC. The JSON gateway cannot ask whether a client is still waiting, and a
 * second attempt would overtake its pipelined requests.
 */
const isGrpc = (call: RpcCall): boolean => call.receiveCancellation !== undefined;

/**
 * Whether deleting the span may release a lock. This node may not know the key yet, so only the
 * key's form counts.
 */
export const mayRelease = (call: RpcCall, span: Partial<Span>): span is { key: string } =>
  isGrpc(call) &&
  "key" in span &&
  isOneKey(span) &&
  span.key !== undefined &&
  isLeaseId(span.key.slice(span.key.lastIndexOf("/") + 1));

/** Runs any transaction of the KV service. */
export async function runTxn(
  backend: Backend,
  call: RpcCall,
  txn: TxnBranches,
): Promise<TxnResult> {
  const resigned = resignationIn(call, txn);
  if (resigned !== null) {
    const { revision, deleted } = await leave(backend, call, resigned.key, resigned.revision);
    const results = deleted === 0 ? [] : [{ delete: { revision, deleted } }];
    return { revision, succeeded: deleted > 0, results };
  }
  const adoption = isGrpc(call) ? adoptionIn(txn) : null;
  if (adoption === null) return backend.ask(call, "kv.txn", txn);
  const result = await requestLock(backend, call, txn);
  if (result.succeeded) return result;
  // The first attempt has only read. Adding the write to every attempt would slow down each lock.
  // The write comes first, so that the client reads the key's current version.
  const failure = [adoption.step, ...(txn.failure ?? [])];
  const again = await requestLock(backend, call, { ...txn, failure });
  if (again.succeeded) return again;
  // A key from a backup may be the oldest although the lost cluster has granted its lock again.
  const lease = await backend.ask(call, "lease.get", { lease: adoption.lease });
  if (lease.ended !== undefined || lease.isRestored === true) throw ERRORS.leaseNotFound();
  return { ...again, results: again.results.slice(1) };
}

interface Creation {
  readonly key: string;
  readonly revision: number;
}

/** Matches a transaction whose only comparison is for the create revision of one key. */
function creationIn({ compare = [] }: TxnBranches): Creation | null {
  const [only] = compare;
  if (compare.length !== 1 || only?.target !== "createRevision" || only.op !== "=") return null;
  return only.key !== undefined && isOneKey(only) ? { key: only.key, revision: only.to } : null;
}

/**
 * Matches the transaction that creates a request, or reads the existing request to continue with
 * it. Returns the request's lease, and the step that writes the existing request again.
 */
function adoptionIn(txn: TxnBranches): { lease: string; step: TxnOperation } | null {
  const creation = creationIn(txn);
  const { success = [], failure = [] } = txn;
  const [[first], [read]] = [success, failure];
  if (creation?.revision !== 0 || first === undefined || !("put" in first)) return null;
  const { key, lease } = first.put;
  if (key !== creation.key || lease === undefined || !isNamedAfter(key, lease)) return null;
  // Both recipes read the key, and the mutex also reads the holder.
  const readsKey = read !== undefined && "range" in read && read.range.key === key;
  const isShort = success.length <= 2 && failure.length <= 2;
  const isRecipe = readsKey && isShort && failure.every(step => "range" in step);
  if (!isRecipe) return null;
  const step: TxnOperation = {
    txn: {
      compare: [{ key, target: "lease", op: "=", lease }],
      success: [{ put: { key, lease, keepValue: true } }],
    },
  };
  return { lease, step };
}

/** Matches the transaction of `Election.Resign`, and returns the request that it deletes. */
function resignationIn(call: RpcCall, txn: TxnBranches): Creation | null {
  const creation = creationIn(txn);
  const { success = [], failure = [] } = txn;
  const [only] = success;
  if (creation === null || creation.revision === 0 || success.length !== 1 || failure.length > 0)
    return null;
  if (only === undefined || !("delete" in only) || only.delete.prev === true) return null;
  return mayRelease(call, only.delete) && only.delete.key === creation.key ? creation : null;
}
