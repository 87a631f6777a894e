/** Finds the function that serves the operation of a received call. */

import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { withKnownLease } from "../../features/leases/known-lease.js";
import { reportLeaseStatus } from "../../features/leases/lease-status.js";
import { keepAliveOnly } from "../../features/leases/operations.js";
import { linearizable, PendingCall } from "../../kernel/calls/call.js";
import type { Dispatcher } from "../../kernel/calls/connection.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { bytesOfParams, WaitingRoom } from "../../kernel/gate/room.js";
import { denialOfCall } from "../../kernel/permissions/authorize.js";
import { isCheckedOnlyOnce, leasesOf } from "../../kernel/permissions/operation-permissions.js";
import type { ExpensiveCall } from "../../kernel/reads/expensive-reads.js";
import { loading, starting } from "../../kernel/results/failure.js";
import { OPERATIONS } from "./table.js";
import { workingBytes } from "./working-bytes.js";

/**
 * Runs a call if the permissions in this node's state allow it. A call is denied only after this
 * node has applied every entry that was committed before the call. The exception is a read of the
 * node's own state while there is no leader. Operators need these reads most during an outage, and
 * their results are as stale as the permissions.
 */
function admit<Name extends OperationName>(call: PendingCall<Name>, run: () => void): void {
  const { machine } = call.core;
  const { access } = machine;
  if (access.mode === "off") {
    run();
    return;
  }
  call.core.identification.uses(call.caller);
  const refused = denialOfCall(call);
  const isEnforced = access.mode === "on";
  if (
    refused === null &&
    !(isEnforced && isCheckedOnlyOnce(call.operation, call.params, machine))
  ) {
    run();
    return;
  }
  const decide = (): void => {
    if (call.connection.closed) {
      call.drop();
      return;
    }
    const still = denialOfCall(call);
    if (still === null) run();
    else call.fail(still);
    // A cancellation during the barrier has found no handler.
    if (call.isCancelled) call.cancel();
  };
  if (call.core.log.leadership().leader === null && readsOwnState(call)) decide();
  else linearizable(call, decide);
}

/**
 * Whether the call is a write that no other node checks, on a node that may not have learned yet
 * that access control is enabled.
 */
function needsCurrentMode<Name extends OperationName>(call: PendingCall<Name>): boolean {
  const { core, operation, params } = call;
  // A lease that this node does not know may have been granted with access control.
  if (operation === "lease.keepalive")
    return !core.modeCheck.isCurrent && isCheckedOnlyOnce(operation, params, core.machine);
  const { kind, access } = OPERATION_TABLE[operation];
  if (access !== "synced" || kind !== "write" || core.modeCheck.isCurrent) return false;
  // Without a link to a leader, such a write fails immediately.
  const { leader } = core.log.leadership();
  const link = core.log.status().peers.find(({ id }) => id === leader);
  return leader !== null && link?.connected !== false;
}

/** Whether the node lacks the state that the call needs. */
function isTooEarly<Name extends OperationName>({ core, operation, params }: PendingCall<Name>) {
  if (core.starting) return !(core.isJoining && OPERATION_TABLE[operation].needs === "startup");
  return core.isForming && (params as { consistency?: string }).consistency === "serializable";
}

function readsOwnState<Name extends OperationName>({ operation, params }: PendingCall<Name>) {
  const { kind, needs } = OPERATION_TABLE[operation];
  const { consistency } = params as { readonly consistency?: string };
  return kind === "read" && (needs !== "quorum" || consistency === "serializable");
}

/** A stream that starts at a past revision passes no read barrier. */
const revealsOwnState = <Name extends OperationName>(call: PendingCall<Name>): boolean =>
  readsOwnState(call) || OPERATION_TABLE[call.operation].kind === "stream";

const isKeepAlive = (call: { operation: string }): call is PendingCall<"lease.keepalive"> =>
  call.operation === "lease.keepalive";

/**
 * Starts a keep-alive without waiting for the gate, or returns false. Unless access control is
 * known to be off, a lease that this node does not know may belong to another user, so only the
 * known leases are renewed.
 */
function passGate(call: PendingCall<"lease.keepalive">, isModeCurrent = true): boolean {
  const { machine, modeCheck } = call.core;
  if ((modeCheck.refusalOf(call.caller) ?? denialOfCall(call)) !== null) return false;
  const { leases } = machine.possiblyHalfApplied;
  const isOpen = isModeCurrent && machine.access.mode !== "on";
  const isChecked = (lease: string): boolean => isOpen || leases.has(lease);
  if (!leasesOf(call.params).some(isChecked)) return false;
  keepAliveOnly(call, isChecked);
  return true;
}

function waitAtGate<Name extends OperationName>(call: PendingCall<Name>, room: WaitingRoom): void {
  const { held } = call.connection;
  const bytes = bytesOfParams(call.params) + held.unchargedBytes;
  // A node without its state may not know the credentials yet, and another node can check them.
  const isUnknown = call.core.gate.isReloading && call.caller.failure !== undefined;
  const failure = isUnknown ? loading() : room.enter(bytes);
  if (failure !== null) {
    call.fail(failure);
    return;
  }
  const run = (): void => start(call);
  const next = isKeepAlive(call) ? run : call.unlessLoading(run);
  held.call(() => {
    room.leave(bytes);
    next();
  });
}

/**
 * Whether the call is served even if access control may have been enabled. The status of a node
 * without data shows only what the node is waiting for.
 */
function isExempt<Name extends OperationName>({ core, operation }: PendingCall<Name>): boolean {
  if (operation === "cluster.status") return core.isJoining || core.isForming;
  return OPERATION_TABLE[operation].access === "open";
}

function start<Name extends OperationName>(call: PendingCall<Name>): void {
  const { core, operation, params, connection } = call;
  const { proposals } = core;
  const { nextNumber } = proposals;
  const unchecked = isExempt(call) ? null : core.modeCheck.refusalOf(call.caller);
  if (unchecked !== null) {
    call.fail(unchecked);
    return;
  }
  const { knownLease } = call.context;
  const run = (): void => OPERATIONS[operation].run(call, params);
  admit(call, knownLease === undefined ? run : () => withKnownLease(call, knownLease, run));
  if (proposals.nextNumber > nextNumber) connection.lastProposal = proposals.nextNumber - 1;
}

function enter<Name extends OperationName>(call: PendingCall<Name>, room: WaitingRoom): void {
  if (!call.core.gate.holdsClients) start(call);
  else if (!(isKeepAlive(call) && passGate(call))) waitAtGate(call, room);
}

function enterUnlessOver<Name extends OperationName>(
  call: PendingCall<Name>,
  room: WaitingRoom,
): void {
  if (call.connection.hasLeft) call.drop();
  else if (!call.answered) enter(call, room);
}

function enterWithCurrentMode<Name extends OperationName>(
  call: PendingCall<Name>,
  room: WaitingRoom,
): void {
  const { modeCheck, gate } = call.core;
  // If the leader does not answer, the wait would last as long as the gate is closed.
  if (gate.holdsClients && isKeepAlive(call) && passGate(call, false)) return;
  const run = (): void => enterUnlessOver(call, room);
  modeCheck.confirm({ run, fail: failure => call.fail(failure), account: call.context.account });
}

function enterAfterStartup<Name extends OperationName>(
  call: PendingCall<Name>,
  room: WaitingRoom,
): void {
  call.onCancel = () => call.fail({ code: "CANCELLED", message: "the call was cancelled" });
  call.core.modeCheck.afterStartup(
    call.unlessLoading(() => {
      call.onCancel = null;
      enterUnlessOver(call, room);
    }),
  );
}

function asExpensive<Name extends OperationName>(call: PendingCall<Name>): ExpensiveCall | null {
  const { core, operation, params, connection, context } = call;
  const { source } = context;
  if (source === undefined) return null;
  // `job.request` is a write, so a disconnect drops it only while it is queued, not at its barrier.
  const onlyReads = operation !== "job.request";
  const hasLeft = (): boolean =>
    connection.hasLeft || source.account?.isGone === true || context.onlyDuring?.isOver === true;
  return {
    source,
    isAbandoned: () => call.answered || (onlyReads && hasLeft()),
    workingBytes: () => workingBytes(core.machine, operation, params),
    reservedBytes: 0,
  };
}

export const dispatcher = (core: ReplicaCore, room = new WaitingRoom(core.limits)): Dispatcher => ({
  serve(request, connection, failure) {
    const { permission } = OPERATIONS[request.operation];
    const call = new PendingCall(core, connection, request, permission);
    call.expensive = asExpensive(call);
    core.reads.callArrived();
    // A node may wait hours for other members before it starts, so reject calls instead of
    // queueing them.
    if (failure !== null) call.fail(failure);
    else if (isTooEarly(call)) call.fail(starting());
    else if (core.gate.isReloading && !isKeepAlive(call)) call.fail(loading());
    else if (needsCurrentMode(call)) enterWithCurrentMode(call, room);
    else if (revealsOwnState(call) && !core.modeCheck.isStartupOver) enterAfterStartup(call, room);
    else enter(call, room);
    return call;
  },
  leaseStatuses: (leases, done) => reportLeaseStatus(core, leases, done),
});
