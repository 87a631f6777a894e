/**
 * The primitives that modify one key and update everything that depends on the key: its lease, its
 * lock queue, the history, the byte count and the events. Callers must have validated the change,
 * because these functions reject nothing.
 */

import { assert } from "../../../base/assert.js";
import { SINCE } from "../../kernel/formats.js";
import type { RequestEnd } from "../../kernel/output.js";
import type { Steps } from "../../kernel/steps.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { REVOKED_BY } from "../access/revocations.js";
import { countRecord, leaseBytes } from "../budget/size.js";
import { EndedLease } from "../lease/lease.js";
import { recordTtl } from "../lease/longest-ttl.js";
import { ALWAYS, noticeMsOf } from "../lease/timed-holds.js";
import { type Blame, EndedRequest } from "../lock/ended.js";
import type { LockQueue } from "../lock/lock-queue.js";
import { type Cause, Change } from "../watch/change.js";
import { BLOCK, plainBytes } from "./bulk.js";
import type { PutCause } from "./command-types.js";
import { DEFAULTS, type KvRecord, type LockRequest } from "./record.js";
import type { Removal } from "./removal.js";

/** Replaces `prev` (undefined for a new key) with `record`, as one change of the current write. */
export function putRecord(
  state: ReplicatedState,
  prev: KvRecord | undefined,
  record: KvRecord,
  cause: PutCause | "put" = "put",
): void {
  state.kv.set(record.key, record);
  countRecord(state, record, 1);
  if (prev !== undefined) countRecord(state, prev, -1);
  const before = prev === undefined ? "" : prev.lease;
  if (before !== record.lease) {
    if (before !== "") state.leaseKeys.delete(before, record.key);
    if (record.lease !== "") state.leaseKeys.add(record.lease, record.key);
  }
  reportChange(state, cause, record.key, record, prev ?? null);
  if (prev === undefined && record.request !== null) enterQueue(state, record, record.request);
  if (prev !== undefined && before !== record.lease) leavePrivateLease(state, prev);
}

/**
 * If a plain key is leaving its private lease, records the lease so that it can be ended when the
 * command finishes.
 */
function leavePrivateLease({ applying, leases }: ReplicatedState, { key, lease }: KvRecord): void {
  if (lease !== "" && leases.get(lease)?.belongsTo === key)
    applying.detachedPrivateLeases.push(lease);
}

/** Ends a grant, but keeps its request in the queue without a lease until the lock delay ends. */
export function startLockDelay(state: ReplicatedState, record: KvRecord, delayMs: number): void {
  const { request, key, lease } = record;
  assert(request !== null, "only a lock request has a lock delay");
  const deadlineMs = state.clusterTimeMs + delayMs;
  const { permits, sharedToken } = request.extra;
  const staying = record.rewritten(state.revision, {
    lease: "",
    request: request.with({
      actor: "",
      ownsLease: false,
      extra: { ...DEFAULTS, permits, sharedToken, deadlineMs },
    }),
  });
  state.waitGraph.leave(record);
  forgetMoves(state, record, request);
  state.lockQueues.get(request.name)?.forgetActor(record);
  state.kv.set(key, staying);
  countRecord(state, staying, 1);
  countRecord(state, record, -1);
  state.leaseKeys.delete(lease, key);
  state.timedGrants.delete(lease, key);
  state.deadlines.set(key, deadlineMs);
  reportChange(state, "put", key, staying, record);
  reportEnd(state, record, request, { cause: "expired" });
}

/** Removes a request that is about to be requeued. Its lease stays live. */
export function removeForMove(state: ReplicatedState, record: KvRecord, movedTo: string): void {
  removeOne(state, record, { cause: "moved", movedTo });
}

/**
 * Ends a lease, its claims on queue items and its membership of partition sets. The lease's keys
 * and directories must already have been removed.
 */
export function closeLease(state: ReplicatedState, id: string, { cause }: Removal): void {
  const lease = state.leases.get(id);
  assert(lease !== undefined, "only a live lease can end");
  state.leases.delete(id);
  state.bytes -= leaseBytes(lease);
  state.hooks.leaseEnded(state, id);
  state.endedLeases.push(new EndedLease(id, cause, state.clusterTimeMs));
  state.dedup.leaseEnded(id, state.clusterTimeMs, state.limits);
  state.applying.out.leaseEnded(lease, cause);
}

/** Removes only this key. The caller handles the cascade; see `ending.ts`. */
export function removeOne(state: ReplicatedState, record: KvRecord, removal: Removal): void {
  state.kv.delete(record.key);
  removed(state, record, removal);
}

/** Removes consecutive plain keys. No other key may exist between the first and the last record. */
export function* removePlain(state: ReplicatedState, records: readonly KvRecord[]): Steps {
  const [first] = records;
  const last = records.at(-1);
  if (first === undefined || last === undefined) return;
  state.kv.deleteRange(first.key, `${last.key}\0`);
  for (let at = 0; at < records.length; at += BLOCK) {
    removedPlain(state, records.slice(at, at + BLOCK));
    yield;
  }
}

function removedPlain(state: ReplicatedState, records: readonly KvRecord[]): void {
  state.bytes -= plainBytes(records);
  for (let at = 0; at < records.length; at++) {
    const record = records[at] as KvRecord;
    reportChange(state, "deleted", record.key, null, record);
    if (record.lease === "") continue;
    state.leaseKeys.delete(record.lease, record.key);
    leavePrivateLease(state, record);
  }
}

function removed(state: ReplicatedState, record: KvRecord, removal: Removal): void {
  countRecord(state, record, -1);
  if (record.lease !== "") state.leaseKeys.delete(record.lease, record.key);
  reportChange(state, removal.cause, record.key, null, record);
  if (record.request !== null) leaveQueue(state, record, record.request, removal);
  else leavePrivateLease(state, record);
}

function reportChange(
  state: ReplicatedState,
  cause: Cause,
  key: string,
  record: KvRecord | null,
  prev: KvRecord | null,
): void {
  const change = new Change(state.revision, state.applying.sub++, cause, key, record, prev);
  state.history.push(change);
  state.applying.out.wrote(change);
}

function enterQueue(state: ReplicatedState, record: KvRecord, request: LockRequest): void {
  const queue = indexRequest(state, record, request);
  recordTtl(state, record.lease);
  // A request that was granted on creation needs no check for grants at the end of the command.
  if (!request.granted) state.touch(queue);
}

/** Adds a request to its lock queue and the other indexes. Returns the queue. */
export function indexRequest(
  state: ReplicatedState,
  record: KvRecord,
  request: LockRequest,
): LockQueue {
  const queue = state.lockQueues.enter(record, request.name);
  const { deadlineMs, originalKey } = request.extra;
  if (record.lease !== "") state.waitGraph.enter(record, queue);
  if (deadlineMs > 0) indexDeadline(state, record, deadlineMs);
  if (originalKey !== "") state.moved.set(originalKey, record.key);
  return queue;
}

const breaksAt = ({ extra: { asked } }: LockRequest, deadlineMs: number): boolean =>
  asked?.breaks === true && asked.untilMs <= deadlineMs;

/** `record` must be the current record, in which the deadline is already set. */
export function indexDeadline(state: ReplicatedState, record: KvRecord, deadlineMs: number): void {
  state.deadlines.set(record.key, deadlineMs);
  const { key, lease, request } = record;
  if (lease === "" || request === null) return;
  const noticeMs = breaksAt(request, deadlineMs)
    ? ALWAYS
    : noticeMsOf(request.grantedMs, deadlineMs);
  state.timedGrants.set(lease, key, noticeMs);
}

function leaveQueue(
  state: ReplicatedState,
  record: KvRecord,
  request: LockRequest,
  removal: Removal,
): void {
  const queue = state.lockQueues.get(request.name);
  assert(queue !== undefined, "a lock request is in a queue");
  state.lockQueues.leave(record, queue);
  if (request.extra.deadlineMs > 0) {
    state.deadlines.delete(record.key);
    state.timedGrants.delete(record.lease, record.key);
  }
  forgetMoves(state, record, request);
  state.touch(queue);
  // A request without a lease was in its lock delay. The end of the grant was already reported when
  // the delay began.
  if (record.lease === "") return;
  state.waitGraph.leave(record);
  reportEnd(state, record, request, removal);
}

/** Removes the mapping from the request's original key. */
function forgetMoves({ moved }: ReplicatedState, { key }: KvRecord, { extra }: LockRequest): void {
  if (extra.originalKey !== "" && moved.get(extra.originalKey) === key)
    moved.delete(extra.originalKey);
}

/** Remembers how a request ended, and reports the corresponding event. */
function reportEnd(
  state: ReplicatedState,
  record: KvRecord,
  request: LockRequest,
  removal: Removal,
): void {
  const queue = state.lockQueues.get(request.name);
  assert(queue !== undefined, "a lock request is in a queue");
  const { granted } = request;
  const reason = removal.cause;
  const blame = removal.cause === "broken" ? removal.blame : pendingBreak(state, request, removal);
  if (request.extra.claim !== null) {
    const outcome = removal.cause === "released" ? (removal.outcome ?? null) : null;
    state.hooks.runClaimEnded(state, record, request.extra.claim, outcome, blame);
  }
  const token = record.createRevision;
  const since = granted ? request.grantedAt : request.entered;
  const ended = new EndedRequest({
    name: request.name,
    key: record.key,
    token,
    lease: record.lease,
    owner: request.owner,
    reason,
    held: granted,
    since,
    ended: state.now,
    mode: request.mode,
    sharedToken: request.extra.sharedToken,
    blame,
    originalKey: request.extra.originalKey,
    movedTo: removal.cause === "moved" ? removal.movedTo : "",
  });
  state.endedRequests.push(ended);
  // Only requests that were granted appear in the lock's recent history.
  if (ended.held) queue.addRecent(ended, state.limits.recentPerLine);
  const { name, extra } = request;
  // A grant that had to be asked for may have been hung. Runs of jobs have their own history.
  if (granted && extra.asked === null && extra.claim === null)
    state.hooks.recordHold(state, queue, ended);
  const { key, lease } = record;
  const fencingToken = extra.sharedToken > 0 ? extra.sharedToken : token;
  const { revision } = state;
  const heldMs = state.now.ms - since.ms;
  const plain: RequestEnd = { name, key, token: fencingToken, lease, reason, revision, heldMs };
  const end =
    extra.progressMs === 0
      ? plain
      : {
          ...plain,
          progress: extra.progress,
          progressAfterMs: extra.progressMs - since.ms,
          ...(extra.asked === null ? {} : { wasAsked: true as const }),
          ...(record.value === "" ? {} : { hasValue: true as const }),
        };
  const reported: RequestEnd =
    removal.cause === "broken" ? { ...end, ...withoutCause(removal) } : end;
  if (granted) state.applying.out.grantEnded(reported);
  else state.applying.out.waitEnded(reported);
}

/**
 * Returns the break that was pending when a holder gave up its grant. Holders stop a margin before
 * the deadline, so most breaks end in a release, and the lock's history must still explain why.
 */
function pendingBreak(
  state: ReplicatedState,
  { extra: { asked } }: LockRequest,
  { cause }: Removal,
): Blame | null {
  if (asked === null || state.applying.format < SINCE.pendingBreakRecorded) return null;
  if (cause !== "released" && cause !== "revoked") return null;
  return asked.breaks || asked.by === REVOKED_BY ? { by: asked.by, why: asked.why } : null;
}

const withoutCause = ({ cause: _cause, ...rest }: Extract<Removal, { cause: "broken" }>) => rest;
