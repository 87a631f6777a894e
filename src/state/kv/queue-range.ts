/**
 * The oldest or newest key below a lock's name. etcd's clients ask for it when they enter a queue
 * and while they wait in it, so it is read from the queue: a scan of the range would take longer
 * the longer the queue is.
 */
import { prefixEnd } from "../../base/byte-string.js";
import type { ReadonlyState } from "../replicated-state.js";
import type { RangeQuery } from "./command-types.js";
import type { KvRecord } from "./record.js";
import { boundsOf, type Layer } from "./scan.js";

/** If more keys than this differ from the live ones, a scan is simpler. */
const FEW_CHANGED = 8;

/**
 * The first two records in the order of the query, or fewer if there are no more; null: only a scan
 * can tell.
 */
export function firstOfQueue(
  state: ReadonlyState,
  layer: Layer | null,
  query: RangeQuery,
): KvRecord[] | null {
  if (!isForQueue(query)) return null;
  const { from, to } = boundsOf(query.span);
  if (!from.endsWith("/") || to !== prefixEnd(from)) return null;
  const queue = state.lockQueues.get(from.slice(0, -1));
  // Otherwise other keys are among them.
  if (queue === undefined || queue.size !== state.kv.count(from, to)) return null;
  if (layer !== null && layer.count(from, to) > FEW_CHANGED) return null;
  const { maxCreateRevision: maximum = Number.POSITIVE_INFINITY, descending = false } = query;
  const found: KvRecord[] = [];
  const end = queue.createdUpTo(maximum);
  for (let at = 0; at < end && found.length < 2; at++) {
    const key = queue.keyAt(descending ? end - 1 - at : at) ?? "";
    const record = layer?.has(key) === true ? undefined : state.kv.get(key);
    if (record !== undefined) found.push(record);
  }
  layer?.scan(from, to, (_key, record) => {
    if (record !== null && record.createRevision <= maximum) found.push(record);
    return true;
  });
  const sign = descending ? -1 : 1;
  found.sort((a, b) => sign * (a.createRevision - b.createRevision));
  const [first, second] = found;
  // Of those created together the scan takes the first by key, which may be another one.
  return first?.createRevision === second?.createRevision && second !== undefined
    ? null
    : found.slice(0, 2);
}

function isForQueue(query: RangeQuery): boolean {
  const { sortBy, limit, maxCreateRevision, countAll } = query;
  return (
    sortBy === "createRevision" &&
    limit === 1 &&
    (maxCreateRevision === undefined || countAll === true) &&
    query.minCreateRevision === undefined &&
    query.minModRevision === undefined &&
    query.maxModRevision === undefined
  );
}
