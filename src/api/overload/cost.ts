/**
 * Identifies expensive calls by their parameters and the size of their ranges. A read is expensive
 * if it may block the event loop for milliseconds. A write is expensive if it may use a similar
 * amount of CPU, disk or network time on every node.
 */
import {
  isLongListing,
  isLongPage,
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationName,
  type ParamsOf,
  readsOnly,
  type TxnBranches,
  type TxnOperation,
} from "holdfast-protocol";
import type { KeyRange } from "../../replica/coordinator/index.js";
import type { Params } from "../calls/validation.js";

/** Ranges, pushes and transactions up to these sizes are cheap. */
const SMALL = 100;
const FEW_STEPS = 16;
/**
 * Values above this size are expensive, because writing and replicating them delays the small
 * writes that follow.
 */
export const LARGE_VALUE_BYTES = 16 * 1024;

export interface Cost {
  /** Whether the call is read-only in every possible state. */
  readonly isRead: boolean;
  /** The total size of the values in the call's parameters. */
  readonly bytes: number;
  /** Set if the call would be cheap with smaller values, so that `bytes` measures its cost. */
  readonly isOnlyLarge?: true;
}

/** Cost classes by operation. Every call needs this lookup, and a Map is faster than an object. */
const COST_CLASSES = new Map(OPERATION_NAMES.map(name => [name, OPERATION_TABLE[name].cost]));
const READ: Cost = { isRead: true, bytes: 0 };

/** Returns the number of keys in a range. */
export type KeysIn = (range: KeyRange) => number;
const MANY: KeysIn = () => Number.POSITIVE_INFINITY;

/** Returns null if the call is cheap. */
export function costOf(
  name: OperationName,
  params: Params,
  keysIn: KeysIn = MANY,
  isInNamespace = false,
): Cost | null {
  switch (COST_CLASSES.get(name) ?? "cheap") {
    case "cheap":
    case "hash":
      return null;
    case "value": {
      const bytes = (params.value as string | undefined)?.length ?? 0;
      return costOfValues(bytes);
    }
    case "span":
      return isRange(params) ? { isRead: false, bytes: 0 } : null;
    // Handing a lock to a chosen successor requeues all requests that are ahead of the successor.
    case "successor":
      return params.toKey === undefined ? null : { isRead: false, bytes: 0 };
    case "push":
      return costOfPush(params as ParamsOf<"queue.push">);
    // Without ids, these operations change up to a thousand items.
    case "items":
      return (params.ids as readonly number[] | undefined) === undefined
        ? { isRead: false, bytes: 0 }
        : null;
    case "set":
      return { isRead: false, bytes: 0 };
    case "txn":
      return costOfTxn(params as TxnBranches, keysIn);
    case "range":
      return isLongRange(params, keysIn) ? READ : null;
    case "search":
      return READ;
    case "history":
      return params.revision === undefined ? null : READ;
    // Leases have no names, so a namespace's page may take a search through all of them.
    case "listing":
      return isLongListing(params) || (isInNamespace && name === "lease.list") ? READ : null;
  }
}

const costOfValues = (bytes: number): Cost | null =>
  bytes > LARGE_VALUE_BYTES ? { isRead: false, bytes, isOnlyLarge: true } : null;

const isLongPush = (push: ParamsOf<"queue.push">): boolean =>
  "items" in push && push.items.length > SMALL;

function costOfPush(push: ParamsOf<"queue.push">): Cost | null {
  const bytes = pushedBytes(push);
  return isLongPush(push) ? { isRead: false, bytes } : costOfValues(bytes);
}

function pushedBytes(push: ParamsOf<"queue.push">): number {
  let bytes = 0;
  for (const { value, labels } of "items" in push ? push.items : [push]) {
    bytes += value.length;
    for (const name in labels) bytes += name.length + (labels[name]?.length ?? 0);
  }
  return bytes;
}

const isRange = ({ prefix, rangeEnd, toEnd }: KeyRange): boolean =>
  prefix !== undefined || rangeEnd !== undefined || toEnd === true;

/** Whether a range read examines all keys, even if it returns only a few. */
const searches = (params: Params): boolean =>
  (params.sortBy !== undefined && params.sortBy !== "key") ||
  params.minCreateRevision !== undefined ||
  params.maxCreateRevision !== undefined ||
  params.minModRevision !== undefined ||
  params.maxModRevision !== undefined;

/**
 * Whether a range read is expensive. For a read that examines every key, the actual number of keys
 * decides. etcd clients send such a read for a lock's whole queue whenever they join the queue. The
 * queue is usually short, and the read must then count as cheap.
 */
const isLongRange = (params: Params, keysIn: KeysIn): boolean =>
  (isLongPage(params) && (params.key === undefined || isRange(params))) ||
  params.revision !== undefined ||
  (searches(params) && keysIn(params) > SMALL);

function costOfTxn(txn: TxnBranches, keysIn: KeysIn): Cost | null {
  const { compare = [], success = [], failure = [] } = txn;
  const steps = [...success, ...failure];
  let bytes = 0;
  for (const step of steps) bytes += valueBytes(step);
  const isCostly =
    compare.length + steps.length > FEW_STEPS ||
    compare.some(isRange) ||
    steps.some(step => isCostlyStep(step, keysIn));
  return isCostly ? { isRead: readsOnly(txn), bytes } : costOfValues(bytes);
}

function valueBytes(step: TxnOperation): number {
  if ("put" in step) return step.put.value?.length ?? 0;
  if ("push" in step) return pushedBytes(step.push);
  return "append" in step ? step.append.value.length : 0;
}

function isCostlyStep(step: TxnOperation, keysIn: KeysIn): boolean {
  if ("range" in step) return isRange(step.range) && isLongRange({ ...step.range }, keysIn);
  if ("push" in step) return isLongPush(step.push);
  return "delete" in step ? isRange(step.delete) : "txn" in step;
}
