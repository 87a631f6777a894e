/** Lists the items of a work queue. Entries may be applied between two steps of a search. */
import { ByteBudget } from "../byte-budget.js";
import type { ReadonlyState } from "../replicated-state.js";
import { runToEnd } from "../steps.js";
import { holderOf } from "./dedupe-keys.js";
import { itemBytes, labelOf, type QueueItem } from "./item.js";

const ITEMS_PER_STEP = 4_000;

export interface QueueItemList {
  readonly items: readonly QueueItem[];
  readonly more: boolean;
}

export interface ItemQuery {
  readonly name: string;
  readonly group?: string | undefined;
  /** Matches the label, so that items from before tenants were turned on are found too. */
  readonly tenant?: { readonly label: string; readonly name: string } | undefined;
  readonly only: "dead" | "delayed" | undefined;
  readonly afterId: number;
  readonly limit: number;
}

const matches = (item: QueueItem, { group, tenant }: ItemQuery): boolean =>
  (group === undefined || item.group === group) &&
  (tenant === undefined || labelOf(item.labels, tenant.label) === tenant.name);

/**
 * Lists items in order of id. For a group or a tenant, the whole queue is searched, because an
 * index of all items by group would make every push more expensive.
 */
export function* searchItems(
  { workQueues, limits }: ReadonlyState,
  query: ItemQuery,
): Generator<void, QueueItemList, undefined> {
  const queue = workQueues.get(query.name);
  const items: QueueItem[] = [];
  if (queue === undefined) return { items, more: false };

  const budget = new ByteBudget(limits.maxRangeBytes);
  // Later pushes are left out, so that the search finishes on a busy queue.
  const lastId = workQueues.counter;
  let { afterId } = query;
  let more = false;
  for (;;) {
    let examined = 0;
    workQueues.scanItems(queue, query.only ?? null, afterId + 1, item => {
      if (item.id > lastId) return false;
      if (matches(item, query)) {
        more = items.length >= query.limit || !budget.take(itemBytes(item));
        if (more) return false;
        items.push(item);
      }
      afterId = item.id;
      return ++examined < ITEMS_PER_STEP;
    });
    if (examined < ITEMS_PER_STEP) return { items, more };
    yield;
  }
}

/** A listing without a filter examines only the items that it returns, so it needs no steps. */
export const listQueueItems = (
  state: ReadonlyState,
  name: string,
  afterId: number,
  limit: number,
  only?: ItemQuery["only"],
): QueueItemList => runToEnd(searchItems(state, { name, only, afterId, limit }));

/** Returns the item that holds the dedupe key. */
export const findItem = (state: ReadonlyState, name: string, key: string): QueueItem | undefined =>
  holderOf(state, state.workQueues.get(name), key)?.item;
