/** Reads ranges of keys from the current state, a past revision or a transaction's view. */

import { type Refusal, refuse } from "../../kernel/command/result.js";
import type { StateLimits } from "../../kernel/limits.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import type { RangeQuery } from "./command-types.js";
import type { RangeResult, RecordView } from "./declarations.js";
import { firstInOrder } from "./first-in-order.js";
import type { KeyMap } from "./key-map.js";
import { layerOf, type Past, pastOf } from "./past.js";
import { FEW_CHANGED, firstOfQueue } from "./queue-range.js";
import { type KvRecord, viewOf } from "./record.js";
import { type Bounds, boundsOf, type Layer, scan, within } from "./scan.js";

/** A query that is not part of a command. */
export interface MarkedQuery extends RangeQuery {
  /** Returns further fields for a record's view, or null. */
  readonly marks?: (record: KvRecord) => object | null;
}

/**
 * The maximum number of records that one command or read may examine. For a transaction, the limit
 * applies to the sum over all range reads and range comparisons. Records that earlier steps of the
 * transaction changed count too.
 */
export const MAX_EXAMINED = 100_000;
const RECORD_BYTES = 48;

export function readRange(state: ReadonlyState, asked: MarkedQuery): RangeResult | Refusal {
  const query = withoutUselessSort(asked);
  const gone = checkPast(state, query.revision);
  if (gone !== null) return gone;
  const { revision } = query;
  const past =
    revision === undefined || revision === state.revision
      ? null
      : pastOf(state, revision, boundsOf(query.span), MAX_EXAMINED);
  const changed = past === null ? 0 : past.changed;
  if (changed + unboundedWork(state.kv, query) > MAX_EXAMINED) {
    return refuse("RESULT_TOO_LARGE", { limit: MAX_EXAMINED });
  }
  const result =
    past !== null && past.replaced.length + past.created.length > FEW_CHANGED
      ? rangeOfPast(state, past, query)
      : rangeOver(state, past === null ? null : layerOf(past), query, state.revision);
  return checkWhole(query, result, state.limits) ?? result;
}

/** Gives the same result as `rangeOver` with a layer, but sorts only the records of the page. */
function rangeOfPast(state: ReadonlyState, past: Past, query: RangeQuery): RangeResult {
  const { kv, limits, revision } = state;
  const { sortBy = "key", descending = false, countOnly = false } = query;
  const limit = Math.min(query.limit ?? limits.maxRangeItems, limits.maxRangeItems);
  const bounds = boundsOf(query.span);
  const page = sortBy === "key" ? pageBounds(bounds, query) : bounds;
  const isFiltered = filters(query);
  const found: KvRecord[] = [];
  let matching = 0;
  const consider = (record: KvRecord): void => {
    if (!matches(query, record)) return;
    matching++;
    if (!countOnly && within(page, record.key)) found.push(record);
  };
  const examinesAll = isFiltered || sortBy !== "key";
  scan(kv, null, examinesAll ? bounds : page, descending, record => {
    if (record.modRevision <= past.revision) consider(record);
    return examinesAll || (!countOnly && found.length <= limit);
  });
  for (const record of past.replaced) consider(record);
  const keys = found.map(({ key }) => key);
  const ranks = sortBy === "key" ? keys : found.map(record => record[sortBy]);
  const picked = new Picked(query, limit, limits.maxRangeBytes);
  for (const at of firstInOrder(ranks, limit + 1, descending, keys))
    if (!picked.add(found[at] as KvRecord)) break;
  const countsAll = !isFiltered || query.countAll === true;
  const count = countsAll ? kv.count(bounds.from, bounds.to) + past.growth : matching;
  return { kind: "range", records: picked.records, count, more: picked.more, revision };
}

/** Rejects a truncated response if the query does not allow truncation. */
export function checkWhole(
  { whole, limit = Number.POSITIVE_INFINITY }: RangeQuery,
  { records, more }: RangeResult,
  { maxRangeBytes, maxRangeItems }: StateLimits,
): Refusal | null {
  if (whole !== true || !more || records.length >= limit) return null;
  const isFull = records.length >= maxRangeItems;
  return refuse(
    "RESULT_TOO_LARGE",
    isFull ? { limit: maxRangeItems } : { limitBytes: maxRangeBytes },
  );
}

/**
 * Removes the sort order from a query that only counts keys, because sorting would examine every
 * record.
 */
export function withoutUselessSort(query: RangeQuery): RangeQuery {
  if (query.countOnly !== true || query.sortBy === undefined) return query;
  const { sortBy: _order, ...unsorted } = query;
  return unsorted;
}

/** Checks that `revision` is readable. Undefined means the current revision. */
export function checkPast(state: ReadonlyState, revision: number | undefined): Refusal | null {
  if (revision === undefined || revision === state.revision) return null;
  if (revision > state.revision) return refuse("REVISION_IN_FUTURE", { revision: state.revision });
  const { oldestRevision } = state.history;
  if (revision < oldestRevision - 1 || revision < state.compactRevision) {
    return refuse("HISTORY_GONE", { oldestRevision, revision: state.revision });
  }
  return null;
}

/**
 * Reads a range from the live keys and an optional layer. The caller must have checked that
 * `unboundedWork` and the size of the layer are within `MAX_EXAMINED`.
 */
export function rangeOver(
  state: ReadonlyState,
  layer: Layer | null,
  query: RangeQuery,
  revision: number,
): RangeResult {
  const { kv, limits } = state;
  const first = firstOfQueue(state, layer, query);
  if (first !== null) {
    const picked = new Picked(query, 1, limits.maxRangeBytes);
    for (const record of first) picked.add(record);
    const count = countIn(kv, layer, boundsOf(query.span));
    return { kind: "range", records: picked.records, count, more: picked.more, revision };
  }
  const { records, more, count } = matchingIn(kv, layer, query, limits);
  const countAll = query.countAll === true && filters(query);
  const shown = countAll ? countIn(kv, layer, boundsOf(query.span)) : count;
  return { kind: "range", records, count: shown, more, revision };
}

const countIn = (live: KeyMap<KvRecord>, layer: Layer | null, bounds: Bounds): number =>
  live.count(bounds.from, bounds.to) + layerGrowth(live, layer, bounds);

type Found = Pick<RangeResult, "records" | "count" | "more">;

function matchingIn(
  live: KeyMap<KvRecord>,
  layer: Layer | null,
  query: RangeQuery,
  limits: StateLimits,
): Found {
  const limit = Math.min(query.limit ?? limits.maxRangeItems, limits.maxRangeItems);
  const picked = new Picked(query, limit, limits.maxRangeBytes);
  if (query.sortBy !== undefined && query.sortBy !== "key")
    return sortedRange(live, layer, query, picked);
  if (filters(query)) return walkAll(live, layer, query, picked);
  const bounds = boundsOf(query.span);
  if (query.countOnly !== true) {
    const page = pageBounds(bounds, query);
    scan(live, layer, page, query.descending === true, record => picked.add(record));
  }
  return { records: picked.records, count: countIn(live, layer, bounds), more: picked.more };
}

/** How many more keys the range has with the layer than without it. */
function layerGrowth(live: KeyMap<KvRecord>, layer: Layer | null, bounds: Bounds): number {
  let growth = 0;
  layer?.scan(bounds.from, bounds.to, (key, record) => {
    growth += (record === null ? 0 : 1) - (live.has(key) ? 1 : 0);
    return true;
  });
  return growth;
}

/**
 * Returns the number of records that a sorted or filtered query must examine. Returns 0 if the
 * query is neither sorted nor filtered.
 */
export function unboundedWork(live: KeyMap<KvRecord>, query: RangeQuery): number {
  const sorted = query.sortBy !== undefined && query.sortBy !== "key";
  if (!sorted && !filters(query)) return 0;
  const { from, to } = boundsOf(query.span);
  return live.count(from, to);
}

/** Returns the maximum number of records that a query may return. */
export function pageSize({ kv, limits }: ReadonlyState, query: RangeQuery): number {
  const { countOnly, limit = limits.maxRangeItems, span } = query;
  if (countOnly === true) return 0;
  if ("key" in span) return 1;
  const { from, to } = pageBounds(span, query);
  return Math.min(limit, limits.maxRangeItems, kv.count(from, to));
}

/** Handles filtered queries, whose count requires examining every record. */
function walkAll(
  live: KeyMap<KvRecord>,
  layer: Layer | null,
  query: RangeQuery,
  picked: Picked,
): Found {
  const bounds = boundsOf(query.span);
  const descending = query.descending === true;
  const page = pageBounds(bounds, query);
  let count = 0;
  scan(live, layer, bounds, descending, record => {
    if (!matches(query, record)) return true;
    count++;
    if (query.countOnly !== true && within(page, record.key)) picked.add(record);
    return true;
  });
  return { records: picked.records, count, more: picked.more };
}

/** Returns the part of the range that follows the key `after` in the requested order. */
function pageBounds(bounds: Bounds, query: RangeQuery): Bounds {
  const { after } = query;
  if (after === undefined) return bounds;
  if (query.descending === true) {
    return bounds.to === null || after < bounds.to ? { from: bounds.from, to: after } : bounds;
  }
  return after >= bounds.from ? { from: `${after}\0`, to: bounds.to } : bounds;
}

function filters(query: RangeQuery): boolean {
  const { minCreateRevision, maxCreateRevision, minModRevision, maxModRevision } = query;
  return (
    minCreateRevision !== undefined ||
    maxCreateRevision !== undefined ||
    minModRevision !== undefined ||
    maxModRevision !== undefined
  );
}

/**
 * Collects the records of one page, in the order in which they are added, until the page is full.
 */
class Picked {
  readonly records: RecordView[] = [];
  more = false;
  readonly #keysOnly: boolean;
  readonly #marks: MarkedQuery["marks"];
  readonly limit: number;
  #bytesLeft: number;

  constructor(query: MarkedQuery, limit: number, maxBytes: number) {
    this.#keysOnly = query.keysOnly === true;
    this.#marks = query.marks;
    this.limit = limit;
    this.#bytesLeft = maxBytes;
  }

  /** Returns false once the page is full. */
  add(record: KvRecord): boolean {
    if (this.more || this.records.length >= this.limit) {
      this.more = true;
      return false;
    }
    const value = this.#keysOnly ? 0 : record.value.length;
    const bytes = RECORD_BYTES + record.key.length + value;
    if (bytes > this.#bytesLeft && this.records.length > 0) {
      this.more = true;
      return false;
    }
    this.#bytesLeft -= bytes;
    const view = viewOf(record, this.#keysOnly);
    const marks = this.#marks?.(record) ?? null;
    this.records.push(marks === null ? view : { ...view, ...marks });
    return true;
  }
}

function sortedRange(
  live: KeyMap<KvRecord>,
  layer: Layer | null,
  query: RangeQuery,
  picked: Picked,
): Found {
  const field = query.sortBy ?? "key";
  const found: KvRecord[] = [];
  const ranks: (string | number)[] = [];
  scan(live, layer, boundsOf(query.span), false, record => {
    if (!matches(query, record)) return true;
    found.push(record);
    ranks.push(record[field]);
    return true;
  });
  // Select one extra record, to find out whether more records follow the page.
  for (const at of firstInOrder(ranks, picked.limit + 1, query.descending === true))
    if (!picked.add(found[at] as KvRecord)) break;
  return { records: picked.records, count: found.length, more: picked.more };
}

function matches(query: RangeQuery, record: KvRecord): boolean {
  const { minCreateRevision, maxCreateRevision, minModRevision, maxModRevision } = query;
  return (
    (minCreateRevision === undefined || record.createRevision >= minCreateRevision) &&
    (maxCreateRevision === undefined || record.createRevision <= maxCreateRevision) &&
    (minModRevision === undefined || record.modRevision >= minModRevision) &&
    (maxModRevision === undefined || record.modRevision <= maxModRevision)
  );
}
