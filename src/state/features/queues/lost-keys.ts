/**
 * Dead items whose dedupe keys have passed to later pushes. Such a push has taken over the item's
 * work, so the item is marked with `hasLostKey` and is never requeued. Otherwise, the item could
 * run beside a later item of the key, or after a newer value.
 *
 * An item that blocks the later item's group must still run first, or the group would lose its
 * order. The key then covers both items: it names the later item, and links to the *earlier* item
 * for as long as that item is in the group. If the later item is deleted, the key returns.
 *
 * Earlier formats stored no mark, and an item does not record its mode. Finalizing marks the items
 * whose keys still show the loss. Any other item from those formats may have lost its key too, so
 * it *reclaims* a free key when it is requeued.
 */

import { charged } from "../../core/budget/size.js";
import { dedupeKeySurcharge } from "../../core/budget/surcharges.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";
import { isInGroup, type QueueItem, withLostKey } from "./item.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest, type TakenKey } from "./work-queues.js";

/** Marking so many items takes about 0.1 s. This limit is part of the log entry format. */
const MAX_MARKED = 10_000;

/** Returns the item that runs before the key's item, if there still is such an item. */
export function earlierItemOf(
  { workQueues }: ReadonlyState,
  queue: WorkQueue | undefined,
  { earlierId }: TakenKey,
): QueueItem | undefined {
  const item = queue && earlierId ? workQueues.item(queue, earlierId) : undefined;
  return item !== undefined && isInGroup(item) ? item : undefined;
}

const keyOf = ({ workQueues }: ReadonlyState, item: QueueItem): TakenKey | undefined =>
  item.dedupeKey === "" ? undefined : workQueues.takenKey(workQueues.ofItem(item), item.dedupeKey);

/** `key` is the record of the dead item's key, if that key is taken. */
function allowsRequeue(
  { workQueues }: ReadonlyState,
  item: QueueItem,
  key: TakenKey | undefined,
): boolean {
  if (item.hasLostKey) return false;
  if (key === undefined || key.id === item.id) return true;
  const holder = workQueues.item(workQueues.ofItem(item), key.id);
  // A key without a mode promises nothing, but a key that has outlasted its item can have had a
  // mode, and cannot be reclaimed.
  if (!key.untilFinished) return holder !== undefined || item.id > workQueues.lastUnmarkedId;
  return item.blocks && holder?.group === item.group && !holder.dead && !isLatest(key);
}

/** Whether a dead item without a mark needs one, because its key now covers only a later item. */
export function hasJustLostKey(state: ReadonlyState, dead: QueueItem): boolean {
  const key = keyOf(state, dead);
  if (key === undefined || key.id <= dead.id) return false;
  if (key.earlierId === dead.id) return !dead.blocks;
  const isUnmarked = dead.id <= state.workQueues.lastUnmarkedId;
  const hasMode = key.untilFinished === true && !key.isReclaimed;
  return isUnmarked && hasMode && !allowsRequeue(state, dead, key);
}

export const mayBeRequeued = (state: ReadonlyState, dead: QueueItem): boolean =>
  state.entryFormat < SINCE.requeueChecksKeys || allowsRequeue(state, dead, keyOf(state, dead));

/** Called for the first entry of the format that stores the marks. */
export function markLostKeys(state: ReplicatedState): void {
  const { workQueues } = state;
  workQueues.lastUnmarkedId = workQueues.counter;
  const lost: QueueItem[] = [];
  for (const record of workQueues.records.values("", null)) {
    const queue = workQueues.ofItem({ queue: record.number });
    if (queue.counts.dead === 0 || queue.dedupeKeys + queue.latestKeys === 0) continue;
    workQueues.scanItems(queue, "dead", 0, item => {
      if (lost.length === MAX_MARKED) return false;
      if (hasJustLostKey(state, item)) lost.push(item);
      return true;
    });
  }
  // A dead item is in no claim order, so `transition` would only wake the workers.
  for (const item of lost) workQueues.store(workQueues.ofItem(item), item, withLostKey(item));
}

/** Plans the changes to keys that the dead items of one requeue need. */
export class RequeuedKeys {
  /** The number of bytes by which the state will grow. */
  growth = 0;
  readonly #state: ReplicatedState;
  readonly #planned = new Map<string, TakenKey>();

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** Returns false if the item must stay dead. */
  admit(item: QueueItem): boolean {
    const state = this.#state;
    const { queue, id, dedupeKey: key } = item;
    if (key === "" || state.entryFormat < SINCE.requeueChecksKeys) return true;
    const taken = this.#planned.get(key) ?? keyOf(state, item);
    if (!allowsRequeue(state, item, taken)) return false;

    if (taken === undefined && id <= state.workQueues.lastUnmarkedId) {
      this.#planned.set(key, {
        queue,
        key,
        id,
        untilMs: 0,
        untilFinished: true,
        isReclaimed: true,
      });
      this.growth += charged(state, state.workQueues.keyGrowth(key), dedupeKeySurcharge(key));
    } else if (taken?.untilFinished && taken.id !== id) {
      this.#planned.set(key, { ...taken, earlierId: id });
    }
    return true;
  }

  commit(): void {
    for (const key of this.#planned.values()) this.#state.workQueues.takeKey(key);
  }
}
