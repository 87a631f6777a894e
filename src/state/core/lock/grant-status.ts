/** Finds the request that a client names, and returns its status. */
import { ByteBudget } from "../../kernel/byte-budget.js";
import type { GrantRef } from "../../kernel/command/command.js";
import { type EndReason, type Refusal, refuse } from "../../kernel/command/result.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import {
  type ActiveRequest,
  type Asked,
  isActiveRequest,
  type KvRecord,
  type LockRequest,
  labelBytes,
} from "../kv/record.js";
import { DIGITS, isSequencedForm, lastSegment } from "../kv/sequence.js";
import { grantOf, tokenOf } from "./admit.js";
import type { GrantedResult, RequestEndedResult, WaitingResult } from "./declarations.js";
import type { EndedRequest } from "./ended.js";
import type { AskedView, LockRequestView } from "./views.js";

/** These limits affect the results of commands. Changing them would make replicas diverge. */
const HOLDERS_SHOWN = 16;
const HOLDERS_SHOWN_BYTES = 32_768;
/** The fixed size that each request adds to a response, apart from its strings. */
const REQUEST_BYTES = 96;

/** Matches the last segment of a request key that ends in its lease id. */
const LEASE_ID = /^[1-9a-f][0-9a-f]{0,15}$/;

export type GrantLookup =
  | { readonly held: KvRecord; readonly request: LockRequest }
  | {
      readonly held: null;
      /** `ambiguous` means that the grant was named by a token that several readers may share. */
      readonly reason: EndReason | "waiting" | "never" | "ambiguous";
      /** The token of the current holder. */
      readonly currentToken: number | undefined;
      /** The request's record if the request is still waiting, otherwise null. */
      readonly waiting: KvRecord | null;
      /** How the request ended, or null if that is not remembered. */
      readonly ended: EndedRequest | null;
    };

/** Returns the refusal for a command that refers to a grant that is not held. */
export function notHeld(
  reason: string,
  currentToken: number | undefined,
  grant: GrantRef,
): Refusal {
  if (reason === "ambiguous") return refuse("AMBIGUOUS_GRANT", grantDetails(grant));
  return refuse("NOT_HELD", currentToken === undefined ? { reason } : { reason, currentToken });
}

export function grantDetails(grant: GrantRef): Readonly<Record<string, unknown>> {
  return "key" in grant ? { key: grant.key } : { name: grant.name, token: grant.token };
}

/**
 * Finds a request that is waiting or granted. Readers share a token, so a reader's request can be
 * found only by its key.
 */
export function findRequest(state: ReadonlyState, grant: GrantRef): ActiveRequest | undefined {
  const record = recordOf(state, grant);
  if (!isActiveRequest(record)) return undefined;
  return "token" in grant && record.request.mode === "shared" ? undefined : record;
}

/** Unlike `findRequest`, this also finds a request in its lock delay. */
export function recordOf(state: ReadonlyState, grant: GrantRef): KvRecord | undefined {
  if ("key" in grant) return state.kv.get(currentKey(state, grant.key));
  const key = state.lockQueues.get(grant.name)?.keyOfToken(grant.token);
  return key === undefined ? undefined : state.kv.get(key);
}

export function grantStatus(state: ReadonlyState, grant: GrantRef): GrantLookup {
  const record = findRequest(state, grant);
  if (record?.request.granted === true) {
    return { held: record, request: record.request };
  }
  const name = "key" in grant ? lockNameOf(grant.key) : grant.name;
  const currentToken = currentTokenOf(state, name);
  if (record !== undefined) {
    return { held: null, reason: "waiting", currentToken, waiting: record, ended: null };
  }
  const ended = endedOf(state, grant) ?? null;
  const reason = isAmbiguous(state, grant, ended)
    ? "ambiguous"
    : ended !== null
      ? ended.reason
      : absentReason(state, grant);
  return { held: null, reason, currentToken, waiting: null, ended };
}

/**
 * Whether the grant was named by a token that several readers may share. The token stays ambiguous
 * after the first reader has left, because the other readers keep using that reader's create
 * revision as their token.
 */
function isAmbiguous(state: ReadonlyState, grant: GrantRef, ended: EndedRequest | null): boolean {
  if ("key" in grant) return false;
  if (ended !== null) return ended.isShared;
  return recordOf(state, grant)?.request?.mode === "shared";
}

/**
 * Returns the first request of a queue if that request is active. The first request is normally the
 * holder.
 */
export function headRecord(state: ReadonlyState, name: string): ActiveRequest | undefined {
  const key = state.lockQueues.get(name)?.keyAt(0);
  const record = key === undefined ? undefined : state.kv.get(key);
  return isActiveRequest(record) ? record : undefined;
}

function currentTokenOf(state: ReadonlyState, name: string): number | undefined {
  const queue = state.lockQueues.get(name);
  // If the first reader is in its lock delay, readers behind it may still hold the lock.
  for (let at = 0; queue !== undefined && at < Math.min(queue.granted, HOLDERS_SHOWN); at++) {
    const key = queue.keyAt(at);
    const record = key === undefined ? undefined : state.kv.get(key);
    if (isActiveRequest(record)) return tokenOf(record);
  }
  return undefined;
}

function endedOf(state: ReadonlyState, grant: GrantRef): EndedRequest | undefined {
  if ("key" in grant) return state.endedRequests.byKey(grant.key);
  return state.endedRequests.byToken(grant.name, grant.token);
}

/**
 * Returns the reason to report for a request that is neither active nor remembered. The reason is
 * `forgotten` if a request with the grant's token may have been forgotten, and `never` otherwise.
 */
function absentReason(state: ReadonlyState, grant: GrantRef): "forgotten" | "never" {
  const { forgottenToken } = state.endedRequests;
  if ("token" in grant) {
    return grant.token > 0 && grant.token <= forgottenToken ? "forgotten" : "never";
  }
  const { key } = grant;
  if (lockNameOf(key) === "") return "never";
  if (isSequencedForm(key)) {
    return absentReason(state, { name: "", token: Number(key.slice(-DIGITS)) });
  }
  return LEASE_ID.test(key.slice(lastSegment(key))) && forgottenToken > 0 ? "forgotten" : "never";
}

/** Returns the lock name in a request's key, or "" if the key cannot belong to a request. */
export function lockNameOf(key: string): string {
  return key.slice(0, Math.max(lastSegment(key) - 1, 0));
}

/**
 * Given any key that a request has ever had, returns the request's current key. If the request has
 * ended, returns a key under which the ended request is remembered. The original key works no
 * matter how often the request was requeued.
 */
export function currentKey(state: ReadonlyState, key: string): string {
  const current = state.movedKey(key);
  if (isActiveRequest(state.kv.get(current))) return current;
  const ended = state.endedRequests.byKey(key);
  return ended?.reason === "moved" && ended.originalKey !== ""
    ? state.movedKey(ended.originalKey)
    : current;
}

/**
 * Returns the current status of a request by key. A retried acquire receives this status as its
 * response.
 */
export function requestStatus(
  state: ReadonlyState,
  key: string,
): GrantedResult | WaitingResult | RequestEndedResult {
  const now = currentKey(state, key);
  const record = state.kv.get(now);
  if (isActiveRequest(record)) return activeStatusOf(state, record, record.request);
  const ended = state.endedRequests.byKey(now);
  if (ended === undefined) return { kind: "entryEnded", key, reason: "forgotten", granted: false };
  return { kind: "entryEnded", key, reason: ended.reason, granted: ended.held };
}

export function activeStatusOf(
  state: ReadonlyState,
  record: KvRecord,
  request: LockRequest,
): GrantedResult | WaitingResult {
  const { key, lease } = record;
  if (request.granted) return { kind: "granted", grant: grantOf(state, record, request) };
  const position = positionOf(state, record, request);
  const ttlMs = state.leases.get(lease)?.ttlMs ?? 0;
  const { name, enteredMs } = request;
  return { kind: "waiting", name, key, lease, ttlMs, position, enteredMs };
}

/**
 * Returns the position of a waiting request, where 1 is next. For a multi-lock, returns the highest
 * of its positions in all its queues.
 */
export function positionOf(state: ReadonlyState, record: KvRecord, request: LockRequest): number {
  const { extra, name } = request;
  if (extra.multiLockKeys.length === 0) return positionIn(state, record, name);
  return deepestPosition(state, record, request).position;
}

/**
 * Like `positionOf`, but also returns the name of the lock. If a multi-lock has its highest
 * position in several queues, a lock that is currently held is preferred.
 */
export function deepestPosition(
  state: ReadonlyState,
  record: KvRecord,
  { name }: LockRequest,
): { readonly name: string; readonly position: number } {
  const multiLockKeys = state.multiLockKeysOf(record);
  if (multiLockKeys.length === 0) return { name, position: positionIn(state, record, name) };
  let furthest = { name, position: 0, isHeld: false };
  for (const key of multiLockKeys) {
    const part = state.kv.get(key);
    if (part === undefined || part.request === null) continue;
    const { name: queue } = part.request;
    const place = {
      name: queue,
      position: positionIn(state, part, queue),
      isHeld: isHeld(state, queue),
    };
    const isAsFar = place.position === furthest.position && place.isHeld && !furthest.isHeld;
    if (place.position > furthest.position || isAsFar) furthest = place;
  }
  return furthest;
}

function isHeld(state: ReadonlyState, name: string): boolean {
  return (state.lockQueues.get(name)?.granted ?? 0) > 0;
}

function positionIn(state: ReadonlyState, record: KvRecord, name: string): number {
  const queue = state.lockQueues.get(name);
  return queue === undefined ? 0 : Math.max(1, queue.rank(record) - queue.granted + 1);
}

export function requestViewOf(record: KvRecord, request: LockRequest): LockRequestView {
  const { granted, owner, labels, actor, mode, extra } = request;
  return {
    key: record.key,
    token: tokenOf(record),
    lease: record.lease,
    ...(owner === "" ? {} : { owner }),
    ...(labels === null ? {} : { labels }),
    ...(actor === "" ? {} : { actor }),
    value: record.value,
    sinceMs: granted ? request.grantedMs : request.enteredMs,
    sinceWallMs: granted ? request.grantedWallMs : request.enteredWallMs,
    privateLease: request.ownsLease,
    ...(mode === "exclusive" ? {} : { mode }),
    ...(extra.progress === "" ? {} : { progress: extra.progress }),
    ...(extra.progressMs === 0 ? {} : { progressMs: extra.progressMs }),
    ...(extra.asked === null ? {} : { asked: askedView(extra.asked) }),
    ...endView(record, extra.deadlineMs),
  };
}

function askedView({ by, why, untilMs, to, breaks, stop }: Asked): AskedView {
  const view = { by, why, untilMs, ...(to === "" ? {} : { to }), ...(breaks ? { breaks } : {}) };
  return stop ? { ...view, stop } : view;
}

function endView(record: KvRecord, deadlineMs: number) {
  if (deadlineMs === 0) return {};
  return record.lease === "" ? { shutUntilMs: deadlineMs } : { endsMs: deadlineMs };
}

export const holdersBudget = (): ByteBudget => new ByteBudget(HOLDERS_SHOWN_BYTES);

/** Returns the first holders of a lock, as shown in errors and listings. */
export function holderViews(
  state: ReadonlyState,
  name: string,
  budget: ByteBudget = holdersBudget(),
): LockRequestView[] {
  const granted = state.lockQueues.get(name)?.granted ?? 0;
  return requestViews(state, name, 0, Math.min(granted, HOLDERS_SHOWN), budget);
}

/** Returns the requests of a queue starting at `position`, as many as the limits allow. */
export function requestViews(
  state: ReadonlyState,
  name: string,
  position: number,
  limit: number,
  budget: ByteBudget,
): LockRequestView[] {
  const views: LockRequestView[] = [];
  for (const key of state.lockQueues.get(name)?.keys(position, limit) ?? []) {
    const record = state.kv.get(key);
    if (record === undefined || record.request === null) continue;
    if (!budget.take(viewBytes(record, record.request))) break;
    views.push(requestViewOf(record, record.request));
  }
  return views;
}

/**
 * The size of a request in a response. The request's value is not counted, because listings omit
 * values.
 */
function viewBytes({ key, lease }: KvRecord, request: LockRequest): number {
  const { owner, labels, actor, extra } = request;
  const { progress, asked } = extra;
  const own = REQUEST_BYTES + key.length + lease.length + owner.length + actor.length;
  const textBytes = labels === null ? progress.length : progress.length + labelBytes(labels);
  if (asked === null) return own + textBytes;
  return own + textBytes + asked.by.length + asked.why.length + asked.to.length;
}
