/**
 * `kv.txn`: comparisons on the state as it was before, then one branch, all at one revision. A
 * refused step refuses the whole. A superset of etcd's transactions.
 */
import { assert } from "../../base/assert.js";
import { overBudget } from "../apply-context.js";
import { ENTRY_FORMAT } from "../command/number.js";
import {
  type CommandResult,
  type Refusal,
  refuse,
  type TxnResult,
  type TxnStepResult,
} from "../command/result.js";
import { answerBytes } from "../dedup/answer-bytes.js";
import { grantStatus } from "../lock/grant-status.js";
import { SILENT } from "../output.js";
import type { ReplicatedState } from "../replicated-state.js";
import { FREE_WORK, WORK } from "../work.js";
import { QueuePlan } from "../work-queue/plan.js";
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

/** Of keys that end in the number of a sequence. With 20, `kv.append` would make such keys. */
const NUMBER_DIGITS = 16;

/** Of one transaction, in all its branches. */
export const MAX_TXN_STEPS = 10_000;

export function applyTxn(state: ReplicatedState, command: TxnCommand): CommandResult {
  const refused = checkShape(state, command) ?? checkGuard(state, command.heldBy);
  if (refused !== null) return refused;
  const run = new Run(state);
  const result = run.txn(command);
  const failed = run.refusal ?? run.check();
  if (failed !== null) return run.plan.abandon(failed);
  if (answerBytes(result) > 2 * state.limits.maxRangeBytes) {
    return refuse("RESULT_TOO_LARGE", { limitBytes: 2 * state.limits.maxRangeBytes });
  }
  run.commit();
  return run.plan.writes ? result : withRevision(result, state.revision);
}

/** Sets the revision of a transaction that changed no key: the present one. */
function withRevision(result: TxnResult, revision: number): TxnResult {
  const results = result.results.map((step): TxnStepResult => {
    if (step.kind === "txn") return withRevision(step, revision);
    return "revision" in step ? { ...step, revision } : step;
  });
  return { ...result, revision, results };
}

/** Whether no branch changes anything: then it needs no log entry. */
function readsOnly({ success, failure }: Txn): boolean {
  const reads = (step: TxnStep): boolean =>
    step.op === "range" || (step.op === "txn" && readsOnly(step.txn));
  return success.every(reads) && failure.every(reads);
}

/** The result of a read-only transaction, between log entries and by the newest rules. */
export function readTxn(state: ReplicatedState, command: TxnCommand): TxnResult | Refusal {
  assert(readsOnly(command), "a transaction that writes needs a log entry");
  state.applying.begin(ENTRY_FORMAT, SILENT);
  const result = applyTxn(state, command);
  state.applying.end();
  assert(result.kind === "txn" || result.kind === "refused", "a transaction has one result");
  return result;
}

/**
 * Each branch may have `maxTxnOperations` steps, less those of the branches around it; the same
 * holds for comparisons. All branches together have a limit of their own, since all are decoded,
 * taken or not.
 */
function checkShape(state: ReplicatedState, txn: Txn): Refusal | null {
  if (state.applying.format < 3) return checkSum(state, txn);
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

/** The rule for entries before format 3: the limit is for all branches together. */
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

class Run {
  readonly plan: Plan;
  refusal: Refusal | null = null;
  readonly #state: ReplicatedState;
  /** Made by the first step that needs it: most transactions have keys only. */
  #queues: QueuePlan | null = null;
  #lookedAt = 0;

  constructor(state: ReplicatedState) {
    this.#state = state;
    this.plan = new Plan(state);
  }

  /** Why the whole cannot be done, though each step could. */
  check(): Refusal | null {
    const queues = this.#queues;
    const work = this.plan.work + (queues?.changes ?? 0) * WORK.change;
    return (
      queues?.check() ?? this.plan.check(queues?.growth ?? 0) ?? this.#state.applying.take(work)
    );
  }

  /**
   * Items first, since a lease that ends with a deleted key would take their claims away. Leases
   * made for claims end last, since a step may have put a key on one.
   */
  commit(): void {
    this.#queues?.commit();
    if (this.plan.writes) this.plan.commit();
    this.#queues?.finish();
  }

  #planQueues(): QueuePlan {
    this.#queues ??= new QueuePlan(this.#state);
    return this.#queues;
  }

  /** When `refusal` is set, the return value has no meaning. */
  txn(txn: Txn): TxnResult {
    const succeeded = this.#decide(txn);
    const results: TxnStepResult[] = [];
    for (const step of succeeded ? txn.success : txn.failure) {
      if (this.refusal !== null) break;
      const result = this.#step(step);
      if (result.kind === "refused") this.refusal = result;
      else results.push(result);
    }
    return { kind: "txn", succeeded, revision: this.#state.revision + 1, results };
  }

  #step(step: TxnStep): TxnStepResult | Refusal {
    switch (step.op) {
      case "put":
        return this.plan.put(step);
      case "append":
        if (step.sequence !== undefined) return this.#appendNumbered(step, step.sequence);
        return this.plan.append(step);
      case "delete":
        return (
          this.#look(this.plan.plannedWithin(step.span)) ??
          this.plan.delete(step.span, step.prev === true)
        );
      case "range":
        return this.#range(step.query);
      case "txn":
        return this.txn(step.txn);
      default:
        return this.#planQueues().step(step);
    }
  }

  /** The number is drawn and the key is made, or neither. */
  #appendNumbered(
    { prefix, value, lease }: Extract<TxnStep, { readonly op: "append" }>,
    sequence: string,
  ): TxnStepResult | Refusal {
    const refused = checkName(this.#state, prefix);
    if (refused !== null) return refused;
    const drawn = this.#planQueues().next({ name: sequence, count: 1 });
    if (drawn.kind === "refused") return drawn;
    const key = `${prefix}/${String(drawn.first).padStart(NUMBER_DIGITS, "0")}`;
    // Without the record: who may append may not always read.
    const { kv, revision } = this.#state;
    if (kv.has(key)) return refuse("CONDITION_FAILED", { revision });
    const put = this.plan.put({ op: "put", key, value, ...(lease === undefined ? {} : { lease }) });
    if (put.kind === "refused") return put;
    return { kind: "append", key, revision: put.revision, number: drawn.first };
  }

  #range(asked: RangeQuery): RangeResult | Refusal {
    const state = this.#state;
    // Older formats read the present instead of the past, and sort before counting.
    const isOld = state.applying.format < 3;
    const query = isOld ? asked : withoutUselessSort(asked);
    if (state.applying.allowsOnlyFreeWork && pageSize(state, query) * WORK.record > FREE_WORK)
      return overBudget();
    const { revision: past } = asked;
    if (past !== undefined && !isOld) return this.#rangeOfPast(query, past);
    const planned = this.plan.plannedWithin(query.span);
    const tooMany = this.#look(planned + unboundedWork(state.kv, query));
    if (tooMany !== null) return tooMany;
    const result = this.plan.range(query);
    const partial = checkWhole(query, result, state.limits);
    if (partial !== null) state.applying.waste(result.records.length * WORK.record);
    return partial ?? this.#look(result.records.length) ?? result;
  }

  /** Like `kv.range`: reads the state before this transaction, without its earlier steps. */
  #rangeOfPast(query: RangeQuery, past: number): RangeResult | Refusal {
    const state = this.#state;
    const gone = checkPast(state, past);
    if (gone !== null) return gone;
    const changesSince = state.history.walkFrom(past + 1).left;
    const tooMany = this.#look(changesSince + unboundedWork(state.kv, query));
    if (tooMany !== null) return tooMany;
    const result = readRange(state, query);
    if (result.kind === "refused") {
      state.applying.waste(pageSize(state, query) * WORK.record);
      return result;
    }
    return this.#look(result.records.length) ?? { ...result, revision: state.revision + 1 };
  }

  /** The live state is still the one before the transaction: nothing is committed yet. */
  #decide(txn: Txn): boolean {
    return txn.compare.every(compare => this.#holds(compare));
  }

  #holds(compare: Compare): boolean {
    const state = this.#state;
    if (compare.target === "heldBy") {
      return (grantStatus(state, compare.grant).held !== null) === (compare.op === "=");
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
      return all && seen + this.#lookedAt <= maximum;
    });
    // `#look` does not count work that exceeds the limit, but this scan has already been done.
    if (seen + this.#lookedAt > MAX_EXAMINED) state.applying.waste(seen * WORK.record);
    this.refusal = this.#look(seen) ?? this.refusal;
    return seen === 0 ? absentHolds(compare) : all;
  }

  #look(records: number): Refusal | null {
    this.#lookedAt += records;
    if (this.#lookedAt > MAX_EXAMINED) return refuse("TOO_MANY_KEYS", { limit: MAX_EXAMINED });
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

/** Hex without leading zeros, so the longer one is the greater number. "" (or "0") is none. */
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
