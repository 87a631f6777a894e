/**
 * The rules for changing items: joining a group, becoming claimable, failing and being removed.
 * Callers must have validated the change, because these functions reject nothing.
 */

import { assert } from "../../../base/assert.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { freeDedupeKey } from "./dedupe-keys.js";
import { type Crashed, isolateCrashed, isolatedBehind, releaseNextIsolated } from "./isolation.js";
import { isInGroup, type QueueItem, revived, withDelay } from "./item.js";
import {
  canBeRetriedIn,
  firstDelayMs,
  handOver,
  isSuccessor,
  isSuperseded,
  reviveInPlace,
  successorOf,
} from "./latest.js";
import { settleKey } from "./lost-keys.js";
import { reportAttempt, reportBacklog, reportTenantClaim } from "./reports.js";
import { offerRetry } from "./retry.js";
import { backoffMs } from "./settings.js";
import { errorWithinRoom } from "./share.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";
import { enterGroup } from "./work-queues.js";

export interface Failed {
  readonly outcome: "retry" | "return" | "dead";
  readonly delayMs?: number;
  readonly error?: string;
  /** Whether the item's worker died. */
  readonly isCrash?: boolean;
  /** Why the claim ended without an outcome from its worker. It is only reported. */
  readonly lost?: "expired" | "crashed";
}

/** The failure that is recorded when a claim ends without an outcome from its worker. */
export const LOST: Failed = { outcome: "retry" };

/** Adds an item at the end of its group. `prev` has the same meaning as in `transition`. */
export function enqueue(
  state: ReplicatedState,
  queue: WorkQueue,
  prev: QueueItem | null,
  item: QueueItem,
): void {
  const isNext = item.group === "" ? !isSuccessor(state, queue, item) : enterGroup(queue, item);
  const rank = isNext ? state.workQueues.next() : item.rank;
  transition(state, queue, prev, { ...item, rank });
}

/**
 * Removes an item from its group. If the item was first in the group, the next item becomes
 * claimable. Otherwise the item's id stays in the group's list and is skipped later.
 */
function leaveGroup(state: ReplicatedState, queue: WorkQueue, item: QueueItem): void {
  const { workQueues, clusterTimeMs: sinceMs } = state;
  const group = item.group === "" ? undefined : queue.groups.get(item.group);
  if (group === undefined) return;

  if (isInGroup(item)) group.size--;
  if (group.first !== item.id) {
    group.noteGone(id => workQueues.item(queue, id) !== undefined);
    return;
  }

  group.shift();
  for (let id = group.first; id !== undefined; id = group.first) {
    const next = workQueues.item(queue, id);
    if (next !== undefined) {
      const rank = workQueues.next();
      transition(state, queue, next, { ...next, rank, sinceMs });
      return;
    }
    group.shift();
  }
  queue.groups.delete(item.group);
}

/** Returns the delay of a claimed item's next attempt, or null if this failure is its last. */
function retryDelayMs(
  { settings }: WorkQueue,
  { attempt }: QueueItem,
  { outcome, delayMs }: Failed,
): number | null {
  if (outcome === "return") return delayMs ?? 0;
  if (outcome === "dead" || attempt >= settings.maxAttempts) return null;
  return delayMs ?? backoffMs(settings, attempt);
}

const wouldBlock = ({ settings }: WorkQueue, { group }: QueueItem): boolean =>
  settings.blockOnDead && group !== "";

/**
 * Ends the claim on an item that was not completed. Returns the item that continues the work, or a
 * dead item. That item is not stored if it was superseded.
 */
export function fail(
  state: ReplicatedState,
  queue: WorkQueue,
  item: QueueItem,
  failed: Failed,
): QueueItem {
  const { workQueues } = state;
  workQueues.observer.attemptEnded(queue);
  const waitMs = retryDelayMs(queue, item, failed);
  if (!isSuperseded(state, queue, item)) return retryOrDie(state, queue, item, failed, waitMs);

  const successor = successorOf(state, queue, item);
  if (successor !== undefined && waitMs !== null && canBeRetriedIn(state, queue, successor, waitMs))
    return retryOrDie(state, queue, handOver(state, queue, item, successor), failed, waitMs);

  // The order of a group must not depend on whether a push arrives just before or after a death.
  const blocks =
    waitMs === null && wouldBlock(queue, item) && state.entryFormat >= SINCE.successorOfBlocker;
  if (successor !== undefined && blocks && canBeRetriedIn(state, queue, successor, 0)) {
    const dead = retryOrDie(state, queue, handOver(state, queue, item, successor), failed, null);
    return reviveInPlace(state, queue, dead, revived(dead, state.clusterTimeMs));
  }

  // The successor starts afresh, as it would after the item's death. With the item's place, a key
  // that always fails would hold up its group for as long as the pushes continue.
  const { outcome, error = item.error, lost = "failed" } = failed;
  const isReturned = outcome === "return";
  const attempt = item.attempt - Number(isReturned);
  const ended = { ...item, error, attempt, dead: waitMs === null };
  if (successor !== undefined)
    workQueues.observer.itemReplaced(queue, ended, successor, firstDelayMs(state, successor));
  if (!isReturned) {
    reportBacklog(state, queue, 0, "failed");
    reportAttempt(state, queue, item, "failed", failed.error);
  }
  remove(state, queue, item, "deleted");
  reportTenantClaim(state, item, isReturned ? "returned" : lost, failed.error);
  workQueues.closeIfUnused(queue);
  return (successor && workQueues.item(queue, successor.id)) ?? { ...item, dead: true, dueMs: 0 };
}

/** `waitMs` is the result of `retryDelayMs`. */
function retryOrDie(
  state: ReplicatedState,
  queue: WorkQueue,
  item: QueueItem,
  { outcome, error: given, isCrash = false, lost }: Failed,
  waitMs: number | null,
): QueueItem {
  const { clusterTimeMs: nowMs } = state;

  const isReturned = outcome === "return";
  const attempt = isReturned ? item.attempt - 1 : item.attempt;
  const crashes = isCrash ? item.crashes + 1 : 0;
  const error = errorWithinRoom(state, item, given ?? item.error);
  const fresh = { token: 0, lease: "", dueMs: 0, isIsolated: false, nextIsolated: "" };
  const free = { ...item, ...fresh, attempt, crashes, sinceMs: nowMs, error };
  if (item.nextIsolated !== "") releaseNextIsolated(state, item);

  if (waitMs === null) {
    const blocks = wouldBlock(queue, item);
    const dead = settleKey(state, { ...free, dead: true, blocks });
    transition(state, queue, item, dead);
    reportBacklog(state, queue, -1, "dead");
    reportAttempt(state, queue, item, "dead", given);
    reportTenantClaim(state, dead, lost ?? "failed", given);
    if (!blocks) leaveGroup(state, queue, item);
    return dead;
  }

  const delaysTenant = isReturned && queue.tenantConfig?.returnDelaysTenant === true;
  const waiting =
    waitMs === 0
      ? offerRetry(state, queue, item, free)
      : withDelay(free, nowMs, waitMs, delaysTenant);
  if (waitMs > 0) transition(state, queue, item, waiting);

  if (!isReturned) {
    reportBacklog(state, queue, 0, "failed");
    reportAttempt(state, queue, item, "failed", given);
  }
  reportTenantClaim(state, waiting, isReturned ? "returned" : (lost ?? "failed"), given);
  return waiting;
}

/**
 * Ends an item's delay, which is either the delay or time that was requested in its push, or a
 * retry backoff. A retry that an operator has requeued keeps its rank, and so goes first.
 */
export function endDelay(
  state: ReplicatedState,
  queue: WorkQueue,
  item: QueueItem,
  why: "due" | "requeued",
): void {
  const { workQueues, clusterTimeMs: sinceMs } = state;
  if (item.groupPosition === 0) {
    enqueue(state, queue, item, {
      ...item,
      dueMs: 0,
      atMs: 0,
      sinceMs,
      groupPosition: workQueues.next(),
    });
  } else if (why === "due") {
    offerRetry(state, queue, item, withDelay(item, sinceMs, 0));
  } else {
    transition(state, queue, item, withDelay(item, sinceMs, 0));
  }
}

/** Removes an item in any state. */
export function remove(
  state: ReplicatedState,
  queue: WorkQueue,
  item: QueueItem,
  why: "done" | "deleted" | "expired",
): void {
  const { workQueues } = state;
  if (why === "done") {
    state.hooks.recordClaim(state, queue.name, item.sinceMs);
    workQueues.observer.attemptEnded(queue);
  }

  transition(state, queue, item, null);
  if (!item.dead) reportBacklog(state, queue, -1, why === "done" ? why : null);
  if (why !== "expired") reportAttempt(state, queue, item, why);
  if (why === "done") reportTenantClaim(state, item, "succeeded");

  if (item.nextIsolated !== "") releaseNextIsolated(state, item);
  freeDedupeKey(state, queue, item, why);
  leaveGroup(state, queue, item);
}

/**
 * Ends the claims of a lease. Each claim counts as a failed attempt, because the item may have
 * crashed its worker.
 */
export function endClaims(state: ReplicatedState, lease: string): void {
  const { workQueues } = state;
  const isCrash = state.applying.format >= SINCE.isolatedItems;
  const ended: Crashed[] = [];
  for (const token of workQueues.tokensOf(lease)) {
    const item = workQueues.claimed(token);
    assert(item !== undefined, "a lease has only existing claims");
    const queue = workQueues.ofItem(item);
    const waited = isolatedBehind(state, item);
    ended.push({ item: fail(state, queue, item, { ...LOST, isCrash, lost: "crashed" }), waited });
  }

  if (isCrash) isolateCrashed(state, ended);
}
