/**
 * A call that acquires a lock, from its request to its response. The log decides which request is
 * granted, and whether a grant came before the end of a wait; the call follows it. The entry
 * points are in acquire-operations.ts.
 *
 *   phase       event                               next phase   what happens
 *   ---------   ---------------------------------   ----------   ---------------------------------
 *   proposed    refused, or no leader in time       done         the call fails
 *               granted                             granted      how much of the lease is left?
 *               queued                              queued       joins the pending waits
 *               cancelled, or disconnected          proposed     noted; cancelled once it is queued
 *   queued      granted                             granted
 *               the request ended (its lease did)   done         the call fails
 *               waitMs is over, or cancelled        cancelling   proposes `lock.cancel`
 *               pollMs is over                      done         answers `waiting`; stays queued
 *               disconnected                        done         proposes `lock.cancel`, unless
 *                                                                an Idempotency-Key keeps it queued
 *   cancelling  the log cancelled it                done         WAIT_TIMEOUT or CANCELLED
 *               the grant came first                granted
 *               disconnected                        done
 *   granted     enough of the lease is left         answered
 *               less than minRemainingMs is left    done         releases the lock, then fails
 *               disconnected                        done         releases the lock (see below)
 *   answered    disconnected                        done         releases the lock (see below)
 *
 * "Disconnected" is a caller who left without the answer (an HTTP request that was aborted). Its
 * lock is released unless the same request may be sent again and would get the same grant.
 * `answered` is a phase only on a connection without events: there the response may still be on its
 * way, and closing the connection says whether it left. Elsewhere the call is done.
 */

import type { OperationName, ResultOf } from "holdfast-protocol";
import {
  type CommandResult,
  checkPermission,
  type EndReason,
  type Grant,
  holderBefore,
  type LockRequestView,
  type Refusal,
  requestPosition,
  requestStatus,
  type WaitingResult,
} from "../../state/index.js";
import type { ConnectionResource } from "../connection-resources.js";
import type { Caller, Failure } from "../coordinator/index.js";
import { outcomeUnknown } from "../failure.js";
import { type PendingCall, unexpectedResult } from "../operations/call.js";
import { askTimeLeft } from "../operations/lease.js";
import type { Proposer } from "../proposals/proposal.js";
import { grantedOf, holderOf } from "../views.js";
import { type AcquireParams, acquireCommand, firstName } from "./acquire-command.js";
import {
  queuedLeaseEnded,
  requestEnded,
  tooLittleLeft,
  waitCancelled,
  waitTimedOut,
} from "./acquire-failures.js";
import type { Waiter } from "./pending-waits.js";
import { waitFailure } from "./wait-failure.js";

/** Both operations have the same results. */
export type AcquireCall = Pick<
  PendingCall<"lock.acquire">,
  "core" | "connection" | "caller" | "context" | "fail" | "refuse" | "succeed"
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
  #waitUntilMs: number;
  #phase: Phase = { at: "proposed", cancel: null };
  #reportedPosition = 0;

  constructor(call: AcquireCall, params: AcquireParams) {
    this.#call = call;
    this.#params = params;
    this.waiterId = call.core.waits.nextWaiterId();
    this.#startedMs = call.core.time.nowMs();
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

  /** `begin` leads to a result for `applied` or `failed`. */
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
      if (isUnwanted) core.waits.release(grant.key);
      return;
    }
    this.#phase = { at: "granted", grant };
    this.#call.onCancel = null;
    connection.attach(grant.lease);
    const nowMs = core.time.nowMs();
    const known = this.#hasOwnLease
      ? this.#fullTimeLeft(grant, nowMs, before)
      : core.subscriptions.remainingMs(grant.lease, grant.ttlMs, nowMs);
    if (known !== null && known >= this.#enoughMs) this.#answer(grant, known);
    else this.#askRemaining(grant);
  }

  get #enoughMs(): number {
    return this.#params.minRemainingMs ?? 0;
  }

  /**
   * Returns a lower bound on the remaining time of the grant's private lease. Returns null if the
   * grant is old (found by the request's identity, or in a snapshot), or if this node may have
   * learned of it late.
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
   * The log ends requests whose user lost the permission. See src/state/access/end-revocations.ts.
   */
  recheck(): void {}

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
    const { idempotencyKey, request } = this.#call.context;
    const isUnwanted = abandon && idempotencyKey === undefined;
    switch (phase.at) {
      case "granted":
      case "answered":
        this.#phase = DONE;
        // A repeated request may have received the grant over another connection.
        if (isUnwanted && request === undefined) this.#call.core.waits.release(phase.grant.key);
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

  /** The lease is private: created for this grant, and ended with it. */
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
    // The wait is counted from the first attempt, which may have used another connection. It is
    // measured in the state's cluster time, because this node's estimate may be far ahead.
    const waitedMs = Math.max(0, core.machine.clusterTimeMs - result.enteredMs);
    const nowMs = core.time.nowMs();
    this.#waitUntilMs = Math.min(this.#waitUntilMs, nowMs + this.#waitMs - waitedMs);
    const isLeft = connection.closed && cancel === null;
    if (isLeft && context.idempotencyKey === undefined) {
      // The request stays queued as long as its private lease or its client's lease lives.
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

  /** The caller has given up, or wants its response now. */
  #cancel(why: CancelReason): void {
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

  /** The request stays queued without this call. */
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

  #askRemaining(grant: Grant): void {
    const onRemaining = (remainingMs: number): void => {
      if (this.#phase.at !== "granted") return;
      // Asking for the remaining time takes a while. If the grant has ended meanwhile, its loss was
      // reported: do not return it.
      const status = requestStatus(this.#call.core.machine.state, grant.key);
      if (status.kind === "entryEnded") this.ended(status.reason, true);
      else if (remainingMs >= this.#enoughMs) this.#answer(grant, remainingMs);
      else this.#releaseUnused(grant, remainingMs);
    };
    askTimeLeft(this.#call.core, grant.lease, onRemaining);
  }

  /** Answers only after the release: until then the lock is not free for others. */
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
    if (this.#call.connection.takesEvents) this.#finish();
    else this.#phase = { at: "answered", grant };
    this.#call.succeed(grantedOf(grant, remainingMs) as ResultOf<"lock.acquire">);
  }

  /**
   * The request was cancelled. If this call did not cancel it, an earlier attempt on another
   * connection did, before the client reconnected here. Nobody is waiting for that attempt any
   * more, so this call simply reports a timeout.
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
  }
}
