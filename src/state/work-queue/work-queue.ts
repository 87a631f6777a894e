/**
 * The index of one work queue. It tracks which items can be claimed and in which order, and which
 * item is next in each group. The snapshot loader rebuilds the index from the items.
 */

import { assert } from "../../base/assert.js";
import { DeadlineHeap } from "../../base/deadline-heap.js";
import { count, type Of, struct } from "../command/field.js";
import { storedText } from "../snapshot/fields.js";
import type { ItemState, QueueItem } from "./item.js";
import { capacityOf, type Rated } from "./rate.js";
import type { QueueSettings } from "./settings.js";

/** The immutable data that a snapshot stores for a queue, apart from its items. */
export interface QueueRecord extends Rated {
  readonly name: string;
  readonly number: number;
  /** Null if the queue is not paused, or was paused before format 4. */
  readonly pause: QueuePause | null;
  /** The cluster time at which the rate limit last allowed claims again, or 0. Informational. */
  readonly rateFreedMs: number;
  /** Whether the last claim took the retry of a group, so that another item is next. */
  readonly tookRetry: boolean;
}

/**
 * Records who paused a queue and why. Unknown values are "". The record is immutable and only
 * informational.
 */
export const pauseRecord = struct({
  /** The cluster time at which the queue was paused. */
  atMs: count,
  by: storedText,
  why: storedText,
});
export type QueuePause = Of<typeof pauseRecord>;

/** A marker for a removed item. No item has this id. */
const GONE = 0;

/** A FIFO queue of item ids. */
export class IdQueue {
  #ids: number[];
  #gone = 0;
  /**
   * The number of stale ids, which are still in the list although their items have been removed.
   */
  #stale = 0;
  /** The number of items in the group. `enterGroup` and `leaveGroup` maintain it. */
  size = 1;

  /** Many groups never have a second item, and `push` would allocate room for 17 ids. */
  constructor(first: number) {
    this.#ids = [first];
  }

  get first(): number | undefined {
    return this.#ids[this.#gone];
  }

  /** The id at this distance from the first id. It may be stale. */
  at(offset: number): number | undefined {
    return this.#ids[this.#gone + offset];
  }

  push(id: number): void {
    this.#ids.push(id);
  }

  /** Replaces the ids of a queue from which nothing has been removed yet. */
  reorder(ids: number[]): void {
    this.#ids = ids;
  }

  /**
   * Records the removal of an item that was not first in the list. Stale ids are purged once they
   * make up half of the list. Without purging, a stale id would be dropped only when it reached the
   * front, so a first item that stays for weeks would keep all later ids in memory.
   */
  noteGone(exists: (id: number) => boolean): void {
    this.#stale++;
    if (this.#stale < 32 || this.#stale * 2 < this.#ids.length - this.#gone) return;
    this.#ids = this.#ids.slice(this.#gone).filter(exists);
    this.#gone = 0;
    this.#stale = 0;
  }

  shift(): number | undefined {
    const id = this.first;
    if (id === undefined) return undefined;
    this.#gone++;
    if (this.#gone >= 32 && this.#gone * 2 >= this.#ids.length) {
      this.#ids = this.#ids.slice(this.#gone);
      this.#gone = 0;
    }
    return id;
  }
}

/**
 * The claimable items, lowest rank first. Each new rank is higher than all earlier ranks, so new
 * items can be appended to sorted arrays. Only items that become claimable again with an old rank
 * need a heap.
 */
export class ReadyItems {
  #ranks: number[] = [];
  /** The id for each rank, or `GONE` if the item was removed. The first id is never `GONE`. */
  #ids: number[] = [];
  #first = 0;
  /** The number of `GONE` markers after the first id. */
  #gone = 0;
  /** Created on demand, because it would be a large part of a small queue's memory. */
  #returned: DeadlineHeap<number> | null = null;

  /** `rank` must be greater than all earlier ranks. */
  add(id: number, rank: number): void {
    this.#ranks.push(rank);
    this.#ids.push(id);
  }

  /**
   * Adds an item of a snapshot, where the ranks are in any order. A higher rank at the end moves to
   * the heap, because a single such rank would otherwise force all later items into the heap.
   */
  restore(id: number, rank: number): void {
    if (this.#lastRank > rank) this.putBack(this.#ids.pop() as number, this.#ranks.pop() as number);
    if (this.#lastRank > rank) this.putBack(id, rank);
    else this.add(id, rank);
  }

  get #lastRank(): number {
    return this.#ranks.at(-1) ?? 0;
  }

  putBack(id: number, rank: number): void {
    this.#returned ??= new DeadlineHeap();
    this.#returned.set(id, rank);
  }

  remove(id: number, rank: number): void {
    if (this.#returned?.delete(id) === true) return;
    const place = this.#placeOf(rank);
    assert(this.#ids[place] === id, "an item that can be claimed is found by its rank");
    this.#ids[place] = GONE;
    this.#gone++;
    this.#skipGone();
    if (this.#gone >= 32 && this.#gone * 2 >= this.#ids.length - this.#first) this.#compact();
  }

  /** The id that `take` returns next. */
  get next(): number | undefined {
    return this.#isReturnedNext ? this.#returned?.nextId() : this.#ids[this.#first];
  }

  /** Whether any item has not been put back. Only a hint, because a snapshot does not record that. */
  get hasNew(): boolean {
    return this.#first < this.#ids.length;
  }

  take(): number | undefined {
    if (this.#isReturnedNext) return this.#returned?.popDue(Number.MAX_SAFE_INTEGER);
    const id = this.#ids[this.#first];
    if (id === undefined) return undefined;
    this.#first++;
    this.#skipGone();
    return id;
  }

  get #isReturnedNext(): boolean {
    if (this.#returned === null) return false;
    return this.#returned.nextDeadline() < (this.#ranks[this.#first] ?? Number.POSITIVE_INFINITY);
  }

  #placeOf(rank: number): number {
    let low = this.#first;
    let high = this.#ranks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ranks[middle] as number) < rank) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #skipGone(): void {
    for (; this.#ids[this.#first] === GONE; this.#first++) this.#gone--;
    if (this.#first < 32 || this.#first * 2 < this.#ids.length) return;
    this.#ranks = this.#ranks.slice(this.#first);
    this.#ids = this.#ids.slice(this.#first);
    this.#first = 0;
  }

  /**
   * Drops `GONE` markers. They accumulate if items other than the first item are purged while the
   * queue is paused.
   */
  #compact(): void {
    const isThere = (_: number, at: number) => at >= this.#first && this.#ids[at] !== GONE;
    this.#ranks = this.#ranks.filter(isThere);
    this.#ids = this.#ids.filter(isThere);
    this.#first = 0;
    this.#gone = 0;
  }
}

export class WorkQueue {
  record: QueueRecord;
  readonly ready = new ReadyItems();
  /**
   * The claimable retries of groups, by `retryRank`. They alternate with `ready`, so neither
   * throttled groups nor a backlog can starve the other side. Null while there are none, to save
   * memory.
   */
  #retries: ReadyItems | null = null;
  /** The ids of each group's unfinished items, in order of `place`. */
  readonly groups = new Map<string, IdQueue>();
  readonly counts: Record<ItemState, number> = {
    ready: 0,
    blocked: 0,
    delayed: 0,
    claimed: 0,
    dead: 0,
  };
  size = 0;
  dedupeKeys = 0;
  /** The size of the queue with its items and dedupe keys, including surcharges. */
  bytes = 0;
  /** The part of `bytes` that the dedupe keys use. */
  dedupeBytes = 0;
  /**
   * The cluster time at which a claim last ended. It is only a hint for the diagnosis:
   * snapshots do not contain it, so no command may depend on it.
   */
  lastWorkedMs = 0;

  constructor(record: QueueRecord) {
    this.record = record;
  }

  get name(): string {
    return this.record.name;
  }
  get number(): number {
    return this.record.number;
  }
  get settings(): QueueSettings {
    return this.record.settings;
  }
  get pause(): QueuePause | null {
    return this.record.pause;
  }

  /** The id of the item that is claimed next. */
  get nextId(): number | undefined {
    return this.#nextLine.next;
  }

  get #nextLine(): ReadyItems {
    if (this.#retries === null) return this.ready;
    return this.record.tookRetry && this.ready.next !== undefined ? this.ready : this.#retries;
  }

  /** Removes `nextId` from the claimable items. */
  takeNext(): void {
    this.#nextLine.take();
    if (this.#retries?.next === undefined) this.#retries = null;
  }

  /** The items of a snapshot may be added in any order. */
  addRetry({ id, retryRank }: QueueItem): void {
    this.#retries ??= new ReadyItems();
    this.#retries.restore(id, retryRank);
  }

  /** Removes an item that is ready from the claimable items. */
  withdraw({ id, rank, retryRank }: QueueItem): void {
    if (retryRank > 0) this.#retries?.remove(id, retryRank);
    else this.ready.remove(id, rank);
    if (this.#retries?.next === undefined) this.#retries = null;
  }

  /** The number of items that are not dead. */
  get backlog(): number {
    return this.size - this.counts.dead;
  }

  /** How many items a worker could claim now. */
  get claimable(): number {
    return Math.min(this.claimableWithoutRate, capacityOf(this.record));
  }

  /** How many items a worker could claim now if the queue had no rate limit. */
  get claimableWithoutRate(): number {
    const { paused, maxClaimed } = this.settings;
    if (paused) return 0;
    const { ready, claimed } = this.counts;
    return maxClaimed === 0 ? ready : Math.max(0, Math.min(ready, maxClaimed - claimed));
  }
}
