/** Selects the items that one command changes, and charges the entry for their work. */

import type { Refusal } from "../../kernel/command/result.js";
import { FREE_CHANGES, WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { MAX_CHANGES } from "./due.js";
import { type QueueItem, stateOf } from "./item.js";
import type { ItemIndex } from "./work-queues.js";

// These limits affect the results of commands, so they are part of the log entry format.
/** A command with at most this many items costs no more than a put, so its work is not counted. */
const UNCOUNTED_ITEMS = 4;
/** The number of items that the search for a batch examines. */
export const MAX_EXAMINED = 10_000;

export function spend(state: ReplicatedState, items: number): Refusal | null {
  return items > UNCOUNTED_ITEMS ? state.applying.take(items * WORK.change) : null;
}

/**
 * Selects the items whose ids the command lists. Without ids, selects the first batch of the items
 * in the index `only`, or of all items. `more` is true if items remain after the batch.
 */
export function selectItems(
  { applying, workQueues }: ReplicatedState,
  { name, ids }: { readonly name: string; readonly ids: readonly number[] },
  only: ItemIndex | null,
  isMeant: (item: QueueItem) => boolean = item => only === null || stateOf(item) === only,
): { readonly items: readonly QueueItem[]; readonly more: boolean } {
  const queue = workQueues.get(name);
  const items: QueueItem[] = [];
  if (queue === undefined) return { items, more: false };

  for (const id of new Set(ids)) {
    const item = workQueues.item(queue, id);
    if (item !== undefined && isMeant(item)) items.push(item);
  }
  if (ids.length > 0) return { items, more: false };

  // If the work budget is used up, a command with more than `FREE_CHANGES` items will be rejected.
  // Selecting one item more than that is enough to trigger the rejection.
  const limit = applying.allowsOnlyFreeWork ? FREE_CHANGES + 1 : MAX_CHANGES;
  let more = false;
  let examined = 0;
  workQueues.scanItems(queue, only, 0, item => {
    more = items.length === limit || examined++ === MAX_EXAMINED;
    if (!more && isMeant(item)) items.push(item);
    return !more;
  });
  return { items, more };
}
