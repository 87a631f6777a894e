/**
 * Dead items whose dedupe keys have passed to later pushes. Such a push has taken over the item's
 * work, so the item is marked with `hasLostKey` and is never requeued. Otherwise, the item could
 * run beside a later item of the key, or after a newer value.
 *
 * An item that blocks the later item's group must still run first, or the group would lose its
 * order. The key then covers both items: it names the later item, and links to the *earlier* item
 * for as long as that item is in the group. If the later item is deleted, the key returns. A
 * replacement supersedes a dead earlier item, and is rejected while the earlier item is alive.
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

/** A mark costs ten times as much as a lookup. This limit is part of the log entry format. */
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

/**
 * Returns the key as a requeue treats it. A reclaimed key is free once its item is dead or gone, or
 * an item that always fails would keep the other items of its key from running.
 */
function keyForRequeue(state: ReadonlyState, item: QueueItem): TakenKey | undefined {
  const taken = keyOf(state, item);
  if (!taken?.isReclaimed) return taken;
  const { queue, key, untilMs } = taken;
  const holder = state.workQueues.item(state.workQueues.ofItem(item), taken.id);
  return holder?.dead === false ? taken : { queue, key, id: 0, untilMs };
}

/** `key` is the record of the dead item's key, if that key is taken. */
function allowsRequeue(
  { workQueues }: ReadonlyState,
  item: QueueItem,
  key: TakenKey | undefined,
): boolean {
  if (item.hasLostKey) return false;
  // A key without a mode does not promise that only one of its items runs.
  if (!key?.untilFinished || key.id === item.id) return true;
  const holder = workQueues.item(workQueues.ofItem(item), key.id);
  return item.blocks && holder?.group === item.group && !holder.dead && !isLatest(key);
}

export const mayBeRequeued = (state: ReadonlyState, dead: QueueItem): boolean =>
  state.entryFormat < SINCE.requeueChecksKeys ||
  allowsRequeue(state, dead, keyForRequeue(state, dead));

/** Updates the key of an item that has died. Returns the item, with a mark if it has lost the key. */
export function settleKey(state: ReplicatedState, dead: QueueItem): QueueItem {
  const { workQueues } = state;
  const key = keyOf(state, dead);
  if (key === undefined || key.isReclaimed) return dead;
  if (key.earlierId === dead.id) return dead.blocks ? dead : withLostKey(dead);
  if (dead.id > workQueues.lastUnmarkedId || !key.untilFinished || key.id <= dead.id) return dead;
  if (!allowsRequeue(state, dead, key)) return withLostKey(dead);
  workQueues.takeKey({ ...key, earlierId: dead.id });
  return dead;
}

/** Called for the first entry of the format that stores the marks. */
export function markLostKeys(state: ReplicatedState): void {
  const { workQueues } = state;
  workQueues.lastUnmarkedId = workQueues.counter;
  const lost: (readonly [dead: QueueItem, marked: QueueItem])[] = [];
  for (const record of workQueues.records.values("", null)) {
    const queue = workQueues.ofItem({ queue: record.number });
    if (queue.counts.dead === 0 || queue.dedupeKeys + queue.latestKeys === 0) continue;
    workQueues.scanItems(queue, "dead", 0, item => {
      if (lost.length === MAX_MARKED) return false;
      const settled = settleKey(state, item);
      if (settled !== item) lost.push([item, settled]);
      return true;
    });
  }
  // A dead item is in no claim order, so `transition` would only wake the workers.
  for (const [dead, marked] of lost) workQueues.store(workQueues.ofItem(dead), dead, marked);
}

/** Plans the changes to keys that the dead items of one requeue need. */
export class RequeuedKeys {
  /** An upper bound of the bytes by which the state will grow. */
  growth = 0;
  readonly #state: ReplicatedState;
  readonly #planned = new Map<string, TakenKey>();

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** Returns false if the item must stay dead. */
  admit(item: QueueItem): boolean {
    const state = this.#state;
    const { workQueues } = state;
    const { queue, id, dedupeKey: key } = item;
    if (key === "" || state.entryFormat < SINCE.requeueChecksKeys) return true;
    const taken = this.#planned.get(key) ?? keyForRequeue(state, item);
    if (!allowsRequeue(state, item, taken)) return false;

    if (taken?.untilFinished) {
      if (taken.id !== id) this.#planned.set(key, { ...taken, earlierId: id });
    } else if (
      id <= workQueues.lastUnmarkedId &&
      !workQueues.item(workQueues.ofItem(item), taken?.id ?? 0)
    ) {
      // A key that has outlasted its item keeps its minimum time.
      const untilMs = taken?.untilMs ?? 0;
      this.#planned.set(key, { queue, key, id, untilMs, untilFinished: true, isReclaimed: true });
      this.growth += charged(state, workQueues.keyGrowth(key), dedupeKeySurcharge(key));
    }
    return true;
  }

  commit(): void {
    const { workQueues } = this.#state;
    for (const key of this.#planned.values()) {
      const before = workQueues.takenKey(workQueues.ofItem(key), key.key);
      if (before !== undefined) workQueues.freeKey(before);
      workQueues.takeKey(key);
    }
  }
}
