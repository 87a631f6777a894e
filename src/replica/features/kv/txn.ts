/**
 * Converts transactions from the protocol's form to the state's form, and converts their results
 * back.
 */
import {
  type ParamsOf,
  type Compare as ProtocolCompare,
  type TxnStepResult as ProtocolStepResult,
  type TxnResult as ProtocolTxnResult,
  readsOnly,
  SHORT_PAGE,
  type TxnBranches,
  type TxnOperation,
} from "holdfast-protocol";
import { unreachable } from "../../../base/assert.js";
import type { Mutable } from "../../../base/mutable.js";
import {
  type AppendResult,
  type Compare,
  type KeySpan,
  MAX_TXN_STEPS,
  type PutStep,
  SINCE,
  type Txn,
  type TxnCommand,
  type TxnResult,
  type TxnStep,
  type TxnStepResult,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import {
  type Handler,
  isFailure,
  isRefusal,
  type PendingCall,
  reading,
  writing,
} from "../../kernel/calls/call.js";
import { clockDoubt } from "../../kernel/clock/doubt.js";
import { denialOfCommand } from "../../kernel/permissions/authorize.js";
import { type SpanFields, spanOf } from "../../kernel/permissions/spans.js";
import { invalid, notFinalized } from "../../kernel/results/failure.js";
import { pushOf, pushResult } from "../queues/operations.js";
import { drawOf } from "../sequences/operations.js";
import { deleteResult, isLongRange, keep, putResult, queryOf, rangeResult } from "./operations.js";

/** Reports the first invalid part of a transaction. Thrown and caught only within this file. */
class InvalidTxn extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.message);
    this.failure = failure;
  }
}

function orThrow<T extends object>(value: T | Failure): T {
  if (isFailure(value)) throw new InvalidTxn(value);
  return value;
}

const throughLog = writing<"kv.txn">(
  (params, call) => {
    const command = commandOf(params, call);
    return isFailure(command) ? command : Object.assign(command, clockDoubt(call.core));
  },
  (result, _call, params) => (result.kind === "txn" ? txnResult(result, params) : null),
);

/**
 * A transaction that may write is a command in the log. A read-only transaction is served like
 * `kv.range`, because a command in the log would take time on every node. A read-only transaction
 * with an Idempotency-Key still goes through the log, so that its response is stored.
 */
export const txn: Handler<"kv.txn"> = (call, params) => {
  const { idempotencyKey, namespace } = call.context;
  if (!readsOnly(params) || idempotencyKey !== undefined) throughLog(call, params);
  else if (params.consistency === "serializable") read(call, params);
  else
    call.core.heldWrites.follow(namespace, {
      run: () => call.connection.afterWrites(() => read(call, params)),
      fail: failure => call.fail(failure),
    });
};

const read = reading<"kv.txn">((call, params) => {
  const command = commandOf(params, call);
  if (isFailure(command)) return command;
  const refused = denialOfCommand(call, command);
  if (refused !== null) return refused;
  const result = call.core.machine.readTxn(command);
  return isRefusal(result) ? result : txnResult(result, params);
}, isLongTxn);

/** Whether the transaction is a long read. Like reads, comparisons can examine whole ranges. */
function isLongTxn({ compare = [], success = [], failure = [] }: TxnBranches): boolean {
  const steps = [...success, ...failure];
  return (
    steps.length + compare.length > SHORT_PAGE ||
    !compare.every(isOneKey) ||
    steps.some(step => ("range" in step && isLongRange(step.range)) || "txn" in step)
  );
}

const isOneKey = ({ prefix, rangeEnd, toEnd }: SpanFields): boolean =>
  prefix === undefined && rangeEnd === undefined && toEnd !== true;

type TxnCall = Pick<PendingCall<"kv.txn">, "core" | "context">;

const stepsKeepLocks = ({ core }: TxnCall): boolean =>
  core.machine.entryFormat >= SINCE.stepsKeepLocks;

function commandOf(params: ParamsOf<"kv.txn">, call: TxnCall): TxnCommand | Failure {
  // Reject an oversized transaction before it enters the log. Otherwise every member might decode
  // hundreds of thousands of steps only to reject them.
  if (stepsIn(params) > MAX_TXN_STEPS)
    return invalid(
      "success",
      `a transaction may have at most ${MAX_TXN_STEPS} steps across all branches`,
    );
  try {
    const { heldBy } = params;
    const { compare, success, failure } = branchesOf(params, call);
    const command: Mutable<TxnCommand> = { kind: "kv.txn", compare, success, failure };
    if (heldBy !== undefined) command.heldBy = heldBy;
    return command;
  } catch (error) {
    if (error instanceof InvalidTxn) return error.failure;
    throw error;
  }
}

function stepsIn({ success = [], failure = [] }: TxnBranches): number {
  let steps = success.length + failure.length;
  for (const branch of [success, failure])
    for (const step of branch) if ("txn" in step) steps += stepsIn(step.txn);
  return steps;
}

function branchesOf(branches: TxnBranches, call: TxnCall): Txn {
  return {
    compare: (branches.compare ?? []).map(compareOf),
    success: (branches.success ?? []).map(step => stepOf(step, call)),
    failure: (branches.failure ?? []).map(step => stepOf(step, call)),
  };
}

function compareOf(compare: ProtocolCompare): Compare {
  const span = named(compare, "compare");
  const { op } = compare;
  switch (compare.target) {
    case "value":
      return { target: "value", span, op, to: compare.value };
    case "lease":
      return { target: "lease", span, op, to: compare.lease === "0" ? "" : compare.lease };
    default:
      return { target: compare.target, span, op, to: compare.to };
  }
}

/** Returns a span that the request must specify. An empty prefix selects the whole keyspace. */
function named(fields: SpanFields, part: string): KeySpan {
  if (fields.key === undefined && fields.prefix === undefined) {
    throw new InvalidTxn(invalid(part, `${part}: specify key or prefix`));
  }
  return orThrow(spanOf(fields));
}

/**
 * Returns the lease that a step refers to, or the lease that must be created for the step's key.
 */
function leaseOfStep(
  { lease, ttlMs }: { readonly lease?: string; readonly ttlMs?: number },
  { core, context }: TxnCall,
): PutStep["lease"] | undefined {
  return ttlMs === undefined ? lease : { id: core.generateLeaseId(context.namespace), ttlMs };
}

function stepOf(step: TxnOperation, call: TxnCall): TxnStep {
  if ("put" in step) {
    const { key, value = "", prev, directory, cause } = step.put;
    const lease = leaseOfStep(step.put, call);
    const put: Mutable<PutStep> = { op: "put", key, value };
    keep(put, step.put);
    if (lease !== undefined) put.lease = lease;
    if (prev === true) put.prev = true;
    if (directory === true) put.isDirectory = true;
    if (cause !== undefined) put.cause = cause;
    return put;
  }
  if ("append" in step) {
    const { prefix, value, sequence } = step.append;
    const lease = leaseOfStep(step.append, call);
    const named = lease === undefined ? {} : { lease };
    const numbered = sequence === undefined ? {} : { sequence };
    return { op: "append", prefix, value, ...named, ...numbered };
  }
  if ("delete" in step) {
    const span = named(step.delete, "delete");
    const { prev, locks } = step.delete;
    // On older formats, every step ends the locks in its range.
    const endsLocks = locks === true && stepsKeepLocks(call);
    if (locks === false && !stepsKeepLocks(call))
      throw new InvalidTxn(notFinalized("locks", false));
    return { op: "delete", span, ...(prev ? { prev } : {}), ...(endsLocks ? { endsLocks } : {}) };
  }
  if ("range" in step) return { op: "range", query: orThrow(queryOf(step.range)) };
  if ("push" in step) return { op: "push", ...pushOf(step.push) };
  if ("ack" in step) return { op: "ack", ...step.ack };
  if ("draw" in step) return { op: "draw", ...drawOf(step.draw) };
  return { op: "txn", txn: branchesOf(step.txn, call) };
}

const appended = ({ key, revision, number }: AppendResult) =>
  number === undefined ? { key, revision } : { key, revision, number };

/** `branches` are the branches of the request. */
function txnResult(result: TxnResult, branches: TxnBranches): ProtocolTxnResult {
  const { succeeded, revision, results } = result;
  const steps = (succeeded ? branches.success : branches.failure) ?? [];
  return {
    succeeded,
    revision,
    results: results.map((one, at) => stepResult(one, steps[at])),
  };
}

function stepResult(result: TxnStepResult, step: TxnOperation | undefined): ProtocolStepResult {
  switch (result.kind) {
    case "put":
      return { put: putResult(result) };
    case "append":
      return { append: appended(result) };
    case "delete":
      return { delete: deleteResult(result) };
    case "range":
      return { range: rangeResult(result) };
    case "txn":
      return { txn: txnResult(result, step !== undefined && "txn" in step ? step.txn : {}) };
    case "pushed":
      return {
        push: pushResult(result, step !== undefined && "push" in step && "items" in step.push),
      };
    case "itemAcked":
      return { ack: {} };
    case "sequence":
      return { draw: { first: result.first, last: result.last } };
    default:
      return unreachable(result, "a transaction's result");
  }
}
