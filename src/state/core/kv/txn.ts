/**
 * Applies `kv.txn`, a superset of etcd's transactions. The comparisons see the state before the
 * transaction, and the chosen branch is written at one revision. If any step is rejected, the whole
 * transaction is rejected.
 */

import { assert } from "../../../base/assert.js";
import type { QueuePlan } from "../../features/queues/plan.js";
import { overBudget } from "../../kernel/apply-context.js";
import { BASE_ENTRY_FORMAT } from "../../kernel/command/number.js";
import {
  type CommandResult,
  type Refusal,
  refuse,
  type TxnResult,
  type TxnStepResult,
} from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { SILENT } from "../../kernel/output.js";
import { type InSteps, inSteps, runToEnd, type Steps } from "../../kernel/steps.js";
import { FREE_CHANGES, FREE_WORK, WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { answerBytes } from "../dedup/answer-bytes.js";
import { confirmedGrant } from "../lease/restored.js";
import { withoutTrailingSlash } from "./append-prefix.js";
import { checkGuard, checkName, invalid } from "./check.js";
import type {
  Compare,
  CompareOperator,
  RangeQuery,
  Txn,
  TxnCommand,
  TxnStep,
} from "./command-types.js";
import type { RangeResult } from "./declarations.js";
import { Plan } from "./plan.js";
import {
  checkPast,
  checkWhole,
  MAX_EXAMINED,
  pageSize,
  readRange,
  unboundedWork,
  withoutUselessSort,
} from "./range.js";
import type { KvRecord } from "./record.js";
import { boundsOf, scan } from "./scan.js";

/**
 * The number of digits of a sequence number in a key. The number is not 20, because keys that end
 * in 20 digits could collide with the keys that `kv.append` creates.
 */
const NUMBER_DIGITS = 16;

/** The maximum number of steps in all branches of one transaction. */
export const MAX_TXN_STEPS = 10_000;

export const applyTxn = (state: ReplicatedState, command: TxnCommand): InSteps =>
  inSteps(txnSteps(state, command));

export function* txnSteps(state: ReplicatedState, command: TxnCommand): Steps<CommandResult> {
  const refused = checkShape(state, command) ?? checkGuard(state, command.heldBy);
  if (refused !== null) return refused;
  const execution = new TxnExecution(state, command.doubtedMs);
  const result = yield* execution.txn(command);
  const failed = execution.refusal ?? execution.check();
  if (failed !== null) return execution.plan.abandon(failed);
  if (answerBytes(result) > 2 * state.limits.maxRangeBytes) {
    return refuse("RESULT_TOO_LARGE", { limitBytes: 2 * state.limits.maxRangeBytes });
  }
  yield* execution.commit();
  return execution.plan.writes ? result : withRevision(result, state.revision);
}

/** Sets the current revision in the result of a transaction that changed no key. */
function withRevision(result: TxnResult, revision: number): TxnResult {
  const results = result.results.map((step): TxnStepResult => {
    if (step.kind === "txn") return withRevision(step, revision);
    return "revision" in step ? { ...step, revision } : step;
  });
  return { ...result, revision, results };
}

/** Whether no branch modifies anything, in which case the transaction needs no log entry. */
function readsOnly({ success, failure }: Txn): boolean {
  const reads = (step: TxnStep): boolean =>
    step.op === "range" || (step.op === "txn" && readsOnly(step.txn));
  return success.every(reads) && failure.every(reads);
}

/** Evaluates a read-only transaction between log entries, by the rules of the next entry. */
export function readTxn(state: ReplicatedState, command: TxnCommand): TxnResult | Refusal {
  assert(readsOnly(command), "a transaction that writes needs a log entry");
  state.applying.begin(Math.max(state.entryFormat, BASE_ENTRY_FORMAT), SILENT);
  const result = runToEnd(txnSteps(state, command));
  state.applying.end();
  assert(result.kind === "txn" || result.kind === "refused", "a transaction has one result");
  return result;
}

/**
 * Checks the limits on a transaction's steps and comparisons. A nested transaction shares these
 * limits with the transactions that enclose it. There is also a limit on the total size of all
 * branches, because even a branch that does not run takes time to decode.
 */
function checkShape(state: ReplicatedState, txn: Txn): Refusal | null {
  if (state.applying.format < SINCE.limitsPerBranch) return checkSum(state, txn);
  const { maxTxnCompares, maxTxnOperations, maxTxnDepth } = state.limits;
  const total = { steps: 0 };
  const refused = checkBranches(txn, total, {
    steps: maxTxnOperations,
    compares: maxTxnCompares,
    depth: maxTxnDepth,
  });
  return refused ?? (total.steps > MAX_TXN_STEPS ? invalid("success") : null);
}

interface Allowed {
  readonly steps: number;
  readonly compares: number;
  readonly depth: number;
}

function checkBranches(txn: Txn, total: { steps: number }, allowed: Allowed): Refusal | null {
  const { compare, success, failure } = txn;
  const steps = allowed.steps - Math.max(success.length, failure.length);
  const compares = allowed.compares - compare.length;
  if (compares < 0) return invalid("compare");
  if (steps < 0 || allowed.depth < 1) return invalid("success");
  total.steps += success.length + failure.length;
  for (const branch of [success, failure])
    for (const step of branch) {
      if (step.op !== "txn") continue;
      const refused = checkBranches(step.txn, total, { steps, compares, depth: allowed.depth - 1 });
      if (refused !== null) return refused;
    }
  return null;
}

/** Before format 3, the limits applied to the sum of all branches. */
function checkSum(state: ReplicatedState, txn: Txn): Refusal | null {
  const { maxTxnCompares, maxTxnOperations, maxTxnDepth } = state.limits;
  const size = { compares: 0, steps: 0, depth: 0 };
  measure(txn, 1, size);
  if (size.compares > maxTxnCompares) return invalid("compare");
  if (size.steps > maxTxnOperations || size.depth > maxTxnDepth) return invalid("success");
  return null;
}

function measure(
  txn: Txn,
  depth: number,
  size: { compares: number; steps: number; depth: number },
): void {
  size.depth = Math.max(size.depth, depth);
  size.compares += txn.compare.length;
  for (const branch of [txn.success, txn.failure]) {
    size.steps += branch.length;
    for (const step of branch) if (step.op === "txn") measure(step.txn, depth + 1, size);
  }
}

class TxnExecution {
  readonly plan: Plan;
  refusal: Refusal | null = null;
  readonly #state: ReplicatedState;
  readonly #doubtedMs: number;
  /**
   * The plan for work queue steps. Most transactions use only keys, so this plan is not created
   * until the first work queue step.
   */
  #queues: QueuePlan | null = null;
  #examined = 0;

  constructor(state: ReplicatedState, doubtedMs = 0) {
    this.#state = state;
    this.#doubtedMs = doubtedMs;
    this.plan = new Plan(state);
  }

  /** Checks the limits that apply to the transaction as a whole. */
  check(): Refusal | null {
    const queues = this.#queues;
    const work = this.plan.work + (queues?.changes ?? 0) * WORK.change;
    return queues?.check() ?? this.plan.check(queues) ?? this.#state.applying.take(work);
  }

  /**
   * Commits the transaction. Work queue steps are committed before keys, because deleting a key can
   * end a lease, and that would end the claims that the steps refer to. Unused private leases of
   * claims are ended last, because a step may attach a key to such a lease and so keep it in use.
   */
  *commit(): Steps {
    this.#queues?.commit();
    if (this.plan.writes) yield* this.plan.commit();
    this.#queues?.finish();
  }

  #planQueues(): QueuePlan {
    this.#queues ??= this.#state.hooks.planQueueSteps(this.#state, this.#doubtedMs);
    return this.#queues;
  }

  /**
   * Plans a transaction and returns its result. If `refusal` is set after the call, the result is
   * meaningless.
   */
  *txn(txn: Txn): Steps<TxnResult> {
    const succeeded = this.#decide(txn);
    const results: TxnStepResult[] = [];
    for (const step of succeeded ? txn.success : txn.failure) {
      if (this.refusal !== null) break;
      let result: TxnStepResult | Refusal;
      if (step.op === "txn") result = yield* this.txn(step.txn);
      else if (step.op === "delete") result = yield* this.#delete(step);
      else result = this.#step(step);
      if (result.kind === "refused") this.refusal = result;
      else results.push(result);
    }
    return { kind: "txn", succeeded, revision: this.#state.revision + 1, results };
  }

  *#delete({
    span,
    prev,
    endsLocks,
  }: Extract<TxnStep, { readonly op: "delete" }>): Steps<TxnStepResult | Refusal> {
    const { applying, kv } = this.#state;
    const tooMany = this.#countExamined(this.plan.plannedWithin(span));
    if (tooMany !== null) return tooMany;
    const skipsLocks =
      applying.format >= SINCE.stepsKeepLocks && endsLocks !== true && !("key" in span);
    // The plan limits only the keys that it changes.
    const maySkip = !("key" in span) && (skipsLocks || applying.namespace !== "");
    if (maySkip && applying.allowsOnlyFreeWork && kv.count(span.from, span.to) > FREE_CHANGES)
      return overBudget();
    const result = yield* this.plan.delete(span, prev === true, skipsLocks);
    if (result.kind === "refused") return result;
    // Every step could scan the same locks again. The plan has already counted the work.
    this.#examined += result.locksSkipped ?? 0;
    return this.#examined > MAX_EXAMINED
      ? refuse("TOO_MANY_KEYS", { limit: MAX_EXAMINED })
      : result;
  }

  #step(step: Exclude<TxnStep, { readonly op: "txn" | "delete" }>): TxnStepResult | Refusal {
    switch (step.op) {
      case "put":
        return this.plan.put(step);
      case "append":
        return this.#append(step);
      case "range":
        return this.#range(step.query);
      default:
        return this.#planQueues().step(step);
    }
  }

  #append(given: Extract<TxnStep, { readonly op: "append" }>): TxnStepResult | Refusal {
    const step = withoutTrailingSlash(this.#state, given);
    if ("code" in step) return step;
    if (step.sequence !== undefined) return this.#appendNumbered(step, step.sequence);
    return this.plan.append(step);
  }

  /** Allocates a number and creates the key with it, atomically. */
  #appendNumbered(
    { prefix, value, lease }: Extract<TxnStep, { readonly op: "append" }>,
    sequence: string,
  ): TxnStepResult | Refusal {
    const refused = checkName(this.#state, prefix);
    if (refused !== null) return refused;
    const drawn = this.#planQueues().sequences.draw({ name: sequence, count: 1 });
    if (drawn.kind === "refused") return drawn;
    const key = `${prefix}/${String(drawn.first).padStart(NUMBER_DIGITS, "0")}`;
    // The error omits the existing record, because a user with permission to append does not
    // necessarily have permission to read.
    const { kv, revision } = this.#state;
    if (kv.has(key)) return refuse("CONDITION_FAILED", { revision });
    const put = this.plan.put({ op: "put", key, value, ...(lease === undefined ? {} : { lease }) });
    if (put.kind === "refused") return put;
    return { kind: "append", key, revision: put.revision, number: drawn.first };
  }

  #range(asked: RangeQuery): RangeResult | Refusal {
    const state = this.#state;
    // Before format 3, a range read ignored `revision`, and it sorted the records even if the query
    // only asked for a count.
    const isOld = state.applying.format < SINCE.rangeRevision;
    const query = isOld ? asked : withoutUselessSort(asked);
    if (state.applying.allowsOnlyFreeWork && pageSize(state, query) * WORK.record > FREE_WORK)
      return overBudget();
    const { revision: past } = asked;
    if (past !== undefined && !isOld) return this.#rangeOfPast(query, past);
    const planned = this.plan.plannedWithin(query.span);
    const tooMany = this.#countExamined(planned + unboundedWork(state.kv, query));
    if (tooMany !== null) return tooMany;
    const result = this.plan.range(query);
    const partial = checkWhole(query, result, state.limits);
    if (partial !== null) state.applying.waste(result.records.length * WORK.record);
    return partial ?? this.#countExamined(result.records.length) ?? result;
  }

  /**
   * Reads a past revision in the same way as `kv.range`. The read does not see the transaction's
   * earlier steps.
   */
  #rangeOfPast(query: RangeQuery, past: number): RangeResult | Refusal {
    const state = this.#state;
    const gone = checkPast(state, past);
    if (gone !== null) return gone;
    const changesSince = state.history.walkFrom(past + 1).left;
    const tooMany = this.#countExamined(changesSince + unboundedWork(state.kv, query));
    if (tooMany !== null) return tooMany;
    const result = readRange(state, query);
    if (result.kind === "refused") {
      state.applying.waste(pageSize(state, query) * WORK.record);
      return result;
    }
    return (
      this.#countExamined(result.records.length) ?? { ...result, revision: state.revision + 1 }
    );
  }

  /** Nothing has been committed yet, so the live state is the state before the transaction. */
  #decide(txn: Txn): boolean {
    return txn.compare.every(compare => this.#holds(compare));
  }

  #holds(compare: Compare): boolean {
    const state = this.#state;
    if (compare.target === "heldBy") {
      return (confirmedGrant(state, compare.grant).held !== null) === (compare.op === "=");
    }
    if ("key" in compare.span) {
      const record = state.kv.get(compare.span.key);
      return record === undefined ? absentHolds(compare) : recordHolds(compare, record);
    }
    let all = true;
    let seen = 0;
    const maximum = state.applying.allowsOnlyFreeWork ? FREE_WORK / WORK.record : MAX_EXAMINED;
    scan(state.kv, null, boundsOf(compare.span), false, record => {
      seen++;
      all = recordHolds(compare, record);
      return all && seen + this.#examined <= maximum;
    });
    // Above `MAX_EXAMINED`, `#countExamined` rejects the command without counting the work.
    // This scan has already been done, so count its work here.
    if (seen + this.#examined > MAX_EXAMINED) state.applying.waste(seen * WORK.record);
    this.refusal = this.#countExamined(seen) ?? this.refusal;
    return seen === 0 ? absentHolds(compare) : all;
  }

  #countExamined(records: number): Refusal | null {
    this.#examined += records;
    if (this.#examined > MAX_EXAMINED) return refuse("TOO_MANY_KEYS", { limit: MAX_EXAMINED });
    return this.#state.applying.take(records * WORK.record);
  }
}

type RecordCompare = Exclude<Compare, { readonly target: "heldBy" }>;

function absentHolds(compare: RecordCompare): boolean {
  const { target, op, to } = compare;
  if (target === "value") return false;
  return orderHolds(op, typeof to === "string" ? compareLeases("", to) : 0 - to);
}

function recordHolds(compare: RecordCompare, record: KvRecord): boolean {
  const { target, op, to } = compare;
  if (typeof to === "number") return orderHolds(op, numberOf(record, target) - to);
  if (target === "lease") return orderHolds(op, compareLeases(record.lease, to));
  const { value } = record;
  return orderHolds(op, value === to ? 0 : value < to ? -1 : 1);
}

function numberOf(record: KvRecord, target: RecordCompare["target"]): number {
  if (target === "version") return record.version;
  return target === "createRevision" ? record.createRevision : record.modRevision;
}

/** Lease ids are hexadecimal without leading zeros, so a longer id is greater. "" equals "0". */
function compareLeases(a: string, b: string): number {
  const left = a === "0" ? "" : a;
  const right = b === "0" ? "" : b;
  if (left.length !== right.length) return left.length - right.length;
  return left < right ? -1 : left > right ? 1 : 0;
}

function orderHolds(op: CompareOperator, order: number): boolean {
  switch (op) {
    case "=":
      return order === 0;
    case "!=":
      return order !== 0;
    case "<":
      return order < 0;
    case ">":
      return order > 0;
  }
}
