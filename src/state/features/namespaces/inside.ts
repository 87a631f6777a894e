/**
 * Decides what belongs to a namespace. The state knows nothing of namespaces, so a namespace is
 * given as its prefix, with the slash.
 *
 * An object outside can have the namespace's own name. With the prefix `a/`:
 *
 *     the lock `a`            has the keys `a/000…42`, or `a/LEASE` for an etcd client
 *     the job `a`             claims a run with the lock `a/000…17`
 *     the partition set `a`   has the locks `a/0`, `a/1` and so on
 *
 * These keys and locks have the prefix, but are outside.
 */
import { isDirectory } from "../../core/kv/directory.js";
import type { KvRecord, SlotClaim } from "../../core/kv/record.js";
import type { LockQueue } from "../../core/lock/lock-queue.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import type { Mute } from "../diagnosis/mutes.js";
import { claimsOf } from "../queues/read.js";

export const namespaceOf = (prefix: string): string => prefix.slice(0, -1);

/** `0` is the character after the slash. */
export const namespaceEnd = (prefix: string): string => `${namespaceOf(prefix)}0`;

/** Returns the run that the lock stands for, or null for an ordinary lock. */
export function runOfLock({ kv }: ReadonlyState, queue: LockQueue | undefined): SlotClaim | null {
  const first = queue?.keyAt(0);
  return first === undefined ? null : (kv.get(first)?.request?.extra.claim ?? null);
}

export function isLockInside(state: ReadonlyState, prefix: string, name: string): boolean {
  if (!name.startsWith(prefix)) return false;
  if (!/^\d+$/.test(name.slice(prefix.length))) return true;
  if (isPartition(state, prefix, name)) return false;
  return runOfLock(state, state.lockQueues.get(name))?.job !== namespaceOf(prefix);
}

function isPartition({ partitions }: ReadonlyState, prefix: string, name: string): boolean {
  const index = Number(name.slice(prefix.length));
  const count = partitions.get(namespaceOf(prefix))?.count ?? 0;
  return index >>> 0 === index && index < count && name === `${prefix}${index}`;
}

/** Whether a job or a partition set outside has locks whose names have the prefix. */
export function hasLocksOutside(state: ReadonlyState, prefix: string): boolean {
  const own = namespaceOf(prefix);
  return state.partitions.get(own) !== undefined || isRunning(state, own);
}

export function isRunning({ lockQueues }: ReadonlyState, job: string): boolean {
  let isFound = false;
  lockQueues.eachClaimed(job, Number.MAX_SAFE_INTEGER, () => {
    isFound = true;
    return false;
  });
  return isFound;
}

/** Whether a key with the prefix is a request for a lock outside. */
export function isOutsideRequest(
  state: ReadonlyState,
  prefix: string,
  record: KvRecord | undefined,
): boolean {
  if (record === undefined || record.request === null) return false;
  const { name, extra } = record.request;
  const own = namespaceOf(prefix);
  return name === own || extra.claim?.job === own || isPartition(state, prefix, name);
}

/**
 * Returns the number of a lease's keys inside. Returns null if the lease has no key, claim or
 * membership of a partition set there.
 */
export function leaseKeysInside(
  state: ReadonlyState,
  prefix: string,
  lease: string,
): number | null {
  const isInside = (key: string): boolean => {
    if (!key.startsWith(prefix)) return false;
    const lock = state.kv.get(key)?.request?.name;
    return lock === undefined || isLockInside(state, prefix, lock);
  };
  const count = state.leaseKeys.sorted(lease, isInside).length;
  const isUsed =
    count > 0 ||
    claimsOf(state, lease).some(({ queue }) => queue.startsWith(prefix)) ||
    state.partitions.joinedBy(lease).some(name => name.startsWith(prefix));
  return isUsed ? count : null;
}

/** Includes the mutes that have expired. The number of mutes is small. */
export const mutesInside = (state: ReadonlyState, prefix: string): Mute[] =>
  state.mutes.values("", null).filter(({ subject, name }) => {
    if (subject === "lock" || subject === "election") return isLockInside(state, prefix, name);
    return subject !== "cluster" && subject !== "member" && name.startsWith(prefix);
  });

/**
 * Whether deleting a lock request could change something outside. The deletion also ends the other
 * parts of a multi-lock, and a lease that was created for the request.
 */
export const reachesOutside = (state: ReadonlyState, prefix: string, record: KvRecord): boolean =>
  // All parts of a multi-lock are on the same lease.
  ownsLease(state, record)
    ? holdsOutside(state, prefix, record.lease)
    : hasPartOutside(state, prefix, record);

export const hasPartOutside = (state: ReadonlyState, prefix: string, record: KvRecord): boolean =>
  partsOf(state, record).some(({ request }) => !isLockInside(state, prefix, request?.name ?? ""));

/** Whether the end of a lease could change something outside. */
export function holdsOutside(state: ReadonlyState, prefix: string, lease: string): boolean {
  const isOutside = (key: string): boolean => {
    if (!key.startsWith(prefix)) return true;
    const record = state.kv.get(key) as KvRecord;
    // A directory can contain any lock request.
    if (record.request === null) return isDirectory(record);
    return !isLockInside(state, prefix, record.request.name);
  };
  return (
    state.leaseKeys.some(lease, isOutside) ||
    claimsOf(state, lease).some(({ queue }) => !queue.startsWith(prefix)) ||
    state.partitions.joinedBy(lease).some(name => !name.startsWith(prefix))
  );
}

/** Roughly how many records {@link reachesOutside} examines. */
export const reachWork = (state: ReadonlyState, record: KvRecord): number =>
  ownsLease(state, record) ? state.leaseKeys.count(record.lease) : partsOf(state, record).length;

export const ownsLease = (state: ReadonlyState, record: KvRecord): boolean =>
  partsOf(state, record).some(({ request }) => request?.ownsLease === true);

/** Returns all requests of a multi-lock, or only the given request. */
export function partsOf(state: ReadonlyState, record: KvRecord): readonly KvRecord[] {
  const keys = state.multiLockKeysOf(record);
  return keys.length === 0 ? [record] : keys.map(key => state.kv.get(key) as KvRecord);
}
