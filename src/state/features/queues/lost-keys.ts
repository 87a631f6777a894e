/**
 * Dead items whose dedupe keys have passed to later pushes. Such a push has taken over the item's
 * work, so the item is marked with `hasLostKey` and is never requeued. Otherwise, the item could
 * run beside a later item of the key, or after a newer value.
 *
 * An item that blocks the later item's group must still run first, or the group would lose its
 * order. The key then covers both items: it names the later item, and links to the *earlier* item
 * for as long as that item is in the group. If the later item is deleted, the key returns.
 *
 * Earlier formats stored no mark, and an item does not record its mode. An item from those formats
 * may therefore have lost its key, so it *reclaims* a free key when it is requeued.
 */

import { charged } from "../../core/budget/size.js";
import { dedupeKeySurcharge } from "../../core/budget/surcharges.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";
import { isInGroup, type QueueItem } from "./item.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest, type TakenKey } from "./work-queues.js";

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

export const isEarlierItem = (state: ReadonlyState, item: QueueItem): boolean =>
  item.group !== "" && keyOf(state, item)?.earlierId === item.id;

/** `key` is the record of the dead item's key, if that key is taken. */
function allowsRequeue(
  { workQueues }: ReadonlyState,
  item: QueueItem,
  key: TakenKey | undefined,
): boolean {
  if (item.hasLostKey) return false;
  if (!excludes(key, item)) return true;
  const holder = workQueues.item(workQueues.ofItem(item), key.id);
  return item.blocks && holder?.group === item.group && !isLatest(key);
}

/** A key without a mode does not promise that only one of its items runs. */
const excludes = (key: TakenKey | undefined, { id }: QueueItem): key is TakenKey =>
  key?.untilFinished === true && key.id !== id;

export const mayBeRequeued = (state: ReadonlyState, dead: QueueItem): boolean =>
  state.entryFormat < SINCE.requeueChecksKeys || allowsRequeue(state, dead, keyOf(state, dead));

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
    } else if (excludes(taken, item)) {
      this.#planned.set(key, { ...taken, earlierId: id });
    }
    return true;
  }

  commit(): void {
    for (const key of this.#planned.values()) this.#state.workQueues.takeKey(key);
  }
}
