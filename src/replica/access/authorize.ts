/**
 * Whether a call may be served. Reads and streams are judged by the state that they read, in the
 * same step. A call that this node would refuse is judged again once it has all that was committed:
 * the right may have been given a moment ago, on another node.
 */
import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import {
  type Command,
  checkPermission,
  HELD_FOR_MS,
  NOBODY,
  permissionsOf,
  type Refusal,
} from "../../state/index.js";
import type { Caller, Failure } from "../coordinator/index.js";
import type { ReplicaCore } from "../core.js";
import { failureOf } from "../refusals.js";
import { leasesOf, type PermissionCheck } from "./operation-permissions.js";

/** A call, as far as it matters here. */
export interface CheckedCall {
  readonly core: ReplicaCore;
  readonly caller: Caller;
  readonly operation: OperationName;
  readonly params: object;
  readonly permission: PermissionCheck<never>;
}

/**
 * Why it must not be served now; null: it may. While rights are only reported, it is reported here.
 */
export function denialOfCall(call: CheckedCall): Failure | null {
  const { core, caller, operation, params } = call;
  const { machine } = core;
  if (machine.access.mode === "off" || OPERATION_TABLE[operation].access === "open") return null;
  if (keepsFromBefore(call)) return null;
  const permissions = permissionsOf(machine.state, caller);
  const refused =
    "kind" in permissions ? permissions : call.permission(params as never, permissions);
  return judged(call, refused);
}

/**
 * Clients that were there before rights were enforced have a minute to log in, or to finish their
 * work. Otherwise all their leases would end as soon as somebody enables this too early.
 */
function keepsFromBefore({ core, caller, operation, params }: CheckedCall): boolean {
  const { machine } = core;
  if (operation !== "lease.keepalive" || caller.user !== NOBODY.user) return false;
  if (machine.access.mode !== "on") return false;
  if (core.clusterNowMs() - machine.access.enforcedMs >= HELD_FOR_MS) return false;
  return leasesOf(params).every(id => machine.state.leases.get(id)?.user === NOBODY.user);
}

/** The same of a command that is answered without the log. */
export function denialOfCommand(call: CheckedCall, command: Command): Failure | null {
  const { machine } = call.core;
  if (machine.access.mode === "off") return null;
  return judged(call, checkPermission(machine.state, call.caller, command));
}

/** Of a client that asks for something which is no operation, and which every user may. */
export function denialOfCaller(
  core: ReplicaCore,
  caller: Caller,
  isForAdmins: boolean,
): Failure | null {
  const { machine } = core;
  if (machine.access.mode !== "on") return null;
  const permissions = permissionsOf(machine.state, caller);
  const refused = "kind" in permissions ? permissions : isForAdmins ? permissions.admin() : null;
  return refused === null ? null : failureFor(core, caller, refused);
}

function judged(call: CheckedCall, refused: Refusal | null): Failure | null {
  const { core, caller, operation, params } = call;
  if (refused === null) return null;
  const failure = failureFor(core, caller, refused);
  if (core.machine.access.mode === "on") return failure;
  core.audit.reported(operation, params, caller, failure);
  return null;
}

/** Whose credentials were refused gets the reason for that. */
const failureFor = (core: ReplicaCore, caller: Caller, refused: Refusal): Failure =>
  refused.code === "NOT_AUTHENTICATED" && caller.failure !== undefined
    ? caller.failure
    : failureOf(refused, core.clusterNowMs());
