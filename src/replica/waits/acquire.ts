/**
 * A call that acquires a lock, from its request to its response. The log decides which request is
 * granted, and whether a grant came before the end of a wait. The call only reacts to those
 * decisions. The entry points are in acquire-operations.ts. A call goes through these phases:
 *
 * `proposed`: the command has no result yet.
 * - If the command is rejected or no leader is found in time, the call fails.
 * - If the lock is granted, the phase becomes `granted`.
 * - If the request is queued, the call joins the pending waits and the phase becomes `queued`.
 * - If the caller cancels or disconnects, the request is cancelled as soon as it is queued.
 *
 * `queued`: the request is waiting in the lock's queue.
 * - If the lock is granted, the phase becomes `granted`.
 * - If the request ends because its lease ended, the call fails.
 * - If `waitMs` passes or the caller cancels, the call proposes `lock.cancel` and the phase becomes
 *   `cancelling`.
 * - If `pollMs` passes, the call responds with `waiting`. The request stays queued.
 * - If the caller disconnects, the call proposes `lock.cancel` and finishes. A request with an
 *   Idempotency-Key stays queued instead.
 *
 * `cancelling`: `lock.cancel` has been proposed.
 * - If the request is cancelled, the call fails with WAIT_TIMEOUT or CANCELLED.
 * - If the lock is granted first, the phase becomes `granted`.
 * - If the caller disconnects, the call finishes.
 *
 * `granted`: the call determines the remaining time of the lease, and the grant's deadline.
 * - If enough time remains, the call responds and the phase becomes `answered`.
 * - If less than `minRemainingMs` remains, the call releases the lock and then fails. If another
 *   copy may have delivered the grant, the call renews the lease instead.
 * - If the caller disconnects, the call releases the lock and finishes.
 *
 * `answered`: the response may still be on its way to the caller.
 * - If the caller disconnects, the call releases the lock and finishes.
 *
 * A caller "disconnects" if it leaves without receiving the response, as with an aborted HTTP
 * request. The lock is released on a disconnect only if the call is the only copy of its request.
 * A request with an identity can have other copies, and so can every `lock.wait`.
 *
 * The `answered` phase exists only on a connection without events, where the way in which the
 * connection is closed shows whether the response was sent. On other connections, the call finishes
 * as soon as it responds.
 */

import type { OperationName } from "holdfast-protocol";
import {
  type CommandResult,
  checkPermission,
  type EndReason,
  type Grant,
  grantDeadline,
  holderBefore,
  type LockRequestView,
  permissionsOf,
  type Refusal,
  requestPosition,
  requestStatus,
  type WaitingResult,
} from "../../state/index.js";
import type { ConnectionResource } from "../calls/connection-resources.js";
import { outcomeUnknown } from "../calls/failure.js";
import { grantedOf, holderOf } from "../calls/views.js";
import type { Caller, Failure } from "../coordinator/index.js";
import type { LeaseOutcomes } from "../leases/lease-rpc.js";
import type { Unanswered } from "../leases/lease-subscriptions.js";
import { type PendingCall, unexpectedResult } from "../operations/call.js";
import { askTimeLeft } from "../operations/lease.js";
import type { Proposer } from "../proposals/proposal.js";
import { type AcquireParams, acquireCommand, firstName } from "./acquire-command.js";
import {
  cannotRenew,
  notRenewed,
  queuedLeaseEnded,
  requestEnded,
  tooLittleLeft,
  waitCancelled,
  waitTimedOut,
} from "./acquire-failures.js";
import { adopt, mayBeGivenBack } from "./adoption.js";
import { DeadlineTiming } from "./deadline-timing.js";
import type { Waiter } from "./pending-waits.js";
import { waitFailure } from "./wait-failure.js";

/** `lock.acquire` and `election.campaign` have the same results, so they share this type. */
export type AcquireCall = Pick<
  PendingCall<"lock.acquire">,
  "core" | "connection" | "caller" | "context" | "denied" | "fail" | "refuse" | "succeed"
> & { readonly operation: OperationName; onCancel: (() => void) | null };

type CancelReason = "timeout" | "cancelled" | "disconnected";

type Phase =
  /** The command is proposed and has no result yet. `cancel` is set if the caller has given up. */
  | { readonly at: "proposed"; readonly cancel: CancelReason | null }
  | { readonly at: "queued"; readonly key: string; readonly lease: string }
  | {
      readonly at: "cancelling";
      readonly key: string;
      readonly lease: string;
      readonly why: CancelReason;
    }
  | { readonly at: "granted" | "answered"; readonly grant: Grant }
  | { readonly at: "done" };

const DONE: Phase = { at: "done" };
const FOREVER = Number.POSITIVE_INFINITY;

export class Acquire implements Proposer, Waiter, ConnectionResource {
  readonly waiterId: number;
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly #call: AcquireCall;
  readonly #params: AcquireParams;
  readonly #startedMs: number;
  readonly #pollAtMs: number;
  readonly #timing: DeadlineTiming;
  #waitUntilMs: number;
  #phase: Phase = { at: "proposed", cancel: null };
  #reportedPosition = 0;
  #unanswered: Unanswered | null = null;

  constructor(call: AcquireCall, params: AcquireParams) {
    this.#call = call;
    this.#params = params;
    this.waiterId = call.core.waits.nextWaiterId();
    this.#startedMs = call.core.time.nowMs();
    this.#timing = new DeadlineTiming(call, this.#startedMs);
    const { waitMs = 0, pollMs } = params;
    this.#waitUntilMs = waitMs < 0 ? FOREVER : this.#startedMs + waitMs;
    this.#pollAtMs = pollMs === undefined ? FOREVER : this.#startedMs + pollMs;
  }

  get caller(): Caller {
    return this.#call.caller;
  }

  get wantsPosition(): boolean {
    return this.#params.position === true && this.#call.connection.takesEvents;
  }

  get isOnlyCopy(): boolean {
    const { request, idempotencyKey } = this.#call.context;
    return !this.#onlyWaits && request === undefined && idempotencyKey === undefined;
  }

  /** True if another call created the request, possibly a call of another user. */
  get #onlyWaits(): boolean {
    return this.#call.operation === "lock.wait";
  }

  /** `begin` must start the work that eventually calls `applied` or `failed`. */
  start(begin: (acquire: this) => void): void {
    const { core, connection } = this.#call;
    const refused = waitFailure(this.#call, this.#params, "lock requests", core.waits.size);
    if (refused !== null) {
      this.#call.fail(refused);
      return;
    }
    connection.join(this);
    this.#call.onCancel = () => this.#cancel("cancelled");
    begin(this);
  }

  applied(result: CommandResult): void {
    // The result of `lock.wait` comes from a read rather than from an entry.
    if (!this.#onlyWaits) this.#timing.applied();
    switch (result.kind) {
      case "granted":
        this.granted(result.grant);
        break;
      case "waiting":
        this.#queued(result);
        break;
      case "entryEnded":
        this.ended(result.reason, result.granted);
        break;
      case "refused":
        this.#refuse(result);
        break;
      default:
        this.#fail(unexpectedResult(this.#call.operation, result.kind));
    }
  }

  failed(failure: Failure): void {
    this.#fail(failure);
  }

  granted(grant: Grant): void {
    const { core, connection } = this.#call;
    const before = this.#phase;
    if (connection.closed) {
      this.#finish();
      const isUnwanted = before.at === "proposed" && before.cancel === "disconnected";
      if (isUnwanted && this.isOnlyCopy) core.waits.release(grant.key);
      return;
    }
    this.#phase = { at: "granted", grant };
    this.#call.onCancel = null;
    if (!this.#onlyWaits || this.#mayUse(grant.lease)) connection.attach(grant.lease);
    if (this.#onlyWaits && mayBeGivenBack(core, grant)) {
      this.#adopt(grant);
      return;
    }
    if (this.#timing.isStale(grantDeadline(core.machine.state, grant.key))) {
      this.#holdYields(grant);
      this.#timing.refresh(() => this.#askRemaining(grant));
      return;
    }
    const nowMs = core.time.nowMs();
    const known = this.#hasOwnLease
      ? this.#fullTimeLeft(grant, nowMs, before)
      : core.subscriptions.remainingMs(grant.lease, grant.ttlMs, nowMs);
    if (known !== null && known >= this.#enoughMs) this.#answer(grant, known);
    else this.#askRemaining(grant);
  }

  #adopt(grant: Grant): void {
    const { core, caller } = this.#call;
    this.#holdYields(grant);
    const applied = (result: CommandResult): void => {
      const status = requestStatus(core.machine.state, grant.key);
      this.applied(status.kind === "granted" && result.kind === "refused" ? result : status);
    };
    adopt(core, grant, { caller, applied, failed: failure => this.#fail(failure) });
  }

  get #enoughMs(): number {
    return this.#params.minRemainingMs ?? 0;
  }

  /**
   * Returns a lower bound on the remaining time of the grant's private lease. Returns null if the
   * grant is not new (it came from a stored response or a snapshot), or if this node may have
   * learned about the grant late.
   */
  #fullTimeLeft(grant: Grant, nowMs: number, before: Phase): number | null {
    const { core } = this.#call;
    if (core.justGranted !== grant.lease) return null;
    if (core.log.leadership().serving) return grant.ttlMs;
    if (before.at !== "proposed") return null;
    return Math.max(0, grant.ttlMs - (nowMs - this.#startedMs));
  }

  cancelled(position: number, holders: readonly LockRequestView[]): void {
    this.#fail(this.#unfulfilled(position, holders));
  }

  ended(reason: EndReason, wasGranted: boolean): void {
    const phase = this.#phase;
    const name = firstName(this.#params);
    if (!wasGranted && reason === "cancelled") {
      const refused = this.#refusal();
      if (refused === null) this.#fail(this.#unfulfilled(0, []));
      else this.#refuse(refused);
    } else if (!wasGranted && (reason === "expired" || reason === "revoked")) {
      const known = "lease" in phase ? phase.lease : (this.#params.lease ?? null);
      this.#fail(queuedLeaseEnded(name, known, this.#hasOwnLease, reason));
    } else {
      this.#fail(requestEnded(name, reason, wasGranted));
    }
  }

  /** Returns the denial if the caller has lost the permission to wait, and otherwise null. */
  #refusal(): Refusal | null {
    const { core } = this.#call;
    if (core.machine.access.mode !== "on") return null;
    return checkPermission(core.machine.state, this.caller, acquireCommand(core, this.#params));
  }

  /**
   * The state machine ends the own requests of a user who loses the permission
   * (src/state/access/end-revocations.ts), so only a wait for another user's request fails here.
   */
  recheck(): void {
    const phase = this.#phase;
    if (!this.#onlyWaits || phase.at !== "queued") return;
    const isOwn = this.#call.core.machine.state.leases.get(phase.lease)?.user === this.caller.user;
    const denied = isOwn ? null : this.#call.denied();
    if (denied === null) return;
    this.#leaveQueued(phase.key);
    this.#fail(denied);
  }

  moved(key: string): void {
    if ("key" in this.#phase) this.#phase = { ...this.#phase, key };
  }

  cancelFailed(failure: Failure): void {
    this.#fail(
      outcomeUnknown(`cancelling the wait for ${firstName(this.#params)}: ${failure.message}`),
    );
  }

  due(nowMs: number): void {
    if (nowMs >= this.#waitUntilMs) this.#cancel("timeout");
    else if (nowMs >= this.#pollAtMs) this.#poll();
    else this.#call.core.waits.setDue(this, this.#nextDueMs);
  }

  reportPosition(position: number): void {
    const { core, connection, context } = this.#call;
    if (position === this.#reportedPosition || position === 0) return;
    this.#reportedPosition = position;
    const now = core.clusterNowMs();
    const head = holderBefore(core.machine.state, "key" in this.#phase ? this.#phase.key : "");
    connection.push({
      event: "position",
      id: context.id ?? 0,
      position,
      holders: head === undefined ? [] : [holderOf(head, now)],
    });
  }

  connectionClosed(abandon: boolean): void {
    const phase = this.#phase;
    const isUnwanted = abandon && this.#call.context.idempotencyKey === undefined;
    switch (phase.at) {
      case "granted":
      case "answered":
        this.#phase = DONE;
        this.#sendYields();
        if (abandon && this.isOnlyCopy) this.#call.core.waits.release(phase.grant.key);
        break;
      case "queued":
      case "cancelling":
        if (isUnwanted) this.#cancel("disconnected");
        else this.#leaveQueued(phase.key);
        break;
      case "proposed":
        if (isUnwanted) this.#cancel("disconnected");
        break;
      case "done":
        break;
    }
  }

  /**
   * True if the lease is private, which means that it is created for this grant and ends with the
   * grant.
   */
  get #hasOwnLease(): boolean {
    return this.#params.ttlMs !== undefined;
  }

  get #nextDueMs(): number {
    return Math.min(this.#waitUntilMs, this.#pollAtMs);
  }

  #queued(result: WaitingResult): void {
    const { core, connection, context } = this.#call;
    const { key, lease } = result;
    const cancel = this.#phase.at === "proposed" ? this.#phase.cancel : null;
    // The wait is counted from the first attempt, which may have used another connection. The
    // elapsed time is measured in the state's cluster time, because this node's estimate of the
    // cluster time may be far ahead.
    const waitedMs = Math.max(0, core.machine.clusterTimeMs - result.enteredMs);
    const nowMs = core.time.nowMs();
    this.#waitUntilMs = Math.min(this.#waitUntilMs, nowMs + this.#waitMs - waitedMs);
    const isLeft = connection.closed && cancel === null;
    if (isLeft && context.idempotencyKey === undefined) {
      // The request stays queued until its private lease or its client's lease ends.
      this.#phase = DONE;
      return;
    }
    this.#phase = { at: "queued", key, lease };
    core.waits.enter(result, this.#hasOwnLease, this, cancel === null ? this.#nextDueMs : FOREVER);
    if (isLeft) this.#leaveQueued(key);
    else if (cancel !== null) this.#cancel(cancel);
  }

  get #waitMs(): number {
    const { waitMs = 0 } = this.#params;
    return waitMs < 0 ? FOREVER : waitMs;
  }

  /** Cancels the request because the caller has given up or the wait has timed out. */
  #cancel(why: CancelReason): void {
    // The cancellation is proposed as the cluster, and a revocation may not have been checked yet.
    this.recheck();
    const phase = this.#phase;
    const { waits } = this.#call.core;
    if (phase.at === "proposed") {
      if (phase.cancel === null || why === "disconnected") this.#phase = { ...phase, cancel: why };
    } else if (phase.at === "queued" || phase.at === "cancelling") {
      if (why === "disconnected") {
        this.#phase = DONE;
        waits.discard(phase.key, this);
      } else if (phase.at === "queued") {
        this.#phase = { ...phase, at: "cancelling", why };
        waits.cancel(phase.key);
      }
    }
  }

  /** Finishes this call but leaves its request in the queue. */
  #leaveQueued(key: string): void {
    this.#phase = DONE;
    this.#call.core.waits.leave(key, this);
  }

  #poll(): void {
    const phase = this.#phase;
    if (phase.at !== "queued") return;
    const { core } = this.#call;
    const position = Math.max(1, requestPosition(core.machine.state, phase.key) ?? 1);
    core.waits.leave(phase.key, this);
    this.#finish();
    this.#call.succeed({ waiting: true, position, lease: phase.lease });
  }

  #holdYields({ key }: Grant): void {
    const { core, connection } = this.#call;
    if (connection.takesEvents)
      this.#unanswered ??= core.subscriptions.answersLater(key, connection);
  }

  #sendYields(): void {
    if (this.#unanswered !== null) this.#call.core.subscriptions.answered(this.#unanswered);
    this.#unanswered = null;
  }

  #askRemaining(grant: Grant): void {
    this.#holdYields(grant);
    const onRemaining = (remainingMs: number): void => {
      if (this.#phase.at !== "granted") return;
      // Fetching the remaining time takes a while. If the grant ended in the meantime, do not
      // return the grant. Its loss has already been reported and would not be reported again.
      const status = requestStatus(this.#call.core.machine.state, grant.key);
      if (status.kind === "entryEnded") this.ended(status.reason, true);
      else if (remainingMs >= this.#enoughMs) this.#answer(grant, remainingMs);
      else this.#lacksTime(grant, remainingMs);
    };
    askTimeLeft(this.#call.core, grant.lease, onRemaining);
  }

  #lacksTime(grant: Grant, remainingMs: number): void {
    // If the whole TTL is too short, no copy of an acquire can have delivered the grant.
    const isHopeless = grant.ttlMs < this.#enoughMs;
    if (this.isOnlyCopy || (isHopeless && !this.#onlyWaits))
      this.#releaseUnused(grant, remainingMs);
    else if (!isHopeless && this.#mayUse(grant.lease)) this.#renew(grant);
    else this.#fail(this.#onlyWaits ? cannotRenew(grant, remainingMs) : notRenewed(grant));
  }

  /** Whether the caller may renew the lease and receive its events. */
  #mayUse(lease: string): boolean {
    const { core } = this.#call;
    if (core.machine.access.mode !== "on") return true;
    const permissions = permissionsOf(core.machine.state, this.caller);
    return !("kind" in permissions) && permissions.lease(lease) === null;
  }

  #renew(grant: Grant): void {
    const { core } = this.#call;
    const askedMs = core.time.nowMs();
    const replied = (replies: LeaseOutcomes): void => {
      if (this.#phase.at !== "granted") return;
      const ttlMs = replies?.[0];
      const status = requestStatus(core.machine.state, grant.key);
      if (status.kind === "entryEnded") this.ended(status.reason, true);
      else if (typeof ttlMs !== "number") this.#fail(notRenewed(grant));
      else this.#answer(grant, Math.max(0, Math.floor(ttlMs - (core.time.nowMs() - askedMs))));
    };
    if (!core.keepAlives.request([grant.lease], { replied })) replied(null);
  }

  /**
   * Releases the lock, and fails the call only after the release is applied. Until then, the lock
   * is not free for other clients.
   */
  #releaseUnused(grant: Grant, remainingMs: number): void {
    this.#finish();
    const left = tooLittleLeft(grant, remainingMs);
    this.#call.core.waits.release(grant.key, this.#call.connection, failure => {
      if (failure === null) {
        const message = `${left}, so the lock was released; keep the lease alive and try again`;
        this.#call.fail({ code: "NOT_HELD", message, details: { reason: "released" } });
      } else {
        this.#call.fail(outcomeUnknown(`${left}, and releasing it failed: ${failure.message}`));
      }
    });
  }

  #answer(grant: Grant, remainingMs: number): void {
    const { core, connection } = this.#call;
    const unanswered = this.#unanswered;
    // `#finish` would send the requests to yield before the response.
    this.#unanswered = null;
    if (connection.takesEvents) this.#finish();
    else this.#phase = { at: "answered", grant };
    const field = this.#timing.field(grantDeadline(core.machine.state, grant.key));
    this.#call.succeed(Object.assign(grantedOf(grant, remainingMs), field));
    if (unanswered !== null) core.subscriptions.answered(unanswered);
  }

  /**
   * Returns the failure for a cancelled request. If this call did not cancel the request, an
   * earlier attempt on another connection cancelled the request before the client reconnected to
   * this node. No client is waiting for that attempt any more, so this call reports a timeout,
   * provided that its wait has a time limit.
   */
  #unfulfilled(position: number, holders: readonly LockRequestView[]): Failure {
    const why = this.#cancelReason;
    const isOver = why === "timeout" || (why === null && this.#waitMs < FOREVER);
    return isOver
      ? waitTimedOut(firstName(this.#params), position, holders, this.#call.core.clusterNowMs())
      : waitCancelled(firstName(this.#params));
  }

  get #cancelReason(): CancelReason | null {
    if (this.#phase.at === "cancelling") return this.#phase.why;
    return this.#phase.at === "proposed" ? this.#phase.cancel : null;
  }

  #refuse(refusal: Refusal): void {
    this.#finish();
    this.#call.refuse(refusal);
  }

  #fail(failure: Failure): void {
    this.#finish();
    this.#call.fail(failure);
  }

  #finish(): void {
    this.#phase = DONE;
    this.#call.onCancel = null;
    this.#call.connection.leave(this);
    this.#sendYields();
  }
}
