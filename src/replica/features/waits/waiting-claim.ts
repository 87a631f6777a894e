/**
 * A call that waits for work and claims it: `queue.claim` for items, or `job.claim` for a run. The
 * call goes through these phases:
 *
 * `claiming`: the claim has been proposed and has no result yet.
 * - If the claim is rejected or there is no leader, the call fails.
 * - If work was claimed, the call responds with the work and the phase becomes `answered`.
 * - If no work was available, the call waits in `ItemWaits` and the phase becomes `waiting`.
 * - If no work was available and the wait is over, the call responds without work.
 *
 * `waiting`: the call is waiting for work.
 * - If work may be available, the call proposes a claim and the phase becomes `claiming`.
 * - If another copy of the request has obtained the result, the call proposes a claim to receive
 *   that result, and the phase becomes `claiming`.
 * - If another copy of the request has begun to wait, the call fails with `OUTCOME_UNKNOWN`.
 * - If the caller's permission is revoked, the call fails.
 * - If `waitMs` passes or the caller cancels, a request with an identity makes one last claim and
 *   the phase becomes `claiming`. The result of that claim is stored, so that a late copy of the
 *   request claims nothing.
 * - If the caller disconnects, the call finishes.
 * - Instead of any claim but the last, a call that must give way to other workers waits a little.
 *
 * `answered`: the response may still be on its way to the caller.
 * - If the caller disconnects, the call gives the work back and finishes.
 *
 * Work is given back only if no worker can have received it. That is the case if the caller
 * disconnected before the response and has no request identity with which to retry. As in
 * acquire.ts, the `answered` phase exists only on a connection without events.
 */

import type { ParamsOf, ResultOf } from "holdfast-protocol";
import {
  type Command,
  type CommandResult,
  type HoldDeadline,
  type Need,
  type PrivateLease,
  permissionsOf,
  type Refusal,
  requestIdOf,
} from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";
import type { PendingCall } from "../../kernel/calls/call.js";
import type { ClientConnection } from "../../kernel/calls/connection.js";
import type { ConnectionResource } from "../../kernel/calls/connection-resources.js";
import { identityOf } from "../../kernel/calls/identity.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import type { Proposer, ProposingCall } from "../../kernel/proposals/proposal.js";
import { withTimeLeft } from "../leases/operations.js";
import { DeadlineTiming } from "./deadline-timing.js";
import type { ItemWaiter, ItemWaits } from "./item-waits.js";
import { waitFailure } from "./wait-failure.js";

const FOREVER = Number.POSITIVE_INFINITY;
const GIVING_WAY_MS = 1_000;
/** The proposer for the commands that give work back. */
const GIVING_BACK: Proposer = { caller: OF_CLUSTER, applied() {}, failed() {} };

/** Clients resend a request after this code. The other copy may still obtain work. */
const SUPERSEDED: Failure = {
  code: "OUTCOME_UNKNOWN",
  message:
    "another copy of this request is now waiting, and may claim work; " +
    "send the request again with the same ID to receive its result",
};

type Phase = "claiming" | "waiting" | "answered" | "done";
type ClaimOperation = "queue.claim" | "job.claim";

/** One of the claims that a call proposes. */
export interface ClaimAttempt {
  readonly lease: string | PrivateLease;
  /** The call should claim at most this much, so that other workers get work too. */
  readonly share: number;
  readonly asksAgain: boolean;
  readonly isCancelled: boolean;
}

/** Work that a claim has obtained. */
export interface ClaimedWork<Name extends ClaimOperation> {
  readonly lease: string;
  readonly ttlMs: number;
  /** The earliest deadline of the work, if it has any. */
  readonly deadline: HoldDeadline | null;
  response(remainingMs: number): ResultOf<Name>;
  /** The commands that make the work available again. If they fail, the lease's end does that. */
  readonly givingBack: () => readonly Command[];
}

/** The parts in which claims of items and claims of runs differ. */
export interface WorkSource<Name extends ClaimOperation> {
  /** The name of the queue or job. */
  readonly name: string;
  readonly waits: ItemWaits;
  readonly need: Need;
  /** Describes the awaited work in messages. */
  readonly awaited: string;
  /** Returns the reason why no claim may be proposed now, or null. */
  obstacle?(): Failure | null;
  /** Whether the call must leave the next work to other workers, after doing so for `forMs`. */
  givesWay?(forMs: number, isWoken: boolean): boolean;
  /** Whether the other waiting calls must be woken first. */
  goesLast?(): boolean;
  command(attempt: ClaimAttempt): Command;
  /**
   * Interprets a result other than a refusal or an empty claim. Null means that no work is left.
   */
  workOf(result: CommandResult): ClaimedWork<Name> | Failure | null;
  /** Answers a call that has obtained no work. */
  answerNone(): void;
}

export class WaitingClaim<Name extends ClaimOperation>
  implements Proposer, ItemWaiter, ConnectionResource
{
  readonly waiterId: number;
  readonly queue: string;
  readonly request: string;
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly #call: PendingCall<Name>;
  readonly #params: ParamsOf<ClaimOperation>;
  readonly #source: WorkSource<Name>;
  readonly #waitUntilMs: number;
  readonly #timing: DeadlineTiming;
  #phase: Phase = "claiming";
  #proposedMs = 0;
  #givesWaySinceMs: number | null = null;
  /** True if `ItemWaits` has woken this call and is waiting for the outcome of the claim. */
  #isWoken = false;
  /** The wait has finished, so the next result is the response, even if it is empty. */
  #isLast = false;
  #isCancelled = false;
  #isAbandoned = false;
  #work: ClaimedWork<Name> | null = null;

  constructor(call: PendingCall<Name>, source: WorkSource<Name>) {
    this.#call = call;
    this.#params = call.params;
    this.#source = source;
    this.queue = source.name;
    const { request, idempotencyKey: key } = call.context;
    const identity = request ?? (key === undefined ? null : { key });
    this.request = identity === null ? "" : requestIdOf(identity);
    this.waiterId = call.core.waits.nextWaiterId();
    const { waitMs = 0 } = this.#params;
    this.#isLast = waitMs === 0;
    const nowMs = call.core.time.nowMs();
    this.#waitUntilMs = waitMs < 0 ? FOREVER : nowMs + waitMs;
    this.#timing = new DeadlineTiming(call, nowMs);
  }

  get connection(): ClientConnection {
    return this.#call.connection;
  }

  get call(): ProposingCall {
    return this.#call;
  }

  get caller(): Caller {
    return this.#call.caller;
  }

  start(): void {
    const refused = waitFailure(this.#call, this.#params, "claims", this.#source.waits.size);
    if (refused !== null) {
      this.#call.fail(refused);
      return;
    }
    this.#call.connection.join(this);
    this.#call.onCancel = () => this.#cancel();
    this.#propose(FOREVER);
  }

  applied(result: CommandResult): void {
    this.#timing.applied();
    this.#settled();
    if (result.kind === "refused") {
      this.#refuse(result);
      return;
    }
    if (result.kind === "claimed" && result.count === 0) {
      // Another copy of the request may have ended the wait. The stored result is then final.
      if (this.#hasIdentity && result.isOpen !== true) this.#isLast = true;
      this.#foundNone();
      return;
    }
    const work = this.#source.workOf(result);
    if (work === null) {
      this.#finish();
      this.#source.answerNone();
    } else if ("code" in work) {
      this.failed(work);
    } else {
      this.#claimed(work);
    }
  }

  failed(failure: Failure): void {
    this.#settled();
    this.#finish();
    this.#call.fail(failure);
  }

  wake(share: number): void {
    this.#isWoken = true;
    this.#propose(share);
  }

  due(): void {
    if (!this.#isCancelled && this.#call.core.time.nowMs() < this.#waitUntilMs) {
      // The call has given way.
      this.#propose(FOREVER);
      return;
    }
    this.#isLast = true;
    if (this.#hasIdentity) this.#propose(FOREVER);
    else this.#answerNone();
  }

  superseded(): void {
    this.failed(SUPERSEDED);
  }

  connectionClosed(abandon: boolean): void {
    const phase = this.#phase;
    this.#isAbandoned = abandon && !this.#hasIdentity;
    if (phase === "waiting") this.#source.waits.leave(this);
    if (phase === "answered") this.#giveBackIfAbandoned();
    if (phase !== "claiming") this.#finish();
  }

  get lease(): string {
    return this.#params.lease ?? "";
  }

  get owner(): string {
    return this.#params.owner ?? this.#call.core.machine.state.leases.get(this.lease)?.owner ?? "";
  }

  get #hasIdentity(): boolean {
    return this.request !== "";
  }

  recheck(): void {
    const refusal = this.#phase === "waiting" ? this.#denial() : null;
    if (refusal === null) return;
    this.#source.waits.leave(this);
    this.#refuse(refusal);
  }

  #denial(): Refusal | null {
    const { machine } = this.#call.core;
    if (machine.access.mode !== "on") return null;
    const permissions = permissionsOf(machine.state, this.caller);
    return "kind" in permissions ? permissions : permissions.name(this.#source.need, this.queue);
  }

  #refuse(refusal: Refusal): void {
    this.#finish();
    this.#call.refuse(refusal);
  }

  #propose(share: number): void {
    const { core, context, connection, operation } = this.#call;
    const { lease, ttlMs = 0 } = this.#params;
    if (this.#failAtObstacle() || this.#giveWay()) return;
    this.#givesWaySinceMs = null;
    this.#phase = "claiming";
    this.#proposedMs = core.time.nowMs();
    this.#timing.proposing(this.#proposedMs);
    const refused = core.propose(
      this.#source.command({
        lease: lease ?? { id: core.generateLeaseId(context.namespace), ttlMs },
        share,
        asksAgain: !this.#isLast,
        isCancelled: this.#isCancelled,
      }),
      identityOf(context, operation, this.#params, connection.sessionLease),
      this,
    );
    if (refused !== null) this.failed(refused);
  }

  /** A caller without permission must not learn of the obstacle, so the log rejects that claim. */
  #failAtObstacle(): boolean {
    const obstacle = this.#source.obstacle?.() ?? null;
    if (obstacle === null || this.#denial() !== null) return false;
    this.failed(obstacle);
    return true;
  }

  /** Begins a short wait instead of a claim, if the source asks for that. */
  #giveWay(): boolean {
    const nowMs = this.#call.core.time.nowMs();
    const sinceMs = this.#givesWaySinceMs ?? nowMs;
    if (this.#isLast || this.#source.givesWay?.(nowMs - sinceMs, this.#isWoken) !== true)
      return false;
    this.#givesWaySinceMs = sinceMs;
    this.#settled();
    this.#phase = "waiting";
    this.#source.waits.enter(this, Math.min(this.#waitUntilMs, nowMs + GIVING_WAY_MS), "never");
    return true;
  }

  /** If `ItemWaits` woke this call, notifies `ItemWaits` that the claim has a result. */
  #settled(): void {
    if (!this.#isWoken) return;
    this.#isWoken = false;
    this.#source.waits.claimed(this.queue);
  }

  #foundNone(): void {
    const { core, connection } = this.#call;
    if (connection.closed) {
      this.#finish();
    } else if (this.#isLast) {
      this.#answerNone();
    } else if (this.#isCancelled || core.time.nowMs() >= this.#waitUntilMs) {
      this.due();
    } else {
      this.#phase = "waiting";
      this.#source.waits.enter(
        this,
        this.#waitUntilMs,
        this.#source.goesLast?.() ? "last" : "inTurn",
      );
    }
  }

  #answerNone(): void {
    this.#finish();
    if (!this.#isCancelled) {
      this.#source.answerNone();
      return;
    }
    const message = `the wait for ${this.#source.awaited} of ${this.queue} was cancelled`;
    this.#call.fail({ code: "CANCELLED", message });
  }

  #cancel(): void {
    this.#isCancelled = true;
    if (this.#phase !== "waiting") return;
    this.#source.waits.leave(this);
    this.due();
  }

  #claimed(work: ClaimedWork<Name>): void {
    const { core, connection } = this.#call;
    this.#work = work;
    if (connection.closed) {
      this.#finish();
      this.#giveBackIfAbandoned();
      return;
    }
    this.#call.onCancel = null;
    connection.attach(work.lease, this.caller);
    const sinceMs = this.#params.lease === undefined ? this.#proposedMs : null;
    this.#timing.whenFresh(work.deadline, () =>
      withTimeLeft(core, work, sinceMs, remainingMs => this.#answer(work, remainingMs)),
    );
  }

  #answer(work: ClaimedWork<Name>, remainingMs: number): void {
    const { connection } = this.#call;
    if (connection.closed) {
      this.#finish();
      this.#giveBackIfAbandoned();
      return;
    }
    if (connection.takesEvents) this.#finish();
    else this.#phase = "answered";
    this.#call.succeed(
      Object.assign(work.response(remainingMs), this.#timing.field(work.deadline)),
    );
  }

  #giveBackIfAbandoned(): void {
    if (!this.#isAbandoned) return;
    for (const command of this.#work?.givingBack() ?? [])
      this.#call.core.propose(command, null, GIVING_BACK, true);
  }

  #finish(): void {
    this.#phase = "done";
    this.#call.onCancel = null;
    this.#call.connection.leave(this);
    if (this.#call.connection.closed) this.#call.drop();
  }
}
