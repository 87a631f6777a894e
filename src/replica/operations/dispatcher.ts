/** Finds the function that serves the operation of a received call. */

import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { refusalOfCall } from "../access/judge.js";
import { isJudgedOnce } from "../access/operation-rights.js";
import type { Dispatcher } from "../connection.js";
import type { ReplicaContext } from "../context.js";
import { starting } from "../failure.js";
import { reportLeaseStatus } from "../leases/lease-status.js";
import { linearizable, PendingCall } from "./call.js";
import { OPERATIONS } from "./table.js";

/**
 * Runs a call that its caller may make, as far as this node knows. If it may not, that is said only
 * once this node has all that was committed before.
 */
function admit<Name extends OperationName>(call: PendingCall<Name>, run: () => void): void {
  const { machine } = call.core;
  const { access } = machine;
  if (access.mode === "off") {
    run();
    return;
  }
  call.core.identification.uses(call.caller);
  const refused = refusalOfCall(call);
  const isEnforced = access.mode === "on";
  if (refused === null && !(isEnforced && isJudgedOnce(call.operation, call.params, machine))) {
    run();
    return;
  }
  linearizable(call, () => {
    if (call.connection.closed) return;
    const still = refusalOfCall(call);
    if (still === null) run();
    else call.fail(still);
  });
}

export const dispatcher = (core: ReplicaContext): Dispatcher => ({
  serve(request, connection, refusal) {
    const { operation, params } = request;
    const { run, right } = OPERATIONS[operation];
    const call = new PendingCall(core, connection, request, right);
    const { reads, proposals } = core.parts;
    const { nextNumber } = proposals;
    reads.callArrived();
    if (refusal !== null) call.fail(refusal);
    // A node may need hours to start (it waits for other members): refuse instead of keeping calls.
    else if (core.starting && OPERATION_TABLE[operation].needs !== "startup") call.fail(starting());
    else admit(call, () => run(call, params));
    if (proposals.nextNumber > nextNumber) connection.lastProposal = proposals.nextNumber - 1;
    return call;
  },
  leaseStatuses: (leases, done) => reportLeaseStatus(core, leases, done),
});
