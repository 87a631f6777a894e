/**
 * Finds the longest wait in each work queue. The next item to be claimed is not always the item
 * with that wait, because groups take turns and a retried item goes first.
 */
import { KeyMap } from "../../../core/kv/key-map.js";
import { itemKey, joinedMs, type QueueItem, stateOf } from "../item.js";

/** Limits the work of a count. Each further start time counts as one item. */
const MAX_SUMMED_STARTS = 1_000;

export interface WaitCount {
  readonly count: number;
  /** False if `count` is only a lower bound. */
  readonly isExact: boolean;
}

export const sumOf = (counts: readonly WaitCount[]): WaitCount => ({
  count: counts.reduce((sum, { count }) => sum + count, 0),
  isExact: counts.every(({ isExact }) => isExact),
});

export const earlier = (aMs: number | null, bMs: number | null): number | null =>
  aMs === null || bMs === null ? (aMs ?? bMs) : Math.min(aMs, bMs);

/** See `QueueObserver.itemReplaced`. */
export interface Replacement {
  readonly prev: QueueItem;
  readonly next: QueueItem;
  readonly delayMs: number;
  readonly nowMs: number;
}

/** A push that postpones an item by at most this long never restarts the count of its wait. */
const MAX_DEBOUNCE_MS = 300_000;

/** Work that is rescheduled far beyond its wait is not late when it becomes due again. */
export const carriedMs = (waitedMs: number, delayMs: number): number =>
  delayMs > Math.max(waitedMs, MAX_DEBOUNCE_MS) ? 0 : waitedMs;

/** The number of items, by queue and by the start of their wait. */
class WaitStarts {
  readonly #counts = new KeyMap<number>();

  /** The cluster time at which the longest wait began, or null if no item is waiting. */
  earliestMs(queue: number): number | null {
    const key = this.#counts.firstKey(itemKey(queue, 0), itemKey(queue + 1, 0));
    if (key === undefined) return null;
    let ms = 0;
    for (let at = key.length / 2; at < key.length; at++) ms = ms * 256 + key.charCodeAt(at);
    return ms;
  }

  /** Counts the items whose wait began before `ms`, which must not be negative. */
  countBefore(queue: number, ms: number): WaitCount {
    const [from, to] = [itemKey(queue, 0), itemKey(queue, Math.ceil(ms))];
    let count = 0;
    let summed = 0;
    this.#counts.scan(from, to, (_key, items) => {
      count += items;
      return ++summed < MAX_SUMMED_STARTS;
    });
    const further = this.#counts.count(from, to) - summed;
    return { count: count + further, isExact: further === 0 };
  }

  protected count(queue: number, startMs: number, by: 1 | -1): void {
    const key = itemKey(queue, startMs);
    const count = (this.#counts.get(key) ?? 0) + by;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
  }
}

/** Returns null if the item is not waiting. Reaching the front of a group does not end a wait. */
export function waitingSinceMs(item: QueueItem | null): number | null {
  if (item === null) return null;
  const state = stateOf(item);
  if (state !== "ready" && state !== "blocked") return null;
  return item.group !== "" && item.attempt === 0 ? joinedMs(item) : item.sinceMs;
}

/** The waits of ready and blocked items. */
export class Waits extends WaitStarts {
  /** Changes the start of an item's wait. Null means that the item is not waiting. */
  move(queue: number, fromMs: number | null, toMs: number | null): void {
    if (fromMs === toMs) return;
    if (fromMs !== null) this.count(queue, fromMs, -1);
    if (toMs !== null) this.count(queue, toMs, 1);
  }
}

/** A delayed push has no position yet, so this excludes items that have never been claimed. */
export const awaitsRetry = (item: QueueItem): boolean =>
  item.groupPosition > 0 && stateOf(item) === "delayed";

/**
 * The waits of items that have failed or were returned with a delay. Such a wait includes the
 * item's earlier delays, but not its attempts. Snapshots omit the earlier delays, so the result
 * can differ between nodes, and no command may depend on it.
 */
export class RetryWaits extends WaitStarts {
  /** The total of each item's finished delays, by item id. */
  readonly #earlierMs = new Map<number, number>();

  /** Lets the replacement of an item continue that item's wait. */
  carry({ prev, next, delayMs, nowMs }: Replacement): void {
    const currentMs = awaitsRetry(prev) ? nowMs - prev.sinceMs : 0;
    const earlierMs = carriedMs((this.#earlierMs.get(prev.id) ?? 0) + currentMs, delayMs);
    if (earlierMs > 0) this.#earlierMs.set(next.id, earlierMs);
  }

  /** `prev` and `item` have the same meaning as in `transition`. */
  put(queue: number, prev: QueueItem | null, item: QueueItem | null): void {
    const { id } = (item ?? prev) as QueueItem;
    let earlierMs = this.#earlierMs.get(id) ?? 0;
    if (prev !== null && awaitsRetry(prev)) {
      this.count(queue, prev.sinceMs - earlierMs, -1);
      earlierMs += (item ?? prev).sinceMs - prev.sinceMs;
    }
    if (item !== null && awaitsRetry(item)) this.count(queue, item.sinceMs - earlierMs, 1);
    if (earlierMs === 0) return;
    if (item === null || item.dead) this.#earlierMs.delete(id);
    else this.#earlierMs.set(id, earlierMs);
  }
}
