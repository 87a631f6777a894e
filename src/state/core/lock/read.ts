/**
 * Functions that read lock queues. Each read takes O(log n) time, plus time proportional to the
 * size of its response.
 */

import { prefixEnd } from "../../../base/byte-string.js";
import { ByteBudget } from "../../kernel/byte-budget.js";
import type { GrantRef } from "../../kernel/command/command.js";
import type { EndReason } from "../../kernel/command/result.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { isActiveRequest } from "../kv/record.js";
import type { Blame, EndedRequest } from "./ended.js";
import {
  currentKey,
  deepestPosition,
  grantStatus,
  headRecord,
  holdersBudget,
  holderViews,
  positionOf,
  requestViewOf,
  requestViews,
} from "./grant-status.js";
import { type LockQueue, type QueuePosition, queuePositionOf } from "./lock-queue.js";
import { settingsViewOf } from "./settings.js";
import type { LockRequestView, SettingsView } from "./views.js";

/** The status of a grant. `request` is included only while the grant is held. */
export type GrantStatus =
  | {
      readonly held: true;
      readonly name: string;
      readonly request: LockRequestView;
      readonly ttlMs: number;
    }
  | {
      readonly held: false;
      /**
       * Why the grant is not held. `waiting` means that the request is still queued. `never` means
       * that no such grant existed. `ambiguous` means that the grant was identified by a token that
       * several readers may share.
       */
      readonly reason: EndReason | "waiting" | "never" | "ambiguous";
      /** The token of the current holder, if there is one. */
      readonly currentToken?: number;
      /** Who broke the lock and why, if it was broken. */
      readonly blame?: { readonly by: string; readonly why: string };
    };

/** A request that has left its queue. Times are cluster time. */
export interface EndedRequestView {
  readonly key: string;
  readonly token: number;
  readonly lease: string;
  readonly owner: string;
  readonly reason: EndReason;
  /** False if the request was never granted. */
  readonly held: boolean;
  /** When the request was granted or, if it was never granted, when it was queued. */
  readonly sinceMs: number;
  readonly endedMs: number;
  readonly endedWallMs: number;
  /** Who broke the lock and why or, if the reason is not `broken`, whose break was pending. */
  readonly blame?: Blame;
}

export interface LockQueueView {
  readonly name: string;
  readonly rule: SettingsView;
  /** The first holders. */
  readonly holders: readonly LockRequestView[];
  /** The total number of holders. */
  readonly holderCount: number;
  /** The first waiters, in order. */
  readonly waiters: readonly LockRequestView[];
  /** The total number of waiters. */
  readonly waiterCount: number;
  /** Recently ended grants, newest first. */
  readonly recent: readonly EndedRequestView[];
  /** A sample of the keys directly below the name that are not lock requests. */
  readonly ignored: readonly string[];
}

export interface LockQueueList {
  readonly queues: readonly {
    readonly name: string;
    readonly rule: SettingsView;
    /** The first holders. */
    readonly holders: readonly LockRequestView[];
    readonly holderCount: number;
    readonly waiterCount: number;
  }[];
  readonly more: boolean;
  /** The last name that was examined. It is set only if `more` is true. */
  readonly next?: string;
}

const MAX_IGNORED = 32;
/** The fixed size that each queue, ended request or key adds to a response. */
const QUEUE_BYTES = 128;
const ENDED_REQUEST_BYTES = 96;
const KEY_BYTES = 4;
/**
 * The number of keys that are examined in each range when searching for keys that are not lock
 * requests.
 */
const MAX_SEARCHED = 256;

export function checkGrant(state: ReadonlyState, grant: GrantRef): GrantStatus {
  const found = grantStatus(state, grant);
  if (found.held === null) {
    const { reason, currentToken, ended } = found;
    return {
      held: false,
      reason,
      ...(currentToken === undefined ? {} : { currentToken }),
      ...(ended?.reason === "broken" && ended.blame !== null ? { blame: ended.blame } : {}),
    };
  }
  const { held, request } = found;
  const ttlMs = state.leases.get(held.lease)?.ttlMs ?? 0;
  return { held: true, name: request.name, request: requestViewOf(held, request), ttlMs };
}

/**
 * Describes one lock. The response is filled in this order until it is full: holders, waiters,
 * ended requests, and keys that are not lock requests.
 */
export function inspectLock(
  state: ReadonlyState,
  name: string,
  maxWaiters: number,
  skip = 0,
): LockQueueView {
  const queue = state.lockQueues.get(name);
  const size = queue?.size ?? 0;
  const granted = queue?.granted ?? 0;
  const budget = new ByteBudget(state.limits.maxRangeBytes);
  return {
    name,
    rule: settingsViewOf(state, name),
    holders: requestViews(
      state,
      name,
      skip,
      Math.max(0, Math.min(granted - skip, maxWaiters)),
      budget,
    ),
    holderCount: granted,
    waiters: requestViews(state, name, granted + skip, maxWaiters, budget),
    waiterCount: size - granted,
    recent: takeWithinBudget(queue?.recent() ?? [], budget, endedRequestBytes).map(
      endedRequestView,
    ),
    ignored: takeWithinBudget(ignoredKeys(state, name), budget, key => KEY_BYTES + key.length),
  };
}

/**
 * Maps each lease that is used by the first `limit` requests to the position of that lease's first
 * request. The map is in queue order.
 */
export function leasesInQueue(
  state: ReadonlyState,
  name: string,
  limit: number,
): ReadonlyMap<string, QueuePosition> {
  const found = new Map<string, QueuePosition>();
  for (const key of state.lockQueues.get(name)?.keys(0, limit) ?? []) {
    const record = state.kv.get(key);
    if (record === undefined || record.lease === "" || found.has(record.lease)) continue;
    found.set(record.lease, queuePositionOf(record));
  }
  return found;
}

function takeWithinBudget<One>(
  all: readonly One[],
  budget: ByteBudget,
  bytesOf: (one: One) => number,
): readonly One[] {
  const end = all.findIndex(one => !budget.take(bytesOf(one)));
  return end < 0 ? all : all.slice(0, end);
}

function endedRequestBytes({ key, lease, owner, blame }: EndedRequest): number {
  const blameBytes = blame === null ? 0 : blame.by.length + blame.why.length;
  return ENDED_REQUEST_BYTES + key.length + lease.length + owner.length + blameBytes;
}

function endedRequestView(ended: EndedRequest): EndedRequestView {
  const { key, lease, owner, reason, held, sinceMs, endedMs, endedWallMs, blame } = ended;
  const token = ended.sharedToken > 0 ? ended.sharedToken : ended.token;
  const view = { key, token, lease, owner, reason, held, sinceMs, endedMs, endedWallMs };
  return blame === null ? view : { ...view, blame };
}

/**
 * Finds keys directly below the name that are not lock requests. In a long queue, the requests'
 * sequenced keys would use up the search limit. The search therefore samples three ranges
 * separately: before, among and after the sequenced keys, whose last segment starts with four
 * zeros.
 */
function ignoredKeys(state: ReadonlyState, name: string): string[] {
  const found: string[] = [];
  if (name === "") return found;
  searchIgnoredKeys(state, `${name}/`, `${name}/0000`, found);
  searchIgnoredKeys(state, `${name}/0000`, `${name}/0001`, found);
  searchIgnoredKeys(state, `${name}/0001`, `${name}0`, found);
  return found;
}

function searchIgnoredKeys(state: ReadonlyState, from: string, to: string, found: string[]): void {
  const start = from.lastIndexOf("/") + 1;
  let scanned = 0;
  state.kv.scan(from, to, (key, record) => {
    const direct = key.length > start && key.indexOf("/", start) < 0;
    if (direct && record.request === null) found.push(key);
    return ++scanned < MAX_SEARCHED && found.length < MAX_IGNORED;
  });
}

/** The maximum number of queues and holders that one read examines. */
const MAX_EXAMINED = 10_000;

/**
 * Lists non-empty lock queues by name. With `owner`, it lists only the locks that this owner holds.
 * The first queue is always included, whatever its size.
 */
export function listLocks(
  state: ReadonlyState,
  prefix: string,
  after: string,
  limit: number,
  owner: string | null = null,
  budget = new ByteBudget(state.limits.maxRangeBytes),
): LockQueueList {
  return listOf(state, visit => scanQueues(state, prefix, after, visit), { limit, owner, budget });
}

/** Like `listLocks`, for a page of the names that `listLockNames` has returned. */
export function listNamedLocks(
  state: ReadonlyState,
  names: readonly { readonly name: string }[],
  limit: number,
  owner: string | null,
): LockQueueList {
  const scan = (visit: Visitor): void => {
    for (const { name } of names) {
      const queue = state.lockQueues.get(name);
      if (queue !== undefined && !visit(queue)) return;
    }
  };
  return listOf(state, scan, { limit, owner, budget: new ByteBudget(state.limits.maxRangeBytes) });
}

export function listLockNames(
  state: ReadonlyState,
  prefix: string,
  { after, limit }: { readonly after: string; readonly limit: number },
  isListed: (name: string) => boolean,
): { readonly items: readonly { readonly name: string }[]; readonly more: boolean } {
  const items: { readonly name: string }[] = [];
  let more = false;
  scanQueues(state, prefix, after, ({ name, size }) => {
    if (size === 0 || !isListed(name)) return true;
    more = items.length >= limit;
    if (!more) items.push({ name });
    return !more;
  });
  return { items, more };
}

type Visitor = (queue: Pick<LockQueue, "name" | "size" | "granted">) => boolean;

function scanQueues(state: ReadonlyState, prefix: string, after: string, visit: Visitor): void {
  const from = after !== "" && after >= prefix ? `${after}\0` : prefix;
  state.lockQueues.scan(from, prefixEnd(prefix), visit);
}

interface Selection {
  readonly limit: number;
  readonly owner: string | null;
  readonly budget: ByteBudget;
}

function listOf(
  state: ReadonlyState,
  scan: (visit: Visitor) => void,
  { limit, owner, budget }: Selection,
): LockQueueList {
  const queues: LockQueueList["queues"][number][] = [];
  let more = false;
  let examined = 0;
  let last = "";
  scan(({ name, size, granted }) => {
    if (size === 0) return true;
    more = queues.length >= limit || examined >= MAX_EXAMINED;
    if (more) return false;
    examined += 1;
    if (owner !== null) {
      examined += Math.min(granted, MAX_EXAMINED);
      if (!holdsIn(state, name, owner)) {
        last = name;
        return true;
      }
    }
    const ofHolders = holdersBudget();
    const holders = holderViews(state, name, ofHolders);
    more = !budget.take(QUEUE_BYTES + name.length + ofHolders.takenBytes);
    if (more) return false;
    last = name;
    const settings = settingsViewOf(state, name);
    queues.push({
      name,
      rule: settings,
      holders,
      holderCount: granted,
      waiterCount: size - granted,
    });
    return true;
  });
  return { queues, more, ...(more ? { next: last } : {}) };
}

function holdsIn(state: ReadonlyState, name: string, owner: string): boolean {
  const queue = state.lockQueues.get(name);
  for (const key of queue?.keys(0, Math.min(queue.granted, MAX_EXAMINED)) ?? [])
    if (state.kv.get(key)?.request?.owner === owner) return true;
  return false;
}

/**
 * Returns 0 for a holder, 1 for the next waiter, and so on. Returns undefined if the request is not
 * queued.
 */
export function requestPosition(state: ReadonlyState, key: string): number | undefined {
  const record = state.kv.get(state.movedKey(key));
  if (!isActiveRequest(record)) return undefined;
  return record.request.granted ? 0 : positionOf(state, record, record.request);
}

/** Returns the first holder of a lock. In an election, this is the leader. */
export function firstHolder(state: ReadonlyState, name: string): LockRequestView | undefined {
  const record = headRecord(state, name);
  // The first request in the queue may not be granted yet, if it belongs to a multi-lock that is
  // waiting for other locks.
  return record?.request.granted === true ? requestViewOf(record, record.request) : undefined;
}

/**
 * Looks up the lock that blocks a request, and returns its first holder. If the request has several
 * names, the lock with the worst position is used.
 */
export function holderBefore(state: ReadonlyState, key: string): LockRequestView | undefined {
  const record = state.kv.get(currentKey(state, key));
  if (!isActiveRequest(record)) return undefined;
  return firstHolder(state, deepestPosition(state, record, record.request).name);
}
