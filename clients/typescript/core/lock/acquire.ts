/**
 * Acquires a lock, a leadership or a scheduled run. This module sends the request and creates the
 * grant from the response. It also releases a grant whose caller has given up, and queues the
 * request again if the lease is lost.
 */

import type { OperationName } from "holdfast-protocol";
import { callOptions, invalid, unknownOption } from "../arguments.js";
import { notify, onAbort } from "../base/callbacks.js";
import { currentScope } from "../base/scope.js";
import type { ClientContext } from "../context.js";
import { errorFrom, HoldfastError, lossReason } from "../errors.js";
import type { Cancel, Scope } from "../platform.js";
import { holdersOf } from "../protocol/parse.js";
import { Call, type Fields, ORDINARY, QUEUED, RELEASE } from "../request/call.js";
import { outcomeUnknown, waitTimeoutError } from "../request/failures.js";
import { rejectionOf } from "../request/for-caller.js";
import type { Checked, Params } from "../request/params.js";
import type { Lease } from "../session/lease.js";
import type { SessionImpl } from "../session/session.js";
import type { HeldGrant, ReleaseOp } from "./held.js";
import type { WaitOptions } from "./lock-types.js";
import { noticeWaiting } from "./waiting-notice.js";

const LONGEST_WAIT_MS = 2_147_483_647;
/**
 * The protocol's `waitMs` value for an unlimited wait. Callers express the same by omitting
 * `waitMs`.
 */
const WAIT_FOREVER = -1;

const WAIT_OPTIONS = callOptions("waitMs", "onWaiting");

export type GrantClass<H> = new (
  context: ClientContext,
  lease: Lease,
  granted: Fields,
  actor: string,
) => H;

type Acquisition = "lock.acquire" | "election.campaign" | "slot.claim" | "job.claim";

export class AcquireFlow<H extends HeldGrant, Op extends Acquisition> {
  readonly #context: ClientContext;
  readonly #session: SessionImpl;
  readonly #op: Acquisition;
  readonly #releaseOp: ReleaseOp;
  readonly #grantClass: GrantClass<H>;
  /** Called with the lease of each request, even if it replaces a lost lease. */
  onLease: ((lease: string) => void) | null = null;
  /** Only a lock that the caller has requested is shown to the hook and on the terminal. */
  isUserLock: boolean;
  isWorkersHold = false;

  constructor(context: ClientContext, session: SessionImpl, op: Op, grantClass: GrantClass<H>) {
    this.#context = context;
    this.#session = session;
    this.#op = op;
    this.isUserLock = op === "lock.acquire";
    this.#releaseOp = op === "election.campaign" ? "election.resign" : "lock.release";
    this.#grantClass = grantClass;
  }

  /** `params` contains the operation's parameters except for `lease` and `waitMs`. */
  acquire<Given>(params: Checked<Op, Given>, options: WaitOptions | undefined): Promise<H> {
    const baseParams: Params<Acquisition> = params;
    const context = this.#context;
    const error = validateWaitOptions(options) ?? context.refusal(options);
    if (error !== null) return Promise.reject(error);
    const granted =
      context.hook === null || !this.isUserLock
        ? this.#request(baseParams, options)
        : context.hook.acquire(
            baseParams,
            context.metadata.labels,
            options,
            this.#request.bind(this),
          );
    const needsNotice = this.isUserLock && options?.onWaiting === undefined;
    if (needsNotice && context.platform.notice !== undefined && typeof baseParams.name === "string")
      noticeWaiting(context, baseParams.name, granted);
    return granted;
  }

  #request(baseParams: Params<Acquisition>, options: WaitOptions | undefined): Promise<H> {
    const context = this.#context;
    const waitMs = options?.waitMs ?? Number.POSITIVE_INFINITY;
    const lease = this.#session.leaseFor(actorOf(baseParams));
    if (lease !== null) return this.#send(lease, baseParams, Math.ceil(waitMs), options);
    const sinceMs = context.platform.monotonicMs();
    const timeoutMs = options?.timeoutMs ?? context.timeoutMs;
    // A caller that is willing to wait `waitMs` for the lock also waits that long for the cluster
    // to become available.
    const withinMs = Math.max(timeoutMs, waitMs < Number.POSITIVE_INFINITY ? waitMs : 0);
    return this.#session.obtain({ ...options, timeoutMs: withinMs }).then(granted => {
      const spentMs = context.platform.monotonicMs() - sinceMs;
      // Keep at least 1 ms, because a `waitMs` of 0 means "do not wait" and fails with a different
      // error.
      const leftMs = waitMs === 0 ? 0 : Math.max(Math.ceil(waitMs - spentMs), 1);
      // Time covered by `waitMs` does not count against the call's timeout.
      const timeoutLeftMs = Math.max(timeoutMs - Math.max(spentMs - waitMs, 0), 1);
      return this.#send(granted, baseParams, leftMs, { ...options, timeoutMs: timeoutLeftMs });
    });
  }

  /** `waitMs` may be Infinity. */
  #send(
    lease: Lease,
    baseParams: Params<Acquisition>,
    waitMs: number,
    options: WaitOptions | undefined,
  ): Promise<H> {
    const onWaiting = options?.onWaiting;
    const params: Params<Acquisition> = { lease: lease.id };
    const isBounded = waitMs < Number.POSITIVE_INFINITY;
    // `slot.claim` never waits, so it takes no `waitMs`.
    if (this.#op !== "slot.claim") params.waitMs = isBounded ? waitMs : WAIT_FOREVER;
    Object.assign(params, baseParams);
    if (onWaiting !== undefined) params.position = true;
    const scope = currentScope(this.#context.platform);
    const decode = (ok: Fields, sent: Call): H | Promise<H> => this.#onGranted(ok, sent, scope);
    const call = new Call(this.#op, params, decode, waitMs === 0 ? ORDINARY : QUEUED);
    if (waitMs > 0) call.waitEndMs = this.#context.platform.monotonicMs() + waitMs;
    call.undo = this.#undo;
    call.recover = this.#recover;
    call.onUnknown = this.#onUnknown;
    this.#attach(call, lease);
    if (onWaiting !== undefined)
      call.onPosition = ({ position: place, holders }) =>
        scope(() => notify(onWaiting, { position: Number(place), holders: holdersOf(holders) }));
    if (!isBounded) {
      const { requests } = this.#context;
      return requests.run(call, Number.POSITIVE_INFINITY, options?.signal) as Promise<H>;
    }
    const timeoutMs = waitMs + (options?.timeoutMs ?? this.#context.timeoutMs);
    return this.#context.run(call, { ...options, timeoutMs }) as Promise<H>;
  }

  #attach(call: Call, lease: Lease): void {
    call.lease = lease.id;
    call.clocksAtFirstSend = lease.readClocks();
    lease.waiterCount += 1;
    call.onDone = () => this.#detach(lease);
    this.onLease?.(lease.id);
    if (this.#op !== "job.claim") return;
    // Closing the lease must wait for the response. A run that arrives late is then given back
    // unused, instead of being abandoned by the revocation.
    call.isClaim = true;
    lease.claims.add(call);
    call.onDone = () => {
      lease.claimEnded(call);
      this.#detach(lease);
    };
  }

  #detach(lease: Lease): void {
    lease.waiterCount -= 1;
    // Defer the cleanup until the new grant has been attached to the lease. Until then the lease
    // looks unused, and the cleanup would revoke it.
    if (lease.isOrphan)
      this.#context.platform.schedule(() => this.#context.keepAlive.revokeIfUnused(lease));
  }

  #onGranted(ok: Fields, call: Call, scope: Scope): H | Promise<H> {
    const { keepAlive } = this.#context;
    const lease = keepAlive.find(call.lease);
    if (typeof ok.key !== "string" || typeof ok.token !== "number") throw invalidResponse(this.#op);
    if (lease === undefined) throw leaseEndedError(call.lease);
    const { isProven } = lease;
    const held = new this.#grantClass(this.#context, lease, ok, actorOf(call.params));
    held.scope = scope;
    held.isWorkersHold = this.isWorkersHold;
    if (call.clocksAtFirstSend !== null)
      lease.deadlines.granted(held, ok.deadline, call.clocksAtFirstSend);
    lease.deadlines.arrived(held);
    // A grant whose deadline has already passed is not usable either.
    const isUsable = isProven && lease.deadlines.check(held) > 0;
    return isUsable ? held : this.#waitUntilProven(held, lease, call);
  }

  /**
   * Handles a grant that arrived while its lease was not guaranteed to be valid. The caller
   * receives the grant only after a successful keep-alive, and may time out first. In the meantime,
   * the grant is attached to the lease so that the client notices if the grant is lost.
   */
  #waitUntilProven(held: H, lease: Lease, call: Call): Promise<H> {
    const { signal } = call;
    lease.waiterCount += 1;
    return new Promise(resolve => {
      let isSettled = false;
      const settle = (isUsable: boolean, reason: unknown): void => {
        if (isSettled) return;
        isSettled = true;
        cancelTimer();
        stopListening?.();
        this.#detach(lease);
        if (isUsable) {
          resolve(held);
          return;
        }
        held.releaseUnused();
        resolve(rejectionOf(reason));
      };
      const onSignal = (): void => settle(false, signal?.reason);
      const stopListening = signal === null ? null : onAbort(signal, onSignal);
      const cancelTimer = this.#atDeadline(call, () => settle(false, notProvenError(call)));
      if (signal?.aborted === true) onSignal();
      lease.whenProven(ended => {
        lease.deadlines.check(held);
        const error = ended ?? held.loss;
        settle(error === null, error);
      });
    });
  }

  #atDeadline(call: Call, callback: () => void): Cancel {
    const { platform } = this.#context;
    const leftMs = call.deadlineMs - platform.monotonicMs();
    if (leftMs === Number.POSITIVE_INFINITY) return () => {};
    return platform.after(Math.min(Math.max(Math.ceil(leftMs), 0), LONGEST_WAIT_MS), callback);
  }

  /** Releases a lock that was granted after its caller gave up. */
  readonly #undo = (ok: Fields): void => {
    if (ok.key === undefined) return;
    const { key } = ok;
    // Finish the claim of a scheduled run as unused. A release would count as an abandoned run,
    // which might close the run permanently.
    const call =
      this.#op === "slot.claim" || this.#op === "job.claim"
        ? new Call("slot.finish", { key, outcome: "unused" }, () => {}, RELEASE)
        : new Call(this.#releaseOp, { key }, () => {}, RELEASE);
    call.lease = typeof ok.lease === "string" ? ok.lease : "";
    this.#context.requests.run(call, this.#context.timeoutMs, undefined).catch(() => {});
  };

  /**
   * Handles a queued request that the cluster dropped because its lease ended. On a default
   * session, the request is queued again.
   */
  readonly #recover = (error: HoldfastError, call: Call): boolean => {
    if (!endedWithLease(this.#context, error, call) || !this.#session.replacesLostLease)
      return false;
    const { requests } = this.#context;
    this.#obtainNewLease(call).then(
      fresh => {
        if (call.settled) return;
        this.#attach(call, fresh);
        requests.retry(call, { ...call.params, lease: fresh.id });
      },
      failure => requests.fail(call, failure),
    );
    return true;
  };

  readonly #onUnknown = (call: Call): void => {
    // A job worker or the owner of a separate session replaces the session if it gets the error.
    const callerReplacesSession = this.#op === "job.claim" || !this.#session.replacesLostLease;
    if (call.settled || !callerReplacesSession) retireLeaseOf(this.#context, call);
  };

  /**
   * Obtains a new lease. If the call has a `waitMs`, the remainder of that time limits the attempt.
   */
  async #obtainNewLease(call: Call): Promise<Lease> {
    const { platform } = this.#context;
    const { waitEndMs, deadlineMs, signal } = call;
    const timeoutMs = Math.min(waitEndMs, deadlineMs) - platform.monotonicMs();
    try {
      return await this.#session.obtain(signal === null ? { timeoutMs } : { timeoutMs, signal });
    } catch (error) {
      throw waitEndMs - platform.monotonicMs() < 1 ? waitTimeoutError(call) : error;
    }
  }
}

/** Only a revocation frees a grant or an item whose response the client will never receive. */
export function retireLeaseOf({ keepAlive }: ClientContext, call: Call): void {
  const lease = keepAlive.find(call.lease);
  if (lease === undefined) return;
  lease.retire();
  keepAlive.revokeIfUnused(lease);
}

/** Returns an error if the wait options are invalid. */
function validateWaitOptions(options: WaitOptions | undefined): HoldfastError | null {
  const unknown = unknownOption(options, WAIT_OPTIONS);
  if (unknown !== null || options === undefined) return unknown;
  const { waitMs, onWaiting } = options;
  const isValidWait = typeof waitMs === "number" && waitMs >= 0 && waitMs <= LONGEST_WAIT_MS;
  if (waitMs !== undefined && !isValidWait)
    return invalid("waitMs", `from 0 to ${LONGEST_WAIT_MS}, or omitted`);
  const isValidCallback = onWaiting === undefined || typeof onWaiting === "function";
  return isValidCallback ? null : invalid("onWaiting", "a function");
}

/**
 * Returns whether `call` failed because its lease ended. This includes the case in which the lock
 * was granted, the response was lost, and the lease then ended. If the lease has ended, also marks
 * it as ended locally, because the client may not have been notified yet.
 */
export function endedWithLease(
  { keepAlive }: ClientContext,
  { code, details: { reason } }: HoldfastError,
  call: Call,
): boolean {
  const isLost = code === "NOT_HELD" && (reason === "expired" || reason === "revoked");
  if (!isLost && code !== "LEASE_ENDED" && code !== "NO_SUCH_LEASE") return false;
  const lease = keepAlive.find(call.lease);
  if (lease !== undefined) keepAlive.end(lease, reason, `the cluster says: ${String(reason)}`);
  return true;
}

/** Returns the request's actor, or "" if it has none. */
const actorOf = ({ actor }: Params<Acquisition>): string =>
  typeof actor === "string" ? actor : "";

function leaseEndedError(lease: string): HoldfastError {
  return errorFrom({
    code: "LEASE_ENDED",
    message: `the lease ${lease} ended before the grant was received`,
    retryable: false,
    outcome: "not-applied",
    details: { lease, reason: lossReason("revoked") },
  });
}

function notProvenError(call: Call): HoldfastError {
  return outcomeUnknown(
    call,
    "the lock was granted but is being released, because the lease was not renewed in time",
  );
}

function invalidResponse(op: OperationName): HoldfastError {
  return new HoldfastError({ code: "INTERNAL", message: `${op}: invalid response: not a grant` });
}
