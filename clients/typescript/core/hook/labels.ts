/** Adds a hook's labels to a request, as far as a node is certain to accept them. */
import { LIMITS } from "holdfast-protocol";
import { encodeFrame, packable } from "../protocol/codec.js";
import { isFields } from "../protocol/parse.js";
import type { Fields } from "../request/call.js";

/** Some nodes give the suffix `Base64` a special meaning. */
const NAME = /^(?!.*Base64$)[A-Za-z0-9][\w./-]{0,63}$/;
/** Both limits leave room below a node's limits on a request. */
const MAX_BYTES = 1_048_576;
const MAX_VALUES = 19_000;

export type Label = readonly [name: string, value: string];

/** Returns the valid labels, sorted by name so that every client omits the same labels. */
export function validLabels(labels: Readonly<Record<string, string>>): Label[] {
  const fits = (value: unknown): boolean =>
    typeof value === "string" && new TextEncoder().encode(value).length <= LIMITS.textBytes;
  return Object.entries(labels ?? {})
    .filter(([name, value]) => NAME.test(name) && fits(value))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** The caller's own labels take precedence. If they are not an object, the node rejects them. */
export function withLabels(request: Fields, added: readonly Label[]): Fields {
  const { labels: own = {} } = request;
  if (!isFields(own)) return request;
  const labels = new Map(Object.entries(own).filter(([, value]) => value !== undefined));
  for (const [name, value] of added)
    if (labels.size < LIMITS.labels && !labels.has(name)) labels.set(name, value);
  return { ...request, labels: Object.fromEntries(labels) };
}

const mapList = (list: unknown, change: (one: Fields) => Fields): unknown =>
  Array.isArray(list) ? list.map(one => (isFields(one) ? change(one) : one)) : list;

/** Copies a transaction, and applies `change` to each push at any depth. */
function mapPushes(txn: Fields, change: (push: Fields) => Fields, depth = 0): Fields {
  const mapStep = (step: Fields): Fields => {
    if (isFields(step.push)) return { ...step, push: change(step.push) };
    if (!isFields(step.txn) || depth > LIMITS.txnDepth) return step;
    return { ...step, txn: mapPushes(step.txn, change, depth + 1) };
  };
  return { ...txn, success: mapList(txn.success, mapStep), failure: mapList(txn.failure, mapStep) };
}

/** Returns the first queue to which a request pushes, if there is one. */
export function queueOf(op: string, params: Fields): unknown {
  if (op !== "kv.txn") return op === "queue.push" ? params.name : undefined;
  let name: unknown;
  mapPushes(params, push => {
    name ??= push.name;
    return push;
  });
  return name;
}

/** Returns the number of items in a request that pushes, in all branches of a transaction. */
export function itemCountOf(op: string, params: Fields): number {
  let count = 0;
  const add = (push: Fields): Fields => {
    count += Array.isArray(push.items) ? push.items.length : 1;
    return push;
  };
  if (op === "kv.txn") mapPushes(params, add);
  else add(params);
  return count;
}

/** Adds labels to every pushed item. Returns null if the request must be sent without them. */
export function labelledPushes(op: string, params: Fields, added: readonly Label[]): Fields | null {
  if (added.length === 0) return null;
  const labelItem = (item: Fields): Fields => withLabels(item, added);
  const label = (push: Fields): Fields =>
    push.items === undefined ? labelItem(push) : { ...push, items: mapList(push.items, labelItem) };
  try {
    const labelled = packable(op === "kv.txn" ? mapPushes(params, label) : label(params));
    const fits = valuesIn(labelled) <= MAX_VALUES && encodeFrame([labelled]).length <= MAX_BYTES;
    return fits ? (labelled as Fields) : null;
  } catch {
    // The request itself reports the parameter that cannot be encoded.
    return null;
  }
}

function valuesIn(value: unknown): number {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return 1;
  const perName = Array.isArray(value) ? 0 : 1;
  return Object.values(value).reduce<number>((sum, one) => sum + perName + valuesIn(one), 1);
}
