/**
 * The checks that etcd performs before it runs a transaction. A transaction is rejected if it has
 * too many operations or writes a key twice, even in a branch that is not taken.
 */
import type { RpcError } from "../grpc/status.js";
import { ERRORS } from "./errors.js";
import type { Message } from "./messages.js";
import { putProblem } from "./put.js";
import { rangeProblem } from "./range.js";
import { byteString } from "./values.js";

type Txn = Message<"TxnRequest">;
type Operation = Message<"RequestOp">;

const MAX_OPERATIONS = 128;

/** Returns the error for an invalid transaction, and otherwise null. */
export function txnProblem(txn: Txn): RpcError | null {
  const problem = partsProblem(txn, MAX_OPERATIONS);
  if (problem !== null) return problem;
  return isSound(txn.success) && isSound(txn.failure) ? null : ERRORS.duplicateKey();
}

/**
 * Whether the branch writes each key at most once. Most transactions write only one key, so they
 * skip the full check.
 */
function isSound(branch: readonly Operation[]): boolean {
  let writes = 0;
  for (const { request_range, request_txn } of branch) {
    if (request_range === null) writes += request_txn === null ? 1 : 2;
  }
  return writes < 2 || writesOf(branch) !== null;
}

/** Nested transactions share the limit with the transactions that enclose them. */
function partsProblem({ compare, success, failure }: Txn, max: number): RpcError | null {
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > max) return ERRORS.tooManyOperations();
  if (compare.some(({ key }) => key.length === 0)) return ERRORS.emptyKey();
  for (const operation of [...success, ...failure]) {
    const problem = operationProblem(operation, max - longest);
    if (problem !== null) return problem;
  }
  return null;
}

function operationProblem(operation: Operation, max: number): RpcError | null {
  const { request_range, request_put, request_delete_range, request_txn } = operation;
  if (request_range !== null) return rangeProblem(request_range);
  if (request_put !== null) return putProblem(request_put);
  if (request_delete_range !== null)
    return request_delete_range.key.length === 0 ? ERRORS.emptyKey() : null;
  return request_txn === null ? ERRORS.keyNotFound() : partsProblem(request_txn, max);
}

/** The keys that a branch may write. */
interface Writes {
  readonly puts: ReadonlySet<string>;
  readonly deletes: readonly Range[];
}

interface Range {
  readonly from: string;
  /** The exclusive end of the range, or null if it is unbounded. */
  readonly to: string | null;
}

/** A set of key ranges that stays fast with thousands of ranges and lookups. */
class Ranges {
  readonly all: Range[] = [];
  /** The ranges, sorted and merged so that they do not overlap. */
  #ordered: readonly Range[] = [];
  #orderedOf = 0;

  add(ranges: readonly Range[]): void {
    for (const range of ranges) this.all.push(range);
  }

  has(key: string): boolean {
    if (this.all.length === 0) return false;
    if (this.#orderedOf < this.all.length) {
      this.#ordered = united([...this.#ordered, ...this.all.slice(this.#orderedOf)]);
      this.#orderedOf = this.all.length;
    }
    let [low, high] = [0, this.#ordered.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ordered[middle] as Range).from <= key) low = middle + 1;
      else high = middle;
    }
    const last = this.#ordered[low - 1];
    return last !== undefined && (last.to === null || key < last.to);
  }
}

function united(ranges: readonly Range[]): readonly Range[] {
  const ordered = ranges
    .filter(({ from, to }) => to === null || from < to)
    .sort((a, b) => (a.from < b.from ? -1 : a.from > b.from ? 1 : 0));
  const apart: Range[] = [];
  for (const range of ordered) {
    const last = apart.at(-1);
    if (last === undefined || (last.to !== null && last.to < range.from)) apart.push(range);
    else if (last.to !== null && (range.to === null || range.to > last.to))
      apart[apart.length - 1] = { from: last.from, to: range.to };
  }
  return apart;
}

/**
 * Returns the keys that the branch may write. Returns null if some combination of nested branches
 * would put a key twice, or would both put and delete a key.
 */
function writesOf(branch: readonly Operation[]): Writes | null {
  const puts = new Set<string>();
  const deletes = new Ranges();
  deletes.add(
    branch.flatMap(({ request_delete_range: one }) => (one === null ? [] : [rangeOf(one)])),
  );
  const add = (key: string): boolean => {
    if (puts.has(key) || deletes.has(key)) return false;
    puts.add(key);
    return true;
  };
  for (const { request_txn: nested } of branch) {
    if (nested === null) continue;
    const [success, failure] = [writesOf(nested.success), writesOf(nested.failure)];
    if (success === null || failure === null) return null;
    // Only one of the two branches runs, so both branches may write the same key.
    if (![...new Set([...success.puts, ...failure.puts])].every(add)) return null;
    deletes.add(success.deletes);
    deletes.add(failure.deletes);
  }
  for (const { request_put: put } of branch)
    if (put !== null && !add(byteString(put.key))) return null;
  return { puts, deletes: deletes.all };
}

function rangeOf({ key, range_end }: Message<"DeleteRangeRequest">): Range {
  const from = byteString(key);
  const end = byteString(range_end);
  return { from, to: end === "" ? `${from}\0` : end === "\0" ? null : end };
}
