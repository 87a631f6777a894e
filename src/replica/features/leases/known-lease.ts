/**
 * Rejects a request that was meant for another cluster. A new, empty cluster reuses keys and
 * tokens, so a late release or result could end another client's hold there. Lease IDs are random,
 * and a restored cluster still knows them, so the request names its lease.
 */
import type { OperationName } from "holdfast-protocol";
import { hasStoredResponse, leaseEndReason } from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { linearizable, type PendingCall } from "../../kernel/calls/call.js";

const unknownLease = (lease: string): Failure => ({
  code: "NO_SUCH_LEASE",
  message:
    `the cluster has no record of lease ${lease}, which Holdfast-Known-Lease names; ` +
    "treat the lock or claim as lost",
  details: { lease },
});

function isKnown<Name extends OperationName>(call: PendingCall<Name>, lease: string): boolean {
  const { state } = call.core.machine;
  if (state.leases.has(lease) || leaseEndReason(state, lease) !== undefined) return true;
  // A busy cluster forgets an ended lease within seconds, but a retry must still get its response.
  const id = call.context.request ?? call.context.idempotencyKey;
  return id !== undefined && hasStoredResponse(state, call.caller, id);
}

/** Calls `run` unless the cluster does not know the lease. A known lease costs no read barrier. */
export function withKnownLease<Name extends OperationName>(
  call: PendingCall<Name>,
  lease: string,
  run: () => void,
): void {
  if (isKnown(call, lease)) {
    run();
    return;
  }
  // This node may not have applied the lease's grant yet.
  linearizable(call, () => {
    if (call.connection.closed) call.drop();
    else if (isKnown(call, lease)) run();
    else call.fail(unknownLease(lease));
  });
}
