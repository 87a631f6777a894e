/** Decides where an item waits when it becomes claimable again after a claim. */
import { SINCE } from "../formats.js";
import type { ReplicatedState } from "../replicated-state.js";
import type { QueueItem } from "./item.js";
import type { WorkQueue } from "./work-queue.js";

/**
 * Replaces `prev` with `item`, which must be ready, and returns the stored item. With their old
 * ranks, groups that are retried continually would keep all later groups from being served.
 */
export function offerRetry(
  { entryFormat, workQueues }: ReplicatedState,
  queue: WorkQueue,
  prev: QueueItem,
  item: QueueItem,
): QueueItem {
  if (item.group === "" || entryFormat < SINCE.alternatingRetries) {
    workQueues.put(queue, prev, item);
    queue.orderOf(item).ready.putBack(item.id, item.rank);
    return item;
  }
  const retry = { ...item, retryRank: workQueues.next() };
  workQueues.put(queue, prev, retry);
  queue.orderOf(item).addRetry(retry);
  return retry;
}
