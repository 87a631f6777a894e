/** Handles the deadlines of items and dedupe keys, and ends the private leases of claims. */

import { assert } from "../../base/assert.js";
import { endLeaseWithin } from "../kv/remove.js";
import type { ReplicatedState } from "../replicated-state.js";
import { WORK } from "../work.js";
import { endDelay, fail, LOST } from "./changes.js";
import { itemKey } from "./item.js";
import { claimsInWindow } from "./rate.js";
import { reportLostClaim } from "./reports.js";
import { wakeWorkers } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";

/**
 * The `belongsTo` value that marks a private lease that was created for a claim. Such a lease ends
 * together with its last claimed item.
 */
export const CLAIM_LEASE = "queue.claim";

/**
 * The maximum number of items that one command may change. The same limit applies to the deadline
 * handling of one log entry.
 */
export const MAX_CHANGES = 1_000;

/** Ends a lease that was created for a claim, if the lease has no claims and no keys left. */
export function endClaimLease(state: ReplicatedState, lease: string): void {
  if (state.leases.get(lease)?.belongsTo !== CLAIM_LEASE) return;
  const isUsed = state.workQueues.countClaims(lease) > 0 || state.leaseKeys.count(lease) > 0;
  if (!isUsed) endLeaseWithin(state, lease, { cause: "released" });
}

/** Handles due items in order of (deadline, queue, id), up to the limit for one entry. */
export function fireDueItems(state: ReplicatedState): void {
  const { workQueues, clusterTimeMs: nowMs } = state;
  const { due } = workQueues;
  let changes = 0;
  for (; changes < MAX_CHANGES; changes++) {
    const key = due.popDue(nowMs);
    if (key === undefined) break;
    const item = workQueues.items.get(key);
    if (item === undefined) {
      dedupeTimeOver(state, key.slice(1));
      continue;
    }
    const queue = workQueues.ofItem(item);
    if (item.token > 0) {
      reportLostClaim(state, queue, item, "overdue");
      fail(state, queue, item, { ...LOST, lost: "expired" });
      endClaimLease(state, item.lease);
    } else {
      endDelay(state, queue, item, "due");
    }
  }
  state.applying.spend(changes * WORK.change);
}

/**
 * Releases the items whose wall-clock time has come, in order of (time, queue, id), up to the limit
 * for one entry. An item stays released if the wall clock later goes back.
 */
export function fireTimedItems(state: ReplicatedState): void {
  const { workQueues, wallTimeMs } = state;
  let changes = 0;
  for (; changes < MAX_CHANGES; changes++) {
    const key = workQueues.dueByWall.popDue(wallTimeMs);
    if (key === undefined) break;
    const item = workQueues.items.get(key);
    assert(item !== undefined, "only an existing item waits for a time");
    const queue = workQueues.ofItem(item);
    endDelay(state, queue, item, "due");
  }
  state.applying.spend(changes * WORK.change);
}

/** Drops the claims that no longer count against a rate limit, and wakes the waiting workers. */
export function fireRateLimits(state: ReplicatedState): void {
  const { workQueues, clusterTimeMs } = state;
  let changes = 0;
  for (; changes < MAX_CHANGES; changes++) {
    const number = workQueues.ratesDue.popDue(clusterTimeMs);
    if (number === undefined) break;
    const queue = workQueues.ofItem({ queue: number });
    dropOldClaims(state, queue);
    wakeWorkers(state, queue);
  }
  state.applying.spend(changes * WORK.change);
}

/** Like `fireRateLimits`, for tenants. A tenant without items is deleted with its last claim. */
export function fireTenantRates(state: ReplicatedState): void {
  const { workQueues, clusterTimeMs } = state;
  const { tenants } = workQueues;
  let changes = 0;
  for (; changes < MAX_CHANGES; changes++) {
    const tenant = tenants.get(tenants.ratesDue.popDue(clusterTimeMs) ?? 0);
    if (tenant === undefined) break;
    const queue = workQueues.ofItem(tenant.record);
    tenants.dropOldClaims(queue, tenant);
    wakeWorkers(state, queue);
  }
  state.applying.spend(changes * WORK.change);
}

export function dropOldClaims(state: ReplicatedState, queue: WorkQueue): void {
  if (queue.record.recentClaims.length === 0) return;
  const { workQueues, clusterTimeMs: nowMs } = state;
  workQueues.setRecentClaims(queue, claimsInWindow(queue.record, nowMs), nowMs);
}

/**
 * Handles the end of a dedupe key's minimum time. If the key's item has not been claimed yet, the
 * key stays taken until the first claim. Otherwise the key is freed.
 */
function dedupeTimeOver({ workQueues }: ReplicatedState, name: string): void {
  const taken = workQueues.takenKeys.get(name);
  if (taken === undefined) return;
  const item = workQueues.items.get(itemKey(taken.queue, taken.id));
  if (item !== undefined && item.attempt === 0) {
    workQueues.takeKey({ ...taken, untilMs: 0 });
    return;
  }
  const queue = workQueues.ofItem(taken);
  workQueues.freeKey(taken);
  workQueues.closeIfUnused(queue);
}
