/**
 * Operations on the runs of jobs. Claiming a run creates an ordinary grant, but a claim never
 * waits.
 */

import type { ParamsOf, ResultOf } from "holdfast-protocol";
import {
  type CommandResult,
  type Grant,
  grantDeadline,
  listJobs,
  listSlotRuns,
  NEED,
  type SlotRun,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import {
  type Handler,
  linearizable,
  type PendingCall,
  reading,
  unexpectedResult,
  writing,
} from "../../kernel/calls/call.js";
import type { ClientConnection } from "../../kernel/calls/connection.js";
import { identityOf } from "../../kernel/calls/identity.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { pageFor } from "../../kernel/calls/visibility.js";
import { clockDoubt } from "../../kernel/clock/doubt.js";
import { seeingList } from "../../kernel/permissions/operation-permissions.js";
import type { Proposer, ProposingCall } from "../../kernel/proposals/proposal.js";
import { given } from "../../kernel/results/given.js";
import { restoredText } from "../../kernel/results/refusals.js";
import { endReason, grantedOf } from "../../kernel/results/views.js";
import { withTimeLeft } from "../leases/operations.js";
import { DeadlineTiming } from "../waits/deadline-timing.js";
import { failureNote } from "./failure-note.js";

class Claim implements Proposer {
  readonly #call: PendingCall<"slot.claim">;
  readonly #params: ParamsOf<"slot.claim">;
  readonly #arrivedMs: number;
  readonly #timing: DeadlineTiming;

  constructor(call: PendingCall<"slot.claim">, params: ParamsOf<"slot.claim">) {
    this.#call = call;
    this.#params = params;
    this.#arrivedMs = call.core.time.nowMs();
    this.#timing = new DeadlineTiming(call, this.#arrivedMs);
  }

  get connection(): ClientConnection {
    return this.#call.connection;
  }

  get call(): ProposingCall {
    return this.#call;
  }

  start(): void {
    const { core, context, connection } = this.#call;
    const { lease, ttlMs = 0, ...fields } = this.#params;
    const full = connection.leaseLimitFailure(lease);
    if (full !== null) {
      this.#call.fail(full);
      return;
    }
    const quietForMs = core.quietForMs();
    if (quietForMs > 0) {
      // Do not use SLOT_TAKEN, which would tell the caller that another client is doing the run.
      this.#call.fail({
        code: "UNAVAILABLE",
        message: restoredText(quietForMs),
        details: { quietForMs },
      });
      return;
    }
    const identity = identityOf(context, "slot.claim", this.#params, connection.sessionLease);
    const refused = core.propose(
      {
        kind: "slot.claim",
        onAbandon: "reclaim",
        ...fields,
        ...clockDoubt(core),
        lease: lease ?? { id: core.generateLeaseId(context.namespace), ttlMs },
      },
      identity,
      this,
    );
    if (refused !== null) this.#call.fail(refused);
  }

  applied(result: CommandResult): void {
    if (result.kind === "refused") this.#call.refuse(result);
    else if (result.kind === "granted") this.#granted(result.grant);
    // The request was retried after its claim had ended.
    else if (result.kind === "entryEnded") this.#call.fail(this.#over(endReason(result.reason)));
    else this.#call.fail(unexpectedResult("slot.claim", result.kind));
  }

  failed(failure: Failure): void {
    this.#call.fail(failure);
  }

  #granted(grant: Grant): void {
    const { core, connection } = this.#call;
    connection.attach(grant.lease, this.#call.caller);
    const sinceMs = this.#params.lease === undefined ? this.#arrivedMs : null;
    const deadline = grantDeadline(core.machine.state, grant.key);
    const answer = (remainingMs: number): void => {
      const granted = grantedOf(grant, remainingMs) as ResultOf<"slot.claim">;
      this.#call.succeed(Object.assign(granted, this.#timing.field(deadline)));
    };
    this.#timing.applied();
    this.#timing.whenFresh(deadline, () => withTimeLeft(core, grant, sinceMs, answer));
  }

  #over(reason: string): Failure {
    const { job, slot } = this.#params;
    const message = `this request's claim on run ${slot} of ${job} has ended (${reason})`;
    return { code: "NOT_HELD", message, details: { reason } };
  }
}

/**
 * The state machine grants this claim even in the quiet time, so the node must know of a restore
 * before it proposes the claim. A restore precedes the start of every node of its cluster, but a
 * forced or new member serves calls before it has applied that entry.
 */
export const claim: Handler<"slot.claim"> = (call, params) => {
  const request = new Claim(call, params);
  if (call.core.reads.hasCaughtUp) {
    request.start();
    return;
  }
  linearizable(call, () => request.start());
};

export const finish = writing<"slot.finish">(
  ({ outcome, note: sent, ...grant }, { core }) => {
    const isFailure = outcome === "failed" && sent !== undefined;
    const note = isFailure ? failureNote(core.machine.state, grant, sent) : sent;
    return { kind: "slot.finish", grant, outcome, ...given({ note }) };
  },
  result => {
    if (result.kind !== "slotFinished") return null;
    const { job, slot, outcome } = result;
    return { job, slot, outcome };
  },
);

const DEFAULT_SHOWN = 1000;

export const list = reading<"slot.list">(
  ({ core }, { job, before = null, limit = DEFAULT_SHOWN }) => {
    const { runs, more, floor } = listSlotRuns(
      core.machine.state,
      job,
      before,
      limit,
      core.clusterNowMs(),
    );
    return {
      runs: runs.map(runOf),
      more,
      ...(floor === 0 ? {} : { floor }),
      ...core.lastKnown(),
      revision: core.machine.revision,
    };
  },
);

export const jobs = reading<"slot.jobs">(
  (call, { prefix = "", after = "", limit = DEFAULT_SHOWN, runs: shown = 0 }) => {
    const { machine } = call.core;
    const found = pageFor(call, { after, limit }, place => {
      const { jobs: items, more } = listJobs(machine.state, prefix, place.after, place.limit);
      return { items, more };
    });
    const { items, ...place } = found;
    return {
      jobs: items.map(({ name, runs, last }) => ({
        job: name,
        runs,
        ...(last === null ? {} : { lastSlot: last.slot, lastState: last.outcome }),
        ...(shown === 0
          ? {}
          : {
              lastRuns: listSlotRuns(
                machine.state,
                name,
                null,
                shown,
                call.core.clusterNowMs(),
              ).runs.map(runOf),
            }),
      })),
      ...place,
      ...call.core.lastKnown(),
    };
  },
);

export const forget = writing<"slot.forget">(
  ({ job }) => ({ kind: "slot.forget", job }),
  result => (result.kind === "itemsChanged" ? { forgotten: result.count } : null),
);

function runOf(run: SlotRun): ResultOf<"slot.list">["runs"][number] {
  const { slot, state, token, owner, note, progress, heldMs, endedWallMs } = run;
  return {
    slot,
    state,
    token,
    ...(owner === "" ? {} : { owner }),
    ...(note === "" ? {} : { note }),
    ...(progress === "" ? {} : { progress }),
    ...(heldMs === undefined ? {} : { heldMs }),
    ...(endedWallMs === undefined ? {} : { endedAtMs: endedWallMs }),
  };
}

export const SLOT_OPERATIONS: Operations<"slot"> = {
  "slot.claim": inLog(claim),
  "slot.finish": inLog(finish),
  "slot.list": needing(({ job }, permissions) => permissions.name(NEED.see, job), list),
  "slot.jobs": needing(seeingList, jobs),
  "slot.forget": inLog(forget),
};
