/**
 * `lock.acquire` and `election.campaign` propose a lock request. `lock.wait` waits for a request
 * that is already in the log, and starts by reading its status.
 */
import {
  type CommandResult,
  checkBoundary,
  checkGrant,
  confirmedRequest,
  lockNameOf,
  requestPosition,
} from "../../../state/index.js";
import { type Handler, linearizable } from "../../kernel/calls/call.js";
import { identityOf } from "../../kernel/calls/identity.js";
import type { Proposer } from "../../kernel/proposals/proposal.js";
import { Acquire } from "./acquire.js";
import { type AcquireParams, acquireCommand, invalidAcquire } from "./acquire-command.js";
import type { AcquireCall } from "./grant-delivery.js";

function startAcquire(call: AcquireCall, params: AcquireParams): void {
  const failure = invalidAcquire(params);
  if (failure === null) new Acquire(call, params).start(one => propose(call, params, one));
  else call.fail(failure);
}

export const acquire: Handler<"lock.acquire"> = startAcquire;
export const campaign: Handler<"election.campaign"> = startAcquire;

export const awaitRequest: Handler<"lock.wait"> = (call, { key, ...params }) =>
  new Acquire(call, { waitMs: -1, ...params, name: lockNameOf(key) }).start(one =>
    find(call, key, one),
  );

function propose(call: AcquireCall, params: AcquireParams, proposer: Proposer): void {
  const { core, context, connection, operation } = call;
  const identity = identityOf(context, operation, params, connection.sessionLease);
  const refused = core.propose(acquireCommand(call, params), identity, proposer);
  if (refused !== null) proposer.failed(refused);
}

/**
 * Reads the status of a lock request. If this node already knows the request, for example because
 * the request was made on this node a moment ago, no read barrier is needed.
 */
function find(call: AcquireCall, key: string, proposer: Proposer): void {
  const { core } = call;
  const { machine } = core;
  if (requestPosition(machine.state, key) !== undefined) {
    proposer.applied(statusFor(call, key));
    return;
  }
  linearizable({ core, fail: failure => proposer.failed(failure) }, () => {
    // A snapshot may have replaced the state machine during the read barrier.
    const { machine } = core;
    const status = checkGrant(machine.state, { key });
    // The call was admitted before this node knew the request and its owner.
    const denied = call.denied();
    if (denied !== null) {
      proposer.failed(denied);
    } else if (!status.held && status.reason === "never") {
      proposer.applied({ kind: "refused", code: "NO_SUCH_GRANT", details: { key } });
    } else {
      proposer.applied(statusFor(call, key));
    }
  });
}

/** A wait can cancel or release its request, so the request must be in the call's namespace. */
function statusFor({ core, context: { namespace } }: AcquireCall, key: string): CommandResult {
  const { state } = core.machine;
  const outside =
    namespace === undefined
      ? null
      : checkBoundary(state, namespace, [{ grant: { key }, ends: true }]);
  return outside ?? confirmedRequest(state, key);
}
