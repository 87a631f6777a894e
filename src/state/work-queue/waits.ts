/**
 * Finds the longest wait in each work queue. The next item to be claimed is not always the item
 * with that wait, because groups take turns and a retried item goes first.
 */
import { KeyMap } from "../kv/key-map.js";
import { itemKey, joinedMs, type QueueItem, stateOf } from "./item.js";

/** Returns null if the item is not waiting. Reaching the front of a group does not end a wait. */
function waitingSinceMs(item: QueueItem | null): number | null {
  if (item === null) return null;
  const state = stateOf(item);
  if (state !== "ready" && state !== "blocked") return null;
  return item.group !== "" && item.attempt === 0 ? joinedMs(item) : item.sinceMs;
}

export class Waits {
  /** The number of ready and blocked items, by queue and by the start of their wait. */
  readonly #counts = new KeyMap<number>();

  /** `prev` and `item` have the same meaning as in `WorkQueues.put`. */
  put(queue: number, prev: QueueItem | null, item: QueueItem | null): void {
    const fromMs = waitingSinceMs(prev);
    const toMs = waitingSinceMs(item);
    if (fromMs === toMs) return;
    if (fromMs !== null) this.#count(itemKey(queue, fromMs), -1);
    if (toMs !== null) this.#count(itemKey(queue, toMs), 1);
  }

  /** The cluster time at which the longest wait began, or null if no item is waiting. */
  earliestMs(queue: number): number | null {
    const key = this.#counts.firstKey(itemKey(queue, 0), itemKey(queue + 1, 0));
    if (key === undefined) return null;
    let ms = 0;
    for (let at = key.length / 2; at < key.length; at++) ms = ms * 256 + key.charCodeAt(at);
    return ms;
  }

  #count(key: string, by: 1 | -1): void {
    const count = (this.#counts.get(key) ?? 0) + by;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
  }
}
