/**
 * Takes away what a user holds without permission after a revocation. The user's waits are
 * cancelled immediately. Held locks are broken a minute later, and claimed queue items are returned
 * at the same time. During that minute the holder is asked to release, and a permission that was
 * revoked by mistake can be granted again:
 *
 *     12:00:00  `role revoke`: ana may no longer lock "jobs/" and is asked to release jobs/42
 *     12:00:40  `role grant`: she has the permission again and keeps the lock
 *
 * Without this grace period, one wrong command could break all the locks of a fleet. The user's
 * workers leave their partition sets immediately, because their waits are cancelled.
 *
 * The holder of a lengthened lease gets no notice, and relies on the TTL of its last renewal. After
 * the minute, its lock is therefore broken with that TTL as a further grace period.
 */

import { missingPermission } from "../core/access/held-permissions.js";
import { FROM_START, REVOKED_BY, type Revocation } from "../core/access/revocations.js";
import { NEED } from "../core/access/verbs.js";
import { isActiveRequest } from "../core/kv/record.js";
import { removeInSteps } from "../core/kv/remove.js";
import { forgetNotice, giveNotice, scheduleBreak } from "../core/lock/yield-and-break.js";
import { leaveForbiddenSets } from "../features/partitions/leave.js";
import { fail } from "../features/queues/changes.js";
import { endClaimLease } from "../features/queues/due.js";
import { reportLostClaim } from "../features/queues/reports.js";
import { SINCE } from "../kernel/formats.js";
import type { Steps } from "../kernel/steps.js";
import { WORK } from "../kernel/work.js";
import type { ReplicatedState } from "./replicated-state.js";

// These limits affect the results of commands, so they are part of the log entry format.
const LEASES_AT_ONCE = 100;
/**
 * The work budget for revocations in one log entry, in addition to the budget for the entry's
 * commands. When an entry resumes the check of a lease, it first spends one unit of work on each
 * key of that lease. The budget is twice the maximum number of keys on a lease, so that some budget
 * is always left for the check itself.
 */
const MAX_WORK = 20_000;

/** Processes the revocations that are due, up to the budget for one entry. */
export function* endRevocations(state: ReplicatedState): Steps {
  const { access, applying, clusterTimeMs } = state;
  const before = applying.work;
  while (applying.work - before < MAX_WORK) {
    const revocation = access.revocations.due(clusterTimeMs);
    if (revocation === undefined) return;
    if (access.mode === "on") yield* checkSome(state, revocation, before + MAX_WORK);
    else access.revocations.remove(revocation);
  }
}

function* checkSome(state: ReplicatedState, revocation: Revocation, untilWork: number): Steps {
  const { access, applying, leases, workQueues } = state;
  const owned = leases.ownedBy(revocation.user, revocation.from, LEASES_AT_ONCE);
  applying.spend(WORK.change);
  for (const lease of owned) {
    const reached = yield* checkLocks(state, lease, revocation, untilWork);
    if (reached !== null) {
      access.revocations.put({ ...revocation, from: lease, afterKey: reached });
      return;
    }
    // Before format 5, examining a lease without keys, or a claim that the user may keep, did not
    // count as work.
    if (applying.format >= SINCE.revocationWork)
      applying.spend((1 + workQueues.countClaims(lease)) * WORK.record);
    leaveForbiddenSets(state, lease);
    if (!revocation.isAsking) checkClaims(state, lease);
    access.revocations.put({ ...revocation, from: `${lease}\0`, afterKey: "" });
    if (applying.work >= untilWork) return;
  }
  if (owned.length === LEASES_AT_ONCE) return;
  if (revocation.isAsking)
    access.revocations.put({ ...revocation, isAsking: false, ...FROM_START });
  else access.revocations.remove(revocation);
}

/**
 * Checks the lock requests on a lease. If the budget runs out, returns the last key that was
 * checked. Returns null if all keys were checked.
 */
function* checkLocks(
  state: ReplicatedState,
  lease: string,
  { isAsking, endMs, from, afterKey }: Revocation,
  untilWork: number,
): Steps<string | null> {
  const keys = state.leaseKeys.sorted(lease);
  state.applying.spend(keys.length * WORK.record);
  let reached = lease === from ? afterKey : "";
  for (const key of keys) {
    if (key <= reached) continue;
    if (state.applying.work >= untilWork) return reached;
    reached = key;
    const record = state.kv.get(key);
    // The request may have been removed together with an earlier key.
    if (!isActiveRequest(record)) continue;
    const multiLockKeys = state.multiLockKeysOf(record);
    // A request for several locks is checked only once.
    if (multiLockKeys.length > 0 && multiLockKeys[0] !== key) continue;
    const names = multiLockKeys.length === 0 ? [record.request.name] : state.namesOf(multiLockKeys);
    const why = missingPermission(state, lease, NEED.lock, names);
    const { granted } = record.request;
    const holder = state.leases.get(lease);
    const isLengthened = granted && holder?.isLengthened === true;
    if (isLengthened && record.request.extra.asked?.breaks === true) continue;
    if (why === null) {
      if (granted && !isAsking) forgetNotice(state, record, REVOKED_BY);
    } else if (granted && isAsking) {
      state.applying.spend(WORK.endedKey);
      giveNotice(state, record, { by: REVOKED_BY, why }, endMs);
    } else if (isLengthened) {
      state.applying.spend(WORK.endedKey);
      scheduleBreak(state, record, holder.ttlMs, { by: REVOKED_BY, why }, null);
    } else {
      // Removing the request usually ends a lease as well.
      state.applying.spend(2 * WORK.endedKey);
      state.beginWrite();
      const broken = { cause: "broken", blame: { by: REVOKED_BY, why }, isDenied: true } as const;
      yield* removeInSteps(state, record, granted ? broken : { cause: "cancelled" });
    }
  }
  return null;
}

/**
 * Finds the lease's claimed items that the lease's user may no longer work on, and returns those
 * items to their queues. Returning an item does not count as a failed attempt.
 */
function checkClaims(state: ReplicatedState, lease: string): void {
  const { applying, workQueues } = state;
  for (const token of workQueues.tokensOf(lease)) {
    const item = workQueues.claimed(token);
    if (item === undefined) continue;
    const queue = workQueues.ofItem(item);
    if (missingPermission(state, lease, NEED.work, [queue.name]) === null) continue;
    applying.spend(WORK.endedKey);
    reportLostClaim(state, queue, item, "denied");
    fail(state, queue, item, { outcome: "return" });
    endClaimLease(state, lease);
  }
}
