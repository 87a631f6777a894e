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
 * - If the caller disconnects, the call proposes `lock.cancel` and finishes. A request that its
 *   client can retry stays queued instead.
 *
 * `cancelling`: `lock.cancel` has been proposed.
 * - If the request is cancelled, the call fails with WAIT_TIMEOUT or CANCELLED.
 * - If the lock is granted first, the phase becomes `granted`.
 * - If the caller disconnects, the call finishes.
 *
 * `granted`: grant-delivery.ts prepares the response.
 * - If the call responds, the phase becomes `answered`.
 * - If the caller disconnects, the call releases the lock and finishes.
 *
 * `answered`: the response may still be on its way to the caller.
 * - If the caller disconnects, the call releases the lock and finishes.
 *
 * If the caller's login has become invalid, a call that is queued or about to be granted fails
 * instead. The request stays in the queue if the client can retry it with a new token, but this
 * node no longer renews its private lease. Otherwise, it is first cancelled or released.
 *
 * A caller "disconnects" if it leaves without receiving the response, as with an aborted HTTP
 * request. The lock is released on a disconnect only if the call is the only copy of its request.
 * A request with an identity can have other copies, and so can every `lock.wait`.
 *
 * The `answered` phase exists only on a connection without events, where the way in which the
 * connection is closed shows whether the response was sent. On other connections, the call finishes
 * as soon as it responds.
 */

import { assert } from "../../../base/assert.js";
import {
  type CommandResult,
  checkPermission,
  type EndReason,
  type Grant,
  holderBefore,
  type LockRequestView,
  lockNameOf,
  type Refusal,
  requestPosition,
  type WaitingResult,
} from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";
import { unexpectedResult } from "../../kernel/calls/call.js";
import type { ConnectionResource } from "../../kernel/calls/connection-resources.js";
import { seenBy } from "../../kernel/calls/visibility.js";
import { denialOfCaller } from "../../kernel/permissions/authorize.js";
import type { Proposer, ProposingCall } from "../../kernel/proposals/proposal.js";
import { outcomeUnknown } from "../../kernel/results/failure.js";
import { holderOf } from "../../kernel/results/views.js";
import { waitFailure } from "../waits/wait-failure.js";
import { type AcquireParams, acquireCommand, firstName } from "./acquire-command.js";
import {
  queuedLeaseEnded,
  requestEnded,
  requestOutlivesLogin,
  waitCancelled,
  waitTimedOut,
} from "./acquire-failures.js";
import { type AcquireCall, GrantDelivery, type Recipient } from "./grant-delivery.js";
import type { Waiter } from "./pending-waits.js";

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

export class Acquire implements Proposer, Waiter, Recipient, ConnectionResource {
  readonly waiterId: number;
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly #call: AcquireCall;
  readonly #params: AcquireParams;
  readonly #pollAtMs: number;
  readonly #delivery: GrantDelivery;
  #waitUntilMs: number;
  #phase: Phase = { at: "proposed", cancel: null };
  #reportedPosition = 0;

  constructor(call: AcquireCall, params: AcquireParams) {
    this.#call = call;
    this.#params = params;
    this.waiterId = call.core.waits.nextWaiterId();
    const startedMs = call.core.time.nowMs();
    this.#delivery = new GrantDelivery(call, params, this, startedMs);
    const { waitMs = 0, pollMs } = params;
    this.#waitUntilMs = waitMs < 0 ? FOREVER : startedMs + waitMs;
    this.#pollAtMs = pollMs === undefined ? FOREVER : startedMs + pollMs;
  }

  get call(): ProposingCall {
    return this.#call;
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
    this.#delivery.applied();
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
        this.failed(unexpectedResult(this.#call.operation, result.kind));
    }
  }

  failed(failure: Failure): void {
    this.finish();
    this.#call.fail(failure);
  }

  granted(grant: Grant): void {
    const { core, connection } = this.#call;
    const before = this.#phase;
    if (connection.closed) {
      this.finish();
      const isUnwanted = before.at === "proposed" && before.cancel === "disconnected";
      if (isUnwanted && this.isOnlyCopy) core.waits.release(grant.key);
      return;
    }
    // On a closed connection, a `lock.wait` can finish while it adopts its grant.
    assert(before.at !== "answered" && before.at !== "done", "a finished acquire gets no grant");
    // The grant may be applied before the recheck that follows a revocation.
    const invalidLogin = this.#invalidLogin();
    if (invalidLogin !== null) {
      if (this.isOnlyCopy) this.#giveBack(grant, invalidLogin);
      else this.failed(invalidLogin);
      return;
    }
    this.#phase = { at: "granted", grant };
    this.#call.onCancel = null;
    this.#delivery.deliver(grant, before.at === "proposed");
  }

  /** The failure promises that the request had no effect, so it must follow the release. */
  #giveBack({ key, name }: Grant, failure: Failure): void {
    const call = this.#call;
    this.finish();
    call.core.waits.release(key, call.connection, error =>
      call.fail(error === null ? failure : outcomeUnknown(`releasing ${name}: ${error.message}`)),
    );
  }

  cancelled(position: number, holders: readonly LockRequestView[]): void {
    const invalidLogin = this.isOnlyCopy ? this.#invalidLogin() : null;
    this.failed(invalidLogin ?? this.#cancellationFailure(position, this.#visible(holders)));
  }

  /** A caller can wait for another user's request for several locks, or lose its permission. */
  #visible(holders: readonly LockRequestView[]): readonly LockRequestView[] {
    const sees = seenBy(this.#call);
    return holders.filter(({ key }) => sees({ kind: "lock", name: lockNameOf(key) }));
  }

  ended(reason: EndReason, wasGranted: boolean): void {
    const phase = this.#phase;
    const name = firstName(this.#params);
    if (!wasGranted && reason === "cancelled") {
      const refused = this.#refusal();
      if (refused === null) this.failed(this.#cancellationFailure(0, []));
      else this.#refuse(refused);
    } else if (!wasGranted && (reason === "expired" || reason === "revoked")) {
      const known = "lease" in phase ? phase.lease : (this.#params.lease ?? null);
      this.failed(queuedLeaseEnded(name, known, this.#hasPrivateLease, reason));
    } else {
      this.failed(requestEnded(name, reason, wasGranted));
    }
  }

  /** Returns the denial if the caller has lost the permission to wait, and otherwise null. */
  #refusal(): Refusal | null {
    const { core } = this.#call;
    if (core.machine.access.mode !== "on") return null;
    return checkPermission(
      core.machine.state,
      this.caller,
      acquireCommand(this.#call, this.#params),
    );
  }

  /** Returns the failure for a caller that is no longer authenticated, and otherwise null. */
  #invalidLogin(): Failure | null {
    const denied = denialOfCaller(this.#call.core, this.caller, "users");
    if (denied === null || this.#onlyWaits || this.isOnlyCopy) return denied;
    return requestOutlivesLogin(firstName(this.#params));
  }

  /**
   * The state machine ends the own requests of a user who loses the permission
   * (src/state/machine/end-revocations.ts), so only a wait for another user's request fails here.
   */
  #lostPermission(lease: string): Failure | null {
    if (!this.#onlyWaits) return null;
    const isOwn = this.#call.core.machine.state.leases.get(lease)?.user === this.caller.user;
    return isOwn ? null : this.#call.denied();
  }

  recheck(): void {
    const phase = this.#phase;
    if (phase.at !== "queued") return;
    const failure = this.#invalidLogin() ?? this.#lostPermission(phase.lease);
    if (failure === null) return;
    if (this.isOnlyCopy) {
      this.#phase = { ...phase, at: "cancelling", why: "cancelled" };
      this.#call.core.waits.cancel(phase.key);
    } else {
      this.#leaveQueued(phase.key);
      this.failed(failure);
    }
  }

  moved(key: string): void {
    if ("key" in this.#phase) this.#phase = { ...this.#phase, key };
  }

  cancelFailed(failure: Failure): void {
    this.failed(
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
      holders: this.#visible(head === undefined ? [] : [head]).map(one => holderOf(one, now)),
    });
  }

  connectionClosed(abandon: boolean): void {
    const phase = this.#phase;
    const isUnwanted = abandon && this.#call.context.idempotencyKey === undefined;
    switch (phase.at) {
      case "granted":
      case "answered":
        this.#done();
        this.#delivery.sendYields();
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
  get #hasPrivateLease(): boolean {
    return this.#params.ttlMs !== undefined;
  }

  get #nextDueMs(): number {
    return Math.min(this.#waitUntilMs, this.#pollAtMs);
  }

  #queued(result: WaitingResult): void {
    const { core, connection } = this.#call;
    const { key, lease } = result;
    const cancel = this.#phase.at === "proposed" ? this.#phase.cancel : null;
    // The wait is counted from the first attempt, which may have used another connection. The
    // elapsed time is measured in the state's cluster time, because this node's estimate of the
    // cluster time may be far ahead.
    const waitedMs = Math.max(0, core.machine.clusterTimeMs - result.enteredMs);
    const nowMs = core.time.nowMs();
    this.#waitUntilMs = Math.min(this.#waitUntilMs, nowMs + this.#waitMs - waitedMs);
    const isLeft = connection.closed && cancel === null;
    if (isLeft && connection.takesEvents) {
      // The request stays queued until its private lease or its client's lease ends.
      this.#done();
      return;
    }
    this.#phase = { at: "queued", key, lease };
    core.waits.enter(
      result,
      this.#hasPrivateLease,
      this,
      cancel === null ? this.#nextDueMs : FOREVER,
    );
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
        this.#done();
        waits.discard(phase.key, this);
      } else if (phase.at === "queued") {
        this.#phase = { ...phase, at: "cancelling", why };
        waits.cancel(phase.key);
      }
    }
  }

  /** Finishes this call but leaves its request in the queue. */
  #leaveQueued(key: string): void {
    this.#done();
    this.#call.core.waits.leave(key, this);
  }

  #poll(): void {
    const phase = this.#phase;
    if (phase.at !== "queued") return;
    const { core } = this.#call;
    const position = Math.max(1, requestPosition(core.machine.state, phase.key) ?? 1);
    core.waits.leave(phase.key, this);
    this.finish();
    this.#call.succeed({ waiting: true, position, lease: phase.lease });
  }

  get isDelivering(): boolean {
    return this.#phase.at === "granted";
  }

  responding(grant: Grant): void {
    if (this.#call.connection.takesEvents) this.finish();
    else this.#phase = { at: "answered", grant };
  }

  /**
   * Returns the failure for a cancelled request. If this call did not cancel the request, an
   * earlier attempt on another connection cancelled the request before the client reconnected to
   * this node. No client is waiting for that attempt any more, so this call reports a timeout,
   * provided that its wait has a time limit.
   */
  #cancellationFailure(position: number, holders: readonly LockRequestView[]): Failure {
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
    this.finish();
    this.#call.refuse(refusal);
  }

  /** A call on a closed connection gets no response, which would otherwise free its memory. */
  #done(): void {
    this.#phase = DONE;
    if (this.#call.connection.closed) this.#call.drop();
  }

  finish(): void {
    this.#done();
    this.#call.onCancel = null;
    this.#call.connection.leave(this);
    this.#delivery.sendYields();
  }
}
