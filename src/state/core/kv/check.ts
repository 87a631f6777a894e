/** Validates lengths, conditions, guards and leases before a key is written. Modifies nothing. */

import type { GuardRef } from "../../kernel/command/command.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { checkNotRestored, confirmedGrant, isRestoredLease } from "../lease/restored.js";
import { notHeld } from "../lock/grant-status.js";
import { checkSettings } from "../lock/settings.js";
import type { Conditions } from "./command-types.js";
import { type KvRecord, viewOf } from "./record.js";
import { DIGITS, isSequencedForm, lockNameOfNewKey, twentyDigits } from "./sequence.js";

/**
 * Reports an invalid parameter. The API has already validated the parameters, so this error occurs
 * only if a faulty node proposed the command.
 */
export function invalid(parameter: string): Refusal {
  return refuse("INVALID_PARAMETER", { parameter });
}

export function checkKey(state: ReplicatedState, key: string): Refusal | null {
  const limitBytes = state.limits.maxKeyBytes;
  if (key.length > limitBytes) return refuse("KEY_TOO_LARGE", { limitBytes });
  return key === "" ? invalid("key") : null;
}

export function checkName(state: ReplicatedState, name: string): Refusal | null {
  const limitBytes = state.limits.maxNameBytes;
  if (name.length > limitBytes) return refuse("KEY_TOO_LARGE", { limitBytes });
  return name === "" ? invalid("name") : null;
}

export function checkValue(state: ReplicatedState, value: string): Refusal | null {
  const limitBytes = state.limits.maxValueBytes;
  return value.length > limitBytes ? refuse("VALUE_TOO_LARGE", { limitBytes }) : null;
}

/**
 * The keys in a response may use this many times as many bytes as the values, because a response
 * can contain up to 100,000 keys.
 */
const KEYS_SHARE = 10;

/** A delete can return the deleted records. Checks that these records fit in the response. */
export function checkPrevRecordsFit(
  { limits, applying }: ReplicatedState,
  records: readonly KvRecord[],
): Refusal | null {
  const { maxRangeBytes: limitBytes } = limits;
  let values = 0;
  let keys = 0;
  for (const { key, value } of records) {
    values += value.length;
    keys += key.length;
  }
  const isTooLong = applying.format >= SINCE.resultKeyBytes && keys > KEYS_SHARE * limitBytes;
  return values > limitBytes || isTooLong ? refuse("RESULT_TOO_LARGE", { limitBytes }) : null;
}

/** Checks that the lease exists. */
export function checkLease(state: ReplicatedState, lease: string): Refusal | null {
  if (state.leases.has(lease)) return null;
  const ended = state.endedLeases.get(lease);
  if (ended !== undefined) return refuse("LEASE_ENDED", { lease, reason: ended.reason });
  return refuse("NO_SUCH_LEASE", { lease });
}

/** Checks that the lease may acquire a lock, a run, an item or a share. */
export const checkHoldingLease = (state: ReplicatedState, lease: string): Refusal | null =>
  checkLease(state, lease) ?? checkNotRestored(state, lease) ?? checkNotPrivate(state, lease);

/**
 * Rejects the private lease of a lock request. That lease ends with its request, and would take
 * everything else with it. The private lease of a key or of claimed items is safe, because it ends
 * only once it holds nothing.
 */
export function checkNotPrivate(state: ReplicatedState, lease: string): Refusal | null {
  if (state.applying.format < SINCE.unsharedPrivateLeases) return null;
  const key = state.leases.get(lease)?.belongsTo ?? "";
  if (key === "" || state.kv.get(key)?.request?.ownsLease !== true) return null;
  return invalidBecause(
    "lease",
    "this lease was created for another lock or run, and ends with it; create a lease with lease.grant, and use that lease for both",
  );
}

/** Checks that `more` keys can be attached to the lease. */
export function checkLeaseRoom(
  state: ReplicatedState,
  lease: string,
  more: number,
): Refusal | null {
  const limit = state.limits.maxKeysPerLease;
  return state.leaseKeys.count(lease) + more > limit ? refuse("LEASE_FULL", { limit }) : null;
}

/** Checks the rules for putting this key on this lease, apart from the put's own conditions. */
export function checkPut(
  state: ReplicatedState,
  prev: KvRecord | undefined,
  key: string,
  lease: string,
  revision: number,
): Refusal | null {
  if (prev !== undefined && prev.request !== null) {
    return lease === "" || lease === prev.lease ? null : refuse("ENTRY_PROTECTED", { key });
  }
  if (lease !== "") {
    const gone = checkLease(state, lease);
    if (gone !== null) return gone;
  }
  if (prev !== undefined) return null;
  if (isSequencedForm(key) && isReserved(state, key, revision)) {
    return refuse("RESERVED_NAME", { key });
  }
  return checkPlainKey(state, key, revision, lease);
}

/**
 * Whether a later `kv.append` could create this key, which is the case if the number at the end of
 * the key is a future revision. Before format 3, every number except the current revision was
 * reserved.
 */
function isReserved({ applying }: ReplicatedState, key: string, revision: number): boolean {
  const present = twentyDigits(revision);
  return applying.format < SINCE.pastRevisionSuffix
    ? !key.endsWith(present)
    : key.slice(-DIGITS) > present;
}

/**
 * Rejects a plain put whose key would join a semaphore's queue. A client that creates its lock
 * request with a plain put (etcd's lock recipe) does not know about permits and would consider
 * itself the only holder. The lease must pass the same checks as in `lock.acquire`.
 */
export function checkPlainKey(
  state: ReplicatedState,
  key: string,
  revision: number,
  lease: string,
): Refusal | null {
  const queue = lockNameOfNewKey(key, revision, lease);
  if (queue === "") return null;
  return (
    checkNotRestored(state, lease) ??
    checkNotPrivate(state, lease) ??
    checkSettings(state, queue, "exclusive", 0) ??
    (isSequencedForm(key) ? null : checkNotQuiet(state))
  );
}

/**
 * A client of etcd's lock recipe waits for no grant. It holds the lock as soon as its key is the
 * oldest, so only rejecting the key keeps the client out during the quiet time.
 */
function checkNotQuiet(state: ReplicatedState): Refusal | null {
  if (!state.isQuiet || state.applying.format < SINCE.quietEtcdLocks) return null;
  return refuse("UNAVAILABLE", { quietForMs: state.quietTime.untilMs - state.clusterTimeMs });
}

/** Returns `NOT_HELD` if the guard's grant is not held, or `NOT_CLAIMED` for a lost claim. */
export function checkGuard(state: ReplicatedState, guard: GuardRef | undefined): Refusal | null {
  if (guard === undefined) return null;
  if ("queue" in guard) {
    const { queue: name, token } = guard;
    const item = state.workQueues.claimedIn(name, token);
    const isClaimed = item !== undefined && !isRestoredLease(state, item.lease);
    return isClaimed ? null : refuse("NOT_CLAIMED", { name, token });
  }
  const found = confirmedGrant(state, guard);
  return found.held === null ? notHeld(found.reason, found.currentToken, guard) : null;
}

/** Checks the guard, and then the conditions on one key. */
export function checkConditions(
  state: ReplicatedState,
  conditions: Conditions,
  record: KvRecord | undefined,
): Refusal | null {
  const { prevExist, prevRevision, prevValue } = conditions;
  const unguarded = checkGuard(state, conditions.heldBy);
  if (unguarded !== null) return unguarded;
  const holds =
    (prevExist === undefined || prevExist === (record !== undefined)) &&
    (prevRevision === undefined || prevRevision === (record?.modRevision ?? 0)) &&
    (prevValue === undefined || prevValue === record?.value);
  if (holds) return null;
  const { revision } = state;
  const current = record === undefined ? {} : { current: viewOf(record) };
  return refuse("CONDITION_FAILED", { ...current, revision });
}

/** Checks the name of a work queue or a sequence. */
export function checkPlainName({ limits }: ReplicatedState, name: string): Refusal | null {
  return name === "" || name.length > limits.maxOwnerBytes ? invalid("name") : null;
}

/** Like `invalid`, with an explanation. The text is stored, so it is part of the entry format. */
export const invalidBecause = (parameter: string, problem: string): Refusal =>
  refuse("INVALID_PARAMETER", { parameter, problem });
