/** `Txn`: converts the request and the result. */
import {
  type Compare,
  LIMITS,
  readsOnly,
  type TxnBranches,
  type TxnOperation,
  type TxnResult,
  type TxnStepResult,
} from "holdfast-protocol";
import type { Mutable } from "../../base/mutable.js";
import type { RpcCall } from "../grpc/method.js";
import type { Backend } from "./backend.js";
import { ResultTooLarge } from "./errors.js";
import { Lists } from "./long-lists.js";
import type { Int64, Message, Reply } from "./messages.js";
import { pagedTxn } from "./paged-txn.js";
import { putParams } from "./put.js";
import { isOneKey, limitOf, rangeReply, stepParams } from "./range.js";
import { runTxn } from "./recipe.js";
import { txnProblem } from "./txn-check.js";
import {
  byteString,
  HIGHEST,
  hexOf,
  keyValueOf,
  type Span,
  safeNumberOf,
  spanOf,
  withLocks,
} from "./values.js";

export async function txn(
  backend: Backend,
  request: Message<"TxnRequest">,
  call: RpcCall,
): Promise<Reply<"TxnResponse">> {
  const problem = txnProblem(request);
  if (problem !== null) throw problem;
  const branches = branchesOf(request);
  let result: TxnResult;
  try {
    result = await runTxn(backend, call, branches);
  } catch (error) {
    if (!(error instanceof ResultTooLarge && readsOnly(branches))) throw error;
    result = await pagedTxn(backend, request, branches, call);
  }
  const lists = new Lists();
  const reply = new StepResponses(result, lists).of(result);
  reply.header = backend.header(result.revision);
  return lists.finish(backend, call, "TxnResponse", reply);
}

const branchesOf = ({ compare, success, failure }: Message<"TxnRequest">): TxnBranches => ({
  compare: compare.map(compareOf),
  success: success.map(operationOf),
  failure: failure.map(operationOf),
});

const OPERATORS = ["=", ">", "<", "!="] as const;

function compareOf(compare: Message<"Compare">): Compare {
  const span = spanOf(compare);
  const op = OPERATORS[compare.result] ?? "=";
  switch (compare.target) {
    case 0:
      return numeric("version", op, compare.version, span);
    case 1:
      return numeric("createRevision", op, compare.create_revision, span);
    case 2:
      return numeric("modRevision", op, compare.mod_revision, span);
    case 3:
      return { target: "value", op, value: byteString(compare.value), ...span };
    default:
      if (compare.lease.high < 0) return numeric("version", op, compare.lease, span);
      return { target: "lease", op, lease: hexOf(compare.lease), ...span };
  }
}

/**
 * Converts a numeric comparison. The node does not support negative operands, but the Go client's
 * mutex compares with -1 after the mutex has been unlocked.
 *
 * All versions, revisions and leases are greater than any negative number, so the outcome of a
 * comparison with a negative number is known in advance. Such a comparison is replaced by one that
 * has the same outcome and uses `HIGHEST`, a value that no key ever reaches.
 */
function numeric(
  target: "version" | "createRevision" | "modRevision",
  op: (typeof OPERATORS)[number],
  given: Int64,
  span: Span,
): Compare {
  const to = safeNumberOf(given);
  if (to >= 0) return { target, op, to, ...span };
  const isMet = op === ">" || op === "!=";
  return { target, op: isMet ? "!=" : "=", to: HIGHEST, ...span };
}

/** Converts one step. Validation has already ensured that one of the four request kinds is set. */
function operationOf(operation: Message<"RequestOp">): TxnOperation {
  const { request_range, request_put, request_delete_range, request_txn } = operation;
  if (request_put !== null) return { put: putParams(request_put) };
  if (request_delete_range !== null) {
    const span = withLocks(spanOf(request_delete_range));
    return { delete: request_delete_range.prev_kv ? { prev: true, ...span } : span };
  }
  if (request_txn !== null) return { txn: branchesOf(request_txn) };
  if (request_range === null) throw new Error("an operation of a transaction has no kind");
  const range = stepParams(request_range);
  if (isOneKey(range)) {
    range.limit = 1;
    return { range };
  }
  // Clients assume that they get all the records that they asked for, so the range must not be
  // truncated. Failing afterwards is not an option either, because the transaction's writes cannot
  // be undone. `whole` makes the node reject the entire transaction if the range does not fit into
  // one response.
  const limit = limitOf(request_range);
  range.whole = true;
  if (limit <= LIMITS.rangeRecords) range.limit = limit;
  return { range };
}

/**
 * Converts the results of a transaction's steps. The header of each result contains only a
 * revision. Steps before the transaction's first change report the old revision, and all other
 * steps report the new revision.
 */
class StepResponses {
  readonly #before: number;
  readonly #after: number;
  readonly #lists: Lists;
  #hasChanged = false;

  constructor(result: TxnResult, lists: Lists) {
    this.#lists = lists;
    this.#after = result.revision;
    this.#before = result.revision - (changes(result) ? 1 : 0);
  }

  of({ succeeded, results }: TxnResult): Mutable<Reply<"TxnResponse">> {
    const reply: Mutable<Reply<"TxnResponse">> = {};
    if (succeeded) reply.succeeded = true;
    if (results.length > 0) reply.responses = results.map(step => this.#step(step));
    return reply;
  }

  #header(isChange: boolean): Reply<"ResponseHeader"> {
    this.#hasChanged ||= isChange;
    return { revision: this.#hasChanged ? this.#after : this.#before };
  }

  #step(step: TxnStepResult): Reply<"ResponseOp"> {
    if ("put" in step) {
      const { prev } = step.put;
      const header = this.#header(true);
      const former = prev === undefined ? null : { prev_kv: keyValueOf(prev) };
      return { response_put: former === null ? { header } : { header, ...former } };
    }
    if ("delete" in step) {
      const { deleted, prev = [] } = step.delete;
      const former = prev.length === 0 ? {} : { prev_kvs: prev.map(keyValueOf) };
      const header = this.#header(deleted > 0);
      return { response_delete_range: { header, deleted, ...former } };
    }
    if ("range" in step) {
      return { response_range: rangeReply(this.#header(false), step.range, this.#lists) };
    }
    if ("txn" in step) return { response_txn: { header: {}, ...this.of(step.txn) } };
    throw new Error("an etcd transaction cannot contain an append");
  }
}

/** Whether the transaction wrote anything. */
const changes = ({ results }: TxnResult): boolean =>
  results.some(
    step =>
      "put" in step ||
      ("delete" in step && step.delete.deleted > 0) ||
      ("txn" in step && changes(step.txn)),
  );
