/**
 * The claimed and dead items that have lost their dedupe keys to later pushes. The state records
 * that only since format 13, so a node also remembers the earlier cases that it has seen. Only the
 * state's marks keep a requeue from running an older value.
 */
import type { QueueItem } from "../item.js";

export class SupersededItems {
  readonly #ids = new Set<number>();
  /** The results of `countDead`, by queue. */
  readonly #dead = new Map<number, number>();

  has({ id, hasLostKey }: QueueItem): boolean {
    return hasLostKey ?? this.#ids.has(id);
  }

  /** Counts the superseded items that are dead and do not block their groups. */
  countDead(queue: number): number {
    return this.#dead.get(queue) ?? 0;
  }

  add(item: QueueItem): void {
    this.#count(item, -1);
    this.#ids.add(item.id);
    this.#count(item, 1);
  }

  /** `prev` and `item` have the same meaning as in `transition`. */
  put(prev: QueueItem | null, item: QueueItem | null): void {
    this.#count(prev, -1);
    this.#count(item, 1);
    if (prev !== null && item === null && this.#ids.size > 0) this.#ids.delete(prev.id);
  }

  #count(item: QueueItem | null, by: 1 | -1): void {
    // An item that blocks its group still runs before its replacement.
    if (!item?.dead || item.blocks || !this.has(item)) return;
    const count = this.countDead(item.queue) + by;
    if (count === 0) this.#dead.delete(item.queue);
    else this.#dead.set(item.queue, count);
  }
}
