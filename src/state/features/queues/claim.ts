/**
 * Applies `queue.claim`, which claims items in the order of `WorkQueue.nextId`. The claim uses an
 * existing lease or a private lease.
 */

import { checkRoom, freeBytes } from "../../core/budget/room.js";
import { charged, leaseCharge } from "../../core/budget/size.js";
import { SURCHARGE } from "../../core/budget/surcharges.js";
import { checkHoldingLease, checkPlainName, invalid } from "../../core/kv/check.js";
import {
  addLease,
  checkNewLease,
  checkOwnerAndLabels,
  newLease,
} from "../../core/lease/lease-commands.js";
import { recordTtl } from "../../core/lease/longest-ttl.js";
import { ByteBudget } from "../../kernel/byte-budget.js";
import type { CommandOf } from "../../kernel/command/command.js";
import { type CommandResult, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { freeDedupeKey } from "./dedupe-keys.js";
import { CLAIM_LEASE } from "./due.js";
import { itemBytes } from "./item.js";
import { capacityOf, claimsInWindow, withClaims } from "./rate.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";

// These limits affect the results of commands, so they are part of the log entry format.
const MAX_CLAIMED = 100;
/**
 * The claims per lease are limited because they all end in one step when the lease ends, and that
 * step must not take long.
 */
const MAX_CLAIMS_PER_LEASE = 1_000;

const NOTHING = { kind: "claimed", token: 0, count: 0, lease: "", ttlMs: 0 } as const;

export function applyQueueClaim(
  state: ReplicatedState,
  command: CommandOf<"queue.claim">,
): CommandResult {
  const { workQueues, clusterTimeMs: nowMs } = state;
  const { name, lease, limit, owner = "" } = command;
  if (limit === 0 || limit > MAX_CLAIMED) return invalid("limit");
  const refused =
    checkPlainName(state, name) ??
    (typeof lease === "string"
      ? checkHoldingLease(state, lease)
      : (checkNewLease(state, lease.id, lease.ttlMs) ?? checkOwnerAndLabels(state, owner, {})));
  if (refused !== null) return refused;

  const id = typeof lease === "string" ? lease : lease.id;
  const room = MAX_CLAIMS_PER_LEASE - workQueues.countClaims(id);
  if (room <= 0) return refuse("LEASE_FULL", { limit: MAX_CLAIMS_PER_LEASE });

  const queue = workQueues.get(name);
  if (queue === undefined || state.isQuiet) return NOTHING;
  const { settings } = queue;
  const rate = { settings, recentClaims: claimsInWindow(queue.record, nowMs) };
  const maxItems = Math.min(limit, room, queue.claimableWithoutRate, capacityOf(rate));
  if (maxItems === 0) {
    state.applying.out.itemsClaimed?.(name, id, 0);
    return NOTHING;
  }

  const made = typeof lease === "string" ? null : newLease(state, lease, CLAIM_LEASE, { owner });
  const growth = leaseCharge(state, made) + charged(state, 0, SURCHARGE.claim);
  const full = checkRoom(state, "coordination", growth);
  if (full !== null) return full;

  if (made !== null) addLease(state, made);
  recordTtl(state, id);
  const token = workQueues.counter + 1;
  const count = take(state, queue, id, Math.min(maxItems, claimsThatFit(state)));
  if (settings.rateLimit !== undefined)
    workQueues.setRecentClaims(queue, withClaims(rate, nowMs, count), nowMs);

  state.applying.out.itemsClaimed?.(name, id, token);
  state.applying.spend(count > 1 ? count * WORK.change : 0);
  return { kind: "claimed", token, count, lease: id, ttlMs: state.leases.get(id)?.ttlMs ?? 0 };
}

const claimsThatFit = (state: ReplicatedState): number =>
  state.entryFormat < SINCE.surcharges
    ? MAX_CLAIMED
    : Math.floor(freeBytes(state, "coordination") / SURCHARGE.claim);

/**
 * Claims up to `maxItems` items. Stops early if the response is full, but the first item always
 * fits.
 */
function take(state: ReplicatedState, queue: WorkQueue, lease: string, maxItems: number): number {
  const { workQueues, clusterTimeMs, limits } = state;
  const { maxRunMs } = queue.settings;
  const budget = new ByteBudget(limits.maxRangeBytes);
  for (let count = 0; count < maxItems; count++) {
    const id = queue.nextId;
    const item = id === undefined ? undefined : workQueues.item(queue, id);
    if (item === undefined || !budget.take(itemBytes(item))) return count;

    const token = workQueues.next();
    workQueues.noteClaim(queue, item, token);

    // Waits for a tenant's limit or at a low priority must not make all long waits look normal.
    const tenant = queue.tenants?.of(item);
    const isLimited = (tenant?.settings.rateLimit ?? tenant?.settings.maxClaimed) !== undefined;
    if (!isLimited && item.priority !== "low")
      state.hooks.recordWait(state, queue.name, item.sinceMs);

    transition(state, queue, item, {
      ...item,
      retryRank: 0,
      token,
      lease,
      attempt: item.attempt + 1,
      dueMs: maxRunMs === 0 ? 0 : clusterTimeMs + maxRunMs,
      sinceMs: clusterTimeMs,
    });
    freeDedupeKey(state, queue, item, "claimed");
  }
  return maxItems;
}
