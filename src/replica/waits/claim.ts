/**
 * A `queue.claim` call, from its request to its response. A call goes through these phases:
 *
 * `claiming`: the claim has been proposed and has no result yet.
 * - If the claim is rejected or there is no leader, the call fails.
 * - If items were claimed, the call responds with the items and the phase becomes `answered`.
 * - If no item was available, the call waits in `ItemWaits` and the phase becomes `waiting`.
 * - If no item was available and the wait is over, the call responds without items.
 *
 * `waiting`: the call is waiting for items.
 * - If items may be available, the call proposes a claim and the phase becomes `claiming`.
 * - If the caller's permission is revoked, the call fails.
 * - If `waitMs` passes or the caller cancels, a request with an identity makes one last claim and
 *   the phase becomes `claiming`. The result of that claim is stored, so that a late copy of the
 *   request claims nothing.
 * - If the caller disconnects, the call finishes.
 *
 * `answered`: the response may still be on its way to the caller.
 * - If the caller disconnects, the call returns the items to the queue and finishes.
 *
 * Items are returned to the queue only if no worker can have received them. That is the case if the
 * caller disconnected before the response and has no request identity with which to retry. As in
 * acquire.ts, the `answered` phase exists only on a connection without events.
 */

import type { ParamsOf, ResultOf } from "holdfast-protocol";
import {
  type ClaimedResult,
  type CommandResult,
  claimedItems,
  NEED,
  permissionsOf,
  type QueueItem,
  type Refusal,
  viewRate,
} from "../../state/index.js";
import { OF_CLUSTER } from "../access/caller.js";
import type { ClientConnection } from "../connection.js";
import type { ConnectionResource } from "../connection-resources.js";
import type { Caller, Failure } from "../coordinator/index.js";
import { given } from "../given.js";
import { identityOf } from "../identity.js";
import { type Handler, type PendingCall, unexpectedResult } from "../operations/call.js";
import { withTimeLeft } from "../operations/lease.js";
import type { Proposer } from "../proposals/proposal.js";
import type { ItemWaiter } from "./item-waits.js";
import { waitFailure } from "./wait-failure.js";

const FOREVER = Number.POSITIVE_INFINITY;
/** The proposer for the command that returns items to their queue. */
const GIVING_BACK: Proposer = { caller: OF_CLUSTER, applied() {}, failed() {} };

type Phase = "claiming" | "waiting" | "answered" | "done";

class Claim implements Proposer, ItemWaiter, ConnectionResource {
  readonly waiterId: number;
  readonly queue: string;
  before: ConnectionResource | null = null;
  after: ConnectionResource | null = null;
  readonly #call: PendingCall<"queue.claim">;
  readonly #params: ParamsOf<"queue.claim">;
  readonly #waitUntilMs: number;
  #phase: Phase = "claiming";
  #proposedMs = 0;
  /** True if `ItemWaits` has woken this call and is waiting for the outcome of the claim. */
  #isWoken = false;
  /** The wait has finished, so the next result is the response, even if it is empty. */
  #isLast = false;
  #isCancelled = false;
  #isAbandoned = false;
  #items: readonly QueueItem[] = [];

  constructor(call: PendingCall<"queue.claim">, params: ParamsOf<"queue.claim">) {
    this.#call = call;
    this.#params = params;
    this.queue = params.name;
    this.waiterId = call.core.waits.nextWaiterId();
    const { waitMs = 0 } = params;
    this.#isLast = waitMs === 0;
    this.#waitUntilMs = waitMs < 0 ? FOREVER : call.core.time.nowMs() + waitMs;
  }

  get connection(): ClientConnection {
    return this.#call.connection;
  }

  get caller(): Caller {
    return this.#call.caller;
  }

  start(): void {
    const { core, connection } = this.#call;
    const refused = waitFailure(this.#call, this.#params, "claims", core.itemWaits.size);
    if (refused !== null) {
      this.#call.fail(refused);
      return;
    }
    connection.join(this);
    this.#call.onCancel = () => this.#cancel();
    this.#propose(this.#limit);
  }

  applied(result: CommandResult): void {
    this.#settled();
    if (result.kind === "refused") {
      this.#refuse(result);
    } else if (result.kind !== "claimed") {
      this.failed(unexpectedResult("queue.claim", result.kind));
    } else if (result.count > 0) {
      this.#claimed(result);
    } else {
      this.#foundNone();
    }
  }

  failed(failure: Failure): void {
    this.#settled();
    this.#finish();
    this.#call.fail(failure);
  }

  wake(share: number): void {
    this.#isWoken = true;
    this.#propose(Math.min(share, this.#limit));
  }

  due(): void {
    this.#isLast = true;
    if (this.#hasIdentity) this.#propose(this.#limit);
    else this.#answerNone();
  }

  connectionClosed(abandon: boolean): void {
    const phase = this.#phase;
    this.#isAbandoned = abandon && !this.#hasIdentity;
    if (phase === "waiting") this.#call.core.itemWaits.leave(this);
    if (phase === "answered" && this.#isAbandoned) this.#giveBack(this.#items);
    if (phase !== "claiming") this.#phase = "done";
  }

  get lease(): string {
    return this.#params.lease ?? "";
  }

  get owner(): string {
    return this.#params.owner ?? this.#call.core.machine.state.leases.get(this.lease)?.owner ?? "";
  }

  get #limit(): number {
    return this.#params.limit ?? 1;
  }

  get #hasIdentity(): boolean {
    const { request, idempotencyKey } = this.#call.context;
    return request !== undefined || idempotencyKey !== undefined;
  }

  recheck(): void {
    const { itemWaits, machine } = this.#call.core;
    if (this.#phase !== "waiting" || machine.access.mode !== "on") return;
    const permissions = permissionsOf(machine.state, this.caller);
    const refusal = "kind" in permissions ? permissions : permissions.name(NEED.work, this.queue);
    if (refusal === null) return;
    itemWaits.leave(this);
    this.#refuse(refusal);
  }

  #refuse(refusal: Refusal): void {
    this.#finish();
    this.#call.refuse(refusal);
  }

  #propose(limit: number): void {
    const { core, context, connection } = this.#call;
    const { name, lease, ttlMs = 0, owner } = this.#params;
    this.#phase = "claiming";
    this.#proposedMs = core.time.nowMs();
    const refused = core.propose(
      {
        kind: "queue.claim",
        name,
        lease: lease ?? { id: core.drawLease(), ttlMs },
        limit,
        asksAgain: !this.#isLast,
        ...given({ owner }),
      },
      identityOf(context, "queue.claim", this.#params, connection.sessionLease),
      this,
    );
    if (refused !== null) this.failed(refused);
  }

  /** If `ItemWaits` woke this call, notifies `ItemWaits` that the claim has a result. */
  #settled(): void {
    if (!this.#isWoken) return;
    this.#isWoken = false;
    this.#call.core.itemWaits.claimed(this.queue);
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
      core.itemWaits.enter(this, this.#waitUntilMs);
    }
  }

  #answerNone(): void {
    this.#finish();
    if (!this.#isCancelled) {
      const { machine } = this.#call.core;
      const rate = viewRate(machine.state, this.queue, machine.clusterTimeMs);
      const limited = rate?.isHoldingBack === true ? { limitedForMs: rate.limitedForMs } : {};
      this.#call.succeed({ items: [], ...limited });
      return;
    }
    const message = `the wait for an item of ${this.queue} was cancelled`;
    this.#call.fail({ code: "CANCELLED", message });
  }

  #cancel(): void {
    this.#isCancelled = true;
    if (this.#phase !== "waiting") return;
    this.#call.core.itemWaits.leave(this);
    this.due();
  }

  #claimed(claim: ClaimedResult): void {
    const { core, connection } = this.#call;
    const items = claimedItems(core.machine.state, claim);
    if (connection.closed) {
      this.#finish();
      if (this.#isAbandoned) this.#giveBack(items);
      return;
    }
    this.#call.onCancel = null;
    // A claim from a stored response may already have ended, in which case there is no lease to
    // attach.
    if (items.length === 0) {
      this.#answer(claim, items, 0);
      return;
    }
    connection.attach(claim.lease);
    const sinceMs = this.#params.lease === undefined ? this.#proposedMs : null;
    withTimeLeft(core, claim, sinceMs, remainingMs => this.#answer(claim, items, remainingMs));
  }

  #answer({ lease, ttlMs }: ClaimedResult, items: readonly QueueItem[], remainingMs: number): void {
    const { core, connection } = this.#call;
    if (connection.closed) {
      if (this.#isAbandoned) this.#giveBack(items);
      return;
    }
    if (connection.takesEvents) {
      this.#finish();
    } else {
      this.#phase = "answered";
      this.#items = items;
    }
    const nowMs = core.machine.clusterTimeMs;
    const shown = items.map(item => shownItem(item, nowMs));
    this.#call.succeed(
      shown.length === 0 ? { items: shown } : { items: shown, lease, ttlMs, remainingMs },
    );
  }

  /**
   * Returns items that no worker has received to their queue. If the command fails, the items are
   * returned when their lease ends.
   */
  #giveBack(items: readonly QueueItem[]): void {
    for (const { token } of items)
      this.#call.core.propose(
        { kind: "queue.nack", name: this.queue, token, outcome: "return" },
        null,
        GIVING_BACK,
        true,
      );
  }

  #finish(): void {
    this.#phase = "done";
    this.#call.onCancel = null;
    this.#call.connection.leave(this);
  }
}

function shownItem(item: QueueItem, nowMs: number): ResultOf<"queue.claim">["items"][number] {
  const { id, token, attempt, value, group, error } = item;
  return {
    id,
    token,
    attempt,
    value,
    ...(group === "" ? {} : { group }),
    ageMs: Math.max(0, nowMs - item.pushedMs),
    ...(error === "" ? {} : { error }),
  };
}

export const claimItems: Handler<"queue.claim"> = (call, params) => new Claim(call, params).start();
