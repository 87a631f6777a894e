/** Validates and adds pushed items. `push-growth.ts` predicts what `push` does. */

import { checkValue, invalid, invalidBecause } from "../../core/kv/check.js";
import type { PushedItem } from "../../core/kv/queue-step-codec.js";
import { checkOwnerAndLabels } from "../../core/lease/lease-commands.js";
import type { Refusal } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { endDelay, enqueue, remove } from "./changes.js";
import { effectOn, inKeysGroup, type KeyHolder, MAX_DEDUPE_MS, newKey } from "./dedupe-keys.js";
import { withDoubtedTime } from "./doubted-time.js";
import {
  atPriority,
  inTenant,
  labelOf,
  NO_NUMBERS,
  type QueueItem,
  stateOf,
  withLostKey,
} from "./item.js";
import { firstDelayMs, restartedDelayMs, reviveInPlace, withNewValue } from "./latest.js";
import { earlierItemOf } from "./lost-keys.js";
import { PRIORITIES, type Priority } from "./priorities.js";
import { reportBacklog } from "./reports.js";
import { MAX_DELAY_MS } from "./settings.js";
import { SHARED } from "./tenants/tenant.js";
import { tenantToJoin } from "./tenants/tenant-table.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest } from "./work-queues.js";

export function checkPushed(
  state: ReplicatedState,
  name: string,
  items: readonly PushedItem[],
): Refusal | null {
  if (items.length === 0) return invalid("items");
  const queue = state.workQueues.get(name);
  for (const item of items) {
    const refused = checkItem(state, item) ?? checkPriority(queue, item);
    if (refused !== null) return refused;
  }
  return null;
}

function checkItem(state: ReplicatedState, item: PushedItem): Refusal | null {
  const { value, group = "", dedupeKey = "", delayMs = 0, dedupeMs = 0, atMs, labels } = item;
  const refused =
    checkValue(state, value) ??
    checkTime(state, atMs, delayMs) ??
    (labels === undefined ? null : checkOwnerAndLabels(state, "", labels));
  if (refused !== null) return refused;

  const { maxOwnerBytes } = state.limits;
  if (group.length > maxOwnerBytes) return invalid("group");
  if (dedupeKey.length > maxOwnerBytes) return invalid("dedupeKey");
  if (delayMs > MAX_DELAY_MS) return invalid("delayMs");
  if (dedupeMs > MAX_DEDUPE_MS) return invalid("dedupeMs");
  if (item.dedupeMode !== undefined && dedupeKey === "")
    return invalidBecause("dedupeMode", "it applies only to a key; also give dedupeKey");
  return checkLatest(item);
}

function checkLatest({
  dedupeMode,
  dedupeMs,
  delayMs = 0,
  maxDelayMs,
}: PushedItem): Refusal | null {
  if (dedupeMode === "latest" && dedupeMs)
    return invalidBecause(
      "dedupeMs",
      "it does not apply to the mode latest; debounce with a delay",
    );
  if (maxDelayMs === undefined) return null;
  if (dedupeMode !== "latest")
    return invalidBecause("maxDelayMs", "it applies only to the dedupe mode latest");
  if (maxDelayMs > MAX_DELAY_MS) return invalid("maxDelayMs");
  return maxDelayMs < delayMs
    ? invalidBecause("maxDelayMs", "it is less than the delay; raise it, or omit it")
    : null;
}

/** Returns undefined if the item's label names no level. */
export function pushedPriority(
  queue: WorkQueue | undefined,
  { labels }: PushedItem,
): Priority | undefined {
  const label = queue?.settings.priorityLabel;
  if (label === undefined) return "normal";
  const text = labelOf(labels, label).trim().toLowerCase() || "normal";
  return PRIORITIES.find(priority => priority === text);
}

function checkPriority(queue: WorkQueue | undefined, item: PushedItem): Refusal | null {
  if (pushedPriority(queue, item) !== undefined) return null;
  const problem = `the label ${queue?.settings.priorityLabel} sets the item's priority, and must be high, normal or low`;
  return invalidBecause("labels", problem);
}

function checkTime(
  { wallTimeMs }: ReplicatedState,
  atMs: number | undefined,
  delayMs: number,
): Refusal | null {
  if (atMs === undefined) return null;
  const reject = (problem: string) => invalidBecause("atMs", problem);
  if (delayMs > 0) return reject("give either a time or a delay, not both");
  return atMs - wallTimeMs > MAX_DELAY_MS
    ? reject("the time is more than 366 days ahead of the leader's clock")
    : null;
}

export function newItem(
  { clusterTimeMs, wallTimeMs }: ReplicatedState,
  item: PushedItem,
  queue = 0,
  id = 0,
): QueueItem {
  const { value, group = "", dedupeKey = "", delayMs = 0, atMs = 0 } = item;
  return {
    queue,
    id,
    value,
    group,
    dedupeKey,
    labels: item.labels ?? null,
    pushedMs: clusterTimeMs,
    groupPosition: 0,
    rank: 0,
    retryRank: 0,
    attempt: 0,
    token: 0,
    lease: "",
    dueMs: delayMs === 0 ? 0 : clusterTimeMs + delayMs,
    atMs: atMs > wallTimeMs ? atMs : 0,
    dead: false,
    blocks: false,
    sinceMs: clusterTimeMs,
    error: "",
    numbers: NO_NUMBERS,
    crashes: 0,
    isIsolated: false,
    nextIsolated: "",
  };
}

/** Applies a push that is not a duplicate, and returns its item's id. `holder` has its key so far. */
export function push(
  state: ReplicatedState,
  queue: WorkQueue,
  given: PushedItem,
  holder: KeyHolder | undefined,
  doubtedMs: number,
): number {
  const { workQueues } = state;
  const effect = effectOn(state, given, holder);
  const pushed = inKeysGroup(state, withDoubtedTime(state, given, doubtedMs), holder);
  const earlier = holder?.item;
  const isChanged = earlier !== undefined && effect === "changed";
  const item = isChanged ? earlier : createItem(state, queue, pushed);

  // The key comes first, because it decides whether a new item is a successor.
  const key = item.dedupeKey === "" ? undefined : newKey(state, item, pushed, holder);
  if (holder !== undefined) workQueues.freeKey(holder.key);
  if (key !== undefined) workQueues.takeKey(key);
  const replacedBlocker = holder && isLatest(key) && earlierItemOf(state, queue, holder.key);
  if (replacedBlocker) noteLostKey(state, queue, replacedBlocker);

  if (isChanged) {
    changeItem(state, queue, item, pushed);
  } else if (earlier !== undefined && effect === "deleted") {
    workQueues.observer.itemReplaced(queue, earlier, item, firstDelayMs(state, item));
    // The replaced item goes second, so that its tenant is not deleted and keeps its turn.
    addItem(state, queue, item);
    remove(state, queue, earlier, "deleted");
  } else {
    if (earlier !== undefined && !key?.earlierId) noteLostKey(state, queue, earlier);
    addItem(state, queue, item);
  }
  return item.id;
}

function noteLostKey(state: ReplicatedState, queue: WorkQueue, item: QueueItem): void {
  if (state.entryFormat < SINCE.requeueChecksKeys) state.workQueues.observer.itemSuperseded(item);
  else if (item.dead) transition(state, queue, item, withLostKey(item));
}

function createItem(state: ReplicatedState, queue: WorkQueue, pushed: PushedItem): QueueItem {
  const { workQueues } = state;
  const name = tenantToJoin(queue.tenantConfig, pushed.labels);
  const tenant = name === SHARED ? 0 : workQueues.tenants.open(queue, name).record.number;
  const id = workQueues.next();
  const priority = pushedPriority(queue, pushed) ?? "normal";
  return atPriority(inTenant(newItem(state, pushed, queue.number, id), tenant), priority);
}

function addItem(state: ReplicatedState, queue: WorkQueue, item: QueueItem): void {
  if (item.priority !== undefined) state.workQueues.addLevels(queue, item);
  if (item.dueMs > 0 || item.atMs > 0) transition(state, queue, null, item);
  else enqueue(state, queue, null, { ...item, groupPosition: item.id });

  reportBacklog(state, queue, 1);
  if (item.tenant === undefined && queue.tenantConfig?.isOn === true) {
    const { label } = queue.tenantConfig;
    state.applying.out.pushedUnlabelled?.({ queue: queue.number, label, labels: item.labels });
  }
}

/** Gives a waiting or blocking item the value of a push with the mode `latest`. */
function changeItem(
  state: ReplicatedState,
  queue: WorkQueue,
  prev: QueueItem,
  pushed: PushedItem,
): void {
  const item = withNewValue(state, prev, pushed, pushedPriority(queue, pushed) ?? "normal");
  if (item.priority !== undefined) state.workQueues.addLevels(queue, item);
  if (prev.dead) {
    reviveInPlace(state, queue, prev, item);
    return;
  }

  const isFirstDelay = prev.groupPosition === 0;
  const delayMs = isFirstDelay ? restartedDelayMs(state, prev, pushed) : 0;
  if (delayMs > 0) {
    transition(state, queue, prev, { ...item, dueMs: state.clusterTimeMs + delayMs, atMs: 0 });
    return;
  }

  transition(state, queue, prev, item);
  // A time that has passed also ends the delay of a retry.
  if (isFirstDelay || (pushed.atMs !== undefined && stateOf(item) === "delayed"))
    endDelay(state, queue, item, "due");
}
