/**
 * The lifetime of dedupe keys, and their effect on a push. A key names one item. It lasts for its
 * minimum time, and also until that item is claimed or, with a `dedupeMode`, until it is removed.
 */
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import type { QueueItem } from "./item.js";
import type { PushedItem } from "./step-codec.js";
import type { WorkQueue } from "./work-queue.js";
import type { TakenKey } from "./work-queues.js";

// These values affect the results of commands, so they are part of the log entry format.
export const MAX_DEDUPE_MS = 604_800_000;
const DEFAULT_DEDUPE_MS = 600_000;

export interface KeyHolder {
  readonly key: TakenKey;
  /** Undefined if the key has outlasted its item. */
  readonly item: QueueItem | undefined;
}

export function holderOf(
  { workQueues }: ReadonlyState,
  queue: WorkQueue | undefined,
  dedupeKey = "",
): KeyHolder | undefined {
  if (queue === undefined || dedupeKey === "") return undefined;
  const key = workQueues.takenKey(queue, dedupeKey);
  return key && { key, item: workQueues.item(queue, key.id) };
}

/** A dead item keeps its key so that it can be found, but does not make a later push redundant. */
export function isDuplicate({ dedupeMode }: PushedItem, { key, item }: KeyHolder): boolean {
  if (dedupeMode === "replace") return false;
  return !(key.untilFinished && key.untilMs === 0 && item?.dead);
}

/** Returns the item that a push deletes when it takes the key over. */
export const replacedItem = ({ item }: KeyHolder): QueueItem | undefined =>
  item?.token === 0 && !item.dead ? item : undefined;

export function newKey(
  { queue, id, dedupeKey: key, pushedMs }: QueueItem,
  { dedupeMode, dedupeMs = dedupeMode === undefined ? DEFAULT_DEDUPE_MS : 0 }: PushedItem,
): TakenKey {
  const untilMs = dedupeMs === 0 ? 0 : pushedMs + dedupeMs;
  return dedupeMode === undefined
    ? { queue, key, id, untilMs }
    : { queue, key, id, untilMs, untilFinished: true };
}

/**
 * Frees the item's key if this event ends the key's lifetime. Deleting an item also ends the
 * minimum time, because the work was never done and the next push must not be ignored.
 */
export function freeDedupeKey(
  { workQueues }: ReplicatedState,
  queue: WorkQueue,
  { id, dedupeKey }: QueueItem,
  event: "claimed" | "done" | "deleted" | "expired",
): void {
  if (dedupeKey === "") return;
  const taken = workQueues.takenKey(queue, dedupeKey);
  if (taken?.id !== id) return;

  if (event === "claimed" && taken.untilFinished) return;
  if (event === "deleted" || taken.untilMs === 0) workQueues.freeKey(taken);
}

/** Handles the end of a key's minimum time. `name` is the key's storage key. */
export function dedupeTimeOver({ workQueues }: ReplicatedState, name: string): void {
  const taken = workQueues.takenKeys.get(name);
  if (taken === undefined) return;

  const queue = workQueues.ofItem(taken);
  const item = workQueues.item(queue, taken.id);
  if (item !== undefined && (item.attempt === 0 || taken.untilFinished)) {
    workQueues.takeKey({ ...taken, untilMs: 0 });
  } else {
    workQueues.freeKey(taken);
    workQueues.closeIfUnused(queue);
  }
}
