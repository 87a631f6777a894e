/**
 * The lifetime of dedupe keys, and their effect on a push. A key names one item. It lasts for its
 * minimum time, and also until that item is claimed or, with a `dedupeMode`, until it is removed.
 * `latest.ts` has the further rules of the modes `latest` and `replace`, and `lost-keys.ts` has the
 * rules for a dead item whose key a push takes.
 */

import type { PushedItem } from "../../core/kv/queue-step-codec.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";
import { labelOf, type QueueItem } from "./item.js";
import { leaveKey } from "./latest.js";
import { earlierItemOf } from "./lost-keys.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest, type TakenKey } from "./work-queues.js";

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

/**
 * A push without a mode ignores the item of a reclaimed key, because that item probably had no mode
 * either, and its first claim would then have freed the key.
 */
export const asMetBy = (
  { dedupeMode }: PushedItem,
  holder: KeyHolder | undefined,
): KeyHolder | undefined =>
  holder?.key.isReclaimed && holder.key.untilMs === 0 && dedupeMode === undefined
    ? { key: holder.key, item: undefined }
    : holder;

/** A dead item keeps its key so that it can be found, but does not make a later push redundant. */
export function isDuplicate({ dedupeMode }: PushedItem, { key, item }: KeyHolder): boolean {
  if (dedupeMode === "replace" || dedupeMode === "latest") return false;
  if (key.isReclaimed && key.untilMs === 0 && item === undefined) return false;
  return !(key.untilFinished && key.untilMs === 0 && item?.dead);
}

/** Whether the push starts its key over at the end of the queue, and supersedes older values. */
const startsAfresh = ({ entryFormat }: ReadonlyState, { dedupeMode }: PushedItem): boolean =>
  dedupeMode === "replace" && entryFormat >= SINCE.replaceSupersedes;

/** Whether the rules of `latest.ts` apply to a push that is not a duplicate. */
const isLatestPush = (
  state: ReadonlyState,
  pushed: PushedItem,
  holder: KeyHolder | undefined,
): boolean =>
  pushed.dedupeMode === "latest" || startsAfresh(state, pushed) || isLatest(holder?.key);

/** Whether the push changes or follows the key's item, and must therefore join its group. */
export function isBoundToGroup(
  state: ReadonlyState,
  pushed: PushedItem,
  holder: KeyHolder,
): boolean {
  const { key, item } = holder;
  if (item === undefined || item.dead) return false;
  if (startsAfresh(state, pushed)) return item.token > 0 || Boolean(key.supersededId);
  return isLatestPush(state, pushed, holder);
}

/** A group that is named after the key adds nothing to the mode, but `replace` needs such a group. */
export function hasSameGroup({ group = "" }: PushedItem, item: QueueItem): boolean {
  const sharedName = (name: string): string => (name === item.dedupeKey ? "" : name);
  return sharedName(group) === sharedName(item.group);
}

/** Returns what a push that is not a duplicate does to the item that holds its key. */
export function effectOn(
  state: ReadonlyState,
  pushed: PushedItem,
  holder: KeyHolder | undefined,
): "changed" | "deleted" | "kept" {
  const { entryFormat, wallTimeMs } = state;
  const item = holder?.item;
  if (item === undefined || item.token > 0) return "kept";
  const { dedupeMode, atMs = 0 } = pushed;
  const isNewValue = dedupeMode === "latest" && atMs <= wallTimeMs;
  if (!item.dead) return isNewValue ? "changed" : "deleted";

  // A new item would join the end of the group, behind the items that depend on it.
  const keepsPlace = item.blocks && entryFormat >= SINCE.revivedBlockers;
  if (keepsPlace && isNewValue && hasSameGroup(pushed, item)) return "changed";
  return isLatestPush(state, pushed, holder) ? "deleted" : "kept";
}

/** A superseded item and its successor share one group. See `push-conflicts.ts`. */
export function inKeysGroup(
  state: ReadonlyState,
  pushed: PushedItem,
  holder: KeyHolder | undefined,
): PushedItem {
  if (holder?.item === undefined || !isBoundToGroup(state, pushed, holder)) return pushed;
  const { group } = holder.item;
  return group === (pushed.group ?? "") ? pushed : { ...pushed, group };
}

/** `holder` has had the key so far. */
export function newKey(
  state: ReadonlyState,
  { queue, id, dedupeKey: key, pushedMs }: QueueItem,
  pushed: PushedItem,
  holder: KeyHolder | undefined,
): TakenKey {
  const { dedupeMode, dedupeMs = dedupeMode === undefined ? DEFAULT_DEDUPE_MS : 0 } = pushed;
  const untilMs = dedupeMs === 0 ? 0 : pushedMs + dedupeMs;
  if (isLatestPush(state, pushed, holder)) {
    const supersededId = holder?.item?.token ? holder.item.id : (holder?.key.supersededId ?? 0);
    return startsAfresh(state, pushed)
      ? { queue, key, id, untilMs, untilFinished: true, supersededId, startsAfresh: true }
      : { queue, key, id, untilMs: 0, untilFinished: true, supersededId };
  }

  const taken: TakenKey =
    dedupeMode === undefined
      ? { queue, key, id, untilMs }
      : { queue, key, id, untilMs, untilFinished: true };
  const earlier = holder?.item;
  const runsFirst = earlier?.blocks && earlier.group === pushed.group;
  return runsFirst && state.entryFormat >= SINCE.requeueChecksKeys
    ? { ...taken, earlierId: earlier.id }
    : taken;
}

/**
 * Frees the item's key if this event ends the key's lifetime. Deleting an item also ends the
 * minimum time, because the work was never done and the next push must not be ignored.
 */
export function freeDedupeKey(
  state: ReplicatedState,
  queue: WorkQueue,
  item: QueueItem,
  event: "claimed" | "done" | "deleted" | "expired",
): void {
  const { id, dedupeKey } = item;
  if (dedupeKey === "") return;
  const { workQueues } = state;
  const taken = workQueues.takenKey(queue, dedupeKey);
  if (taken === undefined || (event === "claimed" && taken.untilFinished)) return;

  if (taken.supersededId && taken.supersededId !== taken.id) leaveKey(state, queue, taken, id);
  else if (taken.id !== id) return;
  else if (event === "deleted") freeOrReturn(state, queue, taken);
  else if (taken.untilMs === 0) workQueues.freeKey(taken);
  else if (event !== "claimed") {
    const remaining = withoutItem(state, queue, taken, item);
    if (remaining === taken) return;
    workQueues.freeKey(taken);
    workQueues.takeKey(remaining);
  }
}

function freeOrReturn(state: ReplicatedState, from: WorkQueue, taken: TakenKey): void {
  state.workQueues.freeKey(taken);
  const earlier = earlierItemOf(state, from, taken);
  if (earlier === undefined) return;
  const { queue, id, dedupeKey: key } = earlier;
  const returned = { queue, key, id, untilMs: 0, untilFinished: true } as const;
  state.workQueues.takeKey(taken.isReclaimed ? { ...returned, isReclaimed: true } : returned);
}

/** Returns the key that remains for the rest of its minimum time when its item is gone. */
export function withoutItem(
  { entryFormat }: ReadonlyState,
  { tenantConfig }: WorkQueue,
  taken: TakenKey,
  { labels }: QueueItem,
): TakenKey {
  const { queue, key, id, untilMs } = taken;
  if (tenantConfig !== null && entryFormat >= SINCE.keysOfTenants)
    return { queue, key, id, untilMs, tenant: labelOf(labels, tenantConfig.label) };
  return isLatest(taken) ? { queue, key, id, untilMs } : taken;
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
