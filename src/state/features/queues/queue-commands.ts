/** Applies the commands of work queues. Each validates its input before it modifies the state. */

import { checkRoom } from "../../core/budget/room.js";
import { invalid } from "../../core/kv/check.js";
import type { QueueStep } from "../../core/kv/queue-step-codec.js";
import { txnSteps } from "../../core/kv/txn.js";
import type { CommandOf } from "../../kernel/command/command.js";
import { type CommandResult, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { runToEnd } from "../../kernel/steps.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { selectItems, spend } from "./batch.js";
import { fail } from "./changes.js";
import { holderOf } from "./dedupe-keys.js";
import { deleteItem, endClaimLease, MAX_CHANGES } from "./due.js";
import { type QueueItem, stateOf } from "./item.js";
import { earlierItemOf } from "./lost-keys.js";
import { QueuePlan } from "./plan.js";
import { purgeBatch } from "./purge-waiting.js";
import { MAX_DELAY_MS } from "./settings.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest } from "./work-queues.js";

/** Applies a push, an acknowledgement or a sequence allocation outside a transaction. */
export function applyQueueStep(
  state: ReplicatedState,
  step: QueueStep,
  doubtedMs = 0,
): CommandResult {
  const plan = new QueuePlan(state, doubtedMs);
  const result = plan.step(step);
  if (result.kind === "refused") return result;
  const full =
    plan.check() ?? checkRoom(state, plan.purpose, plan.growth) ?? spend(state, plan.changes);
  if (full !== null) return full;

  plan.commit();
  plan.finish();
  return result;
}

/** The item that is claimed under this token, and its queue. */
function claimOf(
  { workQueues }: ReplicatedState,
  { name, token }: CommandOf<"queue.extend"> | CommandOf<"queue.nack">,
): { readonly item: QueueItem; readonly queue: WorkQueue } | null {
  const item = workQueues.claimedIn(name, token);
  return item === undefined ? null : { item, queue: workQueues.ofItem(item) };
}

const notClaimed = ({ name, token }: CommandOf<"queue.extend"> | CommandOf<"queue.nack">) =>
  refuse("NOT_CLAIMED", { name, token });

/** Any `puts` are written atomically with the acknowledgement. */
export function applyQueueAck(
  state: ReplicatedState,
  { name, token, puts }: CommandOf<"queue.ack">,
): CommandResult {
  const ack = { op: "ack", name, token } as const;
  if (puts.length === 0) return applyQueueStep(state, ack);
  const success = [ack, ...puts.map(put => ({ op: "put", ...put }) as const)];
  const result = runToEnd(txnSteps(state, { kind: "kv.txn", compare: [], success, failure: [] }));
  return result.kind === "refused" ? result : { kind: "itemAcked" };
}

export function applyQueueExtend(
  state: ReplicatedState,
  command: CommandOf<"queue.extend">,
): CommandResult {
  const claim = claimOf(state, command);
  if (claim === null) return notClaimed(command);

  const { item, queue } = claim;
  const dueMs = extendedDueMs(state, queue, item);
  if (dueMs !== item.dueMs) transition(state, queue, item, { ...item, dueMs });
  const { lease } = item;
  return { kind: "itemExtended", lease, ttlMs: state.leases.get(lease)?.ttlMs ?? 0 };
}

/**
 * The worker relies on its current deadline until the response arrives, which may be never. A limit
 * that was lowered or newly set must therefore not shorten the claim. 0 means no deadline.
 */
function extendedDueMs(
  { clusterTimeMs, entryFormat }: ReplicatedState,
  { settings: { maxRunMs } }: WorkQueue,
  { dueMs }: QueueItem,
): number {
  if (maxRunMs === 0) return 0;
  if (entryFormat < SINCE.extendNeverShortens) return clusterTimeMs + maxRunMs;
  return dueMs === 0 ? 0 : Math.max(dueMs, clusterTimeMs + maxRunMs);
}

export function applyQueueNack(
  state: ReplicatedState,
  command: CommandOf<"queue.nack">,
): CommandResult {
  const { delayMs = 0, error = "" } = command;
  if (delayMs > MAX_DELAY_MS) return invalid("delayMs");
  if (error.length > state.limits.maxProgressBytes) return invalid("error");
  const claim = claimOf(state, command);
  if (claim === null) return notClaimed(command);

  const { item, queue } = claim;
  const after = fail(state, queue, item, command);
  endClaimLease(state, item.lease);

  const dueInMs = Math.max(0, after.dueMs - state.clusterTimeMs);
  return { kind: "itemNacked", state: stateOf(after), dueInMs };
}

export function applyQueuePurge(
  state: ReplicatedState,
  command: CommandOf<"queue.purge">,
): CommandResult {
  const { workQueues } = state;
  if (command.ids.length > MAX_CHANGES) return invalid("ids");
  const only = command.onlyDead ? "dead" : command.onlyDelayed === true ? "delayed" : null;
  const { items, more } = selectItems(state, command, only);
  if (items.length === 0 && command.ids.length > 0)
    return refuse("NO_SUCH_ITEM", { name: command.name });
  const full = spend(state, items.length);
  if (full !== null) return full;

  const queue = workQueues.get(command.name);
  if (queue === undefined) return { kind: "itemsChanged", count: 0, more: false };
  if (more && only === null && state.entryFormat >= SINCE.purgeAllFromBack) {
    // Workers continue between two batches, and must not find a group without its first items.
    const { count } = purgeBatch(state, queue, 0, () => true);
    return { kind: "itemsChanged", count, more };
  }

  for (const { id } of items) {
    // Fetch the item again, because removing an earlier item may have changed it.
    const item = workQueues.item(queue, id);
    if (item !== undefined) deleteItem(state, queue, item);
  }
  workQueues.closeIfUnused(queue);
  return { kind: "itemsChanged", count: items.length, more };
}

export function applyQueueCancel(
  state: ReplicatedState,
  { name, dedupeKey, includeRunning = false }: CommandOf<"queue.cancel">,
): CommandResult {
  const { workQueues } = state;
  const queue = workQueues.get(name);
  const holder = holderOf(state, queue, dedupeKey);
  if (queue === undefined || holder?.item === undefined)
    return { kind: "itemCancelled", outcome: "notFound", id: 0 };

  const { key } = holder;
  const item =
    earlierItemOf(state, queue, key) ??
    (workQueues.item(queue, key.supersededId || key.id) as QueueItem);
  if (item !== holder.item) deleteItem(state, queue, holder.item);

  const isRunning = item.token > 0;
  if (isRunning && !includeRunning) {
    if (isLatest(key)) workQueues.takeKey({ ...key, id: item.id, supersededId: item.id });
    return { kind: "itemCancelled", outcome: "running", id: item.id };
  }

  deleteItem(state, queue, item);
  workQueues.closeIfUnused(queue);
  return { kind: "itemCancelled", outcome: isRunning ? "interrupted" : "cancelled", id: item.id };
}
