/**
 * Cluster operations. Status is served immediately from memory, and membership changes go through
 * the leader's log.
 */

import type { ParamsOf } from "holdfast-protocol";
import { formatNodeId } from "../../../base/ids.js";
import type { CoordinatorStatus, Failure } from "../../coordinator/index.js";
import type { Handler, PendingCall } from "../../kernel/calls/call.js";
import { needing, type Operations } from "../../kernel/calls/operation.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { admin, anyUser } from "../../kernel/permissions/operation-permissions.js";
import { invalid, shuttingDown, starting } from "../../kernel/results/failure.js";
import { statusOf } from "../monitoring/status.js";
import { askMember, type StatusView } from "./member-status.js";
import { noSuchMember } from "./refusals.js";
import { type Addition, type MemberReply, type MemberRequest, viewOf } from "./request.js";
import { finalizeUpgrade, upgradeStatus } from "./upgrade.js";

const membersOf = ({ log, bytes }: ReplicaCore) =>
  log.members().map(member => viewOf(member, bytes));

/** Serves the status that the coordinator's `status` returns. */
export const statusHandler =
  (status: (core: ReplicaCore) => CoordinatorStatus): Handler<"cluster.status"> =>
  (call, { member: wanted, notify }) => {
    const { log, bytes, rpc, memberNotices } = call.core;
    const { connection } = call;
    if (notify === true && connection.takesEvents && !connection.closed)
      memberNotices.add(connection);
    const own = statusView(call.core, status(call.core));
    // A joining node cannot check permissions, so it reports only on itself.
    if (call.core.isJoining) {
      const isOwn = wanted === undefined || wanted === own.nodeId;
      return isOwn ? call.succeed({ ...own, members: [] }) : call.fail(starting());
    }
    if (wanted === undefined || wanted === own.nodeId) return call.succeed(own);
    const members = log.members();
    const member = members.find(({ id }) => formatNodeId(id) === wanted);
    if (member === undefined) return call.fail(noSuchMember(wanted, members, bytes));
    askMember({ log, bytes, rpc }, member, answer => {
      if ("nodeId" in answer) call.succeed(answer);
      else call.fail(answer);
    });
  };

export function statusView(core: ReplicaCore, now: CoordinatorStatus): StatusView {
  const { bytes, version } = core;
  return {
    clusterId: now.clusterId,
    nodeId: formatNodeId(now.nodeId),
    name: bytes.utf8Encode(now.name),
    version,
    ...(now.leader === null ? {} : { leader: formatNodeId(now.leader) }),
    term: now.term,
    commitIndex: now.commitIndex,
    appliedIndex: now.appliedIndex,
    revision: now.revision,
    clusterTimeMs: now.clusterTimeMs,
    state: now.state,
    ...(now.waitingFor === undefined ? {} : { waitingFor: bytes.utf8Encode(now.waitingFor) }),
    members: membersOf(core),
    ...(core.formats.isPending ? { isUpgradePending: true } : {}),
  };
}

export const members: Handler<"cluster.members"> = call =>
  call.succeed({ members: membersOf(call.core) });

type ChangeName = "cluster.add" | "cluster.promote" | "cluster.remove" | "cluster.update";

/**
 * Responses to membership changes are not stored, so an idempotency key would have no effect and is
 * rejected.
 */
function changeFailure({ core, context, operation }: Refusable): Failure | null {
  if (core.life.phase === "stopping") return shuttingDown();
  if (context.idempotencyKey === undefined) return null;
  const message = `responses to ${operation} are not stored; omit the Idempotency-Key, and check the member list`;
  return invalid("Idempotency-Key", `${message} if a response is lost`);
}

type Refusable = Pick<PendingCall<"cluster.add">, "core" | "context" | "fail"> & {
  readonly operation: string;
};

function request(
  call: Refusable,
  wanted: MemberRequest,
  succeed: (reply: Extract<MemberReply, { ok: true }>) => void,
): void {
  const failure = changeFailure(call);
  if (failure !== null) {
    call.fail(failure);
    return;
  }
  call.core.members.request(wanted, reply => {
    if (reply.ok) succeed(reply);
    else call.fail(reply.failure);
  });
}

/** An operation that returns the members after the change. */
const changing =
  <Name extends ChangeName>(
    wanted: (params: Parameters<Handler<Name>>[1]) => MemberRequest,
  ): Handler<Name> =>
  (call, params) =>
    request(call, wanted(params), ({ member, members }) => call.succeed({ member, members }));

const additionOf = ({
  name = "",
  peerUrls,
  promote,
  standby,
}: ParamsOf<"cluster.add">): Addition => ({
  kind: "add",
  name,
  peerUrls,
  ...(promote === true ? { becomesVoter: true as const } : {}),
  ...(standby === true ? { standby } : {}),
});

export const add: Handler<"cluster.add"> = changing<"cluster.add">(additionOf);

export const promote: Handler<"cluster.promote"> = changing(({ member, replacing = null }) => ({
  kind: "promote",
  member,
  replacing,
}));

export const remove: Handler<"cluster.remove"> = changing(({ member }) => ({
  kind: "remove",
  member,
}));

export const update: Handler<"cluster.update"> = changing(({ member, peerUrls }) =>
  peerUrls === undefined ? { kind: "standby", member } : { kind: "update", member, peerUrls },
);

export const transfer: Handler<"cluster.transfer"> = (call, { to = null }) =>
  request(call, { kind: "transfer", to }, ({ member }) => call.succeed({ leader: member }));

export const CLUSTER_OPERATIONS: Operations<"cluster"> = {
  "cluster.status": needing(anyUser, statusHandler(statusOf)),
  "cluster.members": needing(anyUser, members),
  "cluster.add": needing(admin, add),
  "cluster.promote": needing(admin, promote),
  "cluster.remove": needing(admin, remove),
  "cluster.transfer": needing(admin, transfer),
  "cluster.update": needing(admin, update),
  "cluster.releases": needing(anyUser, upgradeStatus),
  "cluster.finalize": needing(admin, finalizeUpgrade),
};
