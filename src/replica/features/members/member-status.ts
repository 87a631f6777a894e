/**
 * Fetches the status of another member over the peer link, on behalf of a client. The client
 * therefore talks only to the node that it trusts, and never sends its password to an address
 * supplied by the cluster.
 */
import type { ResultOf } from "holdfast-protocol";
import type { Reader, Writer } from "../../../base/codec.js";
import { formatNodeId, type NodeId } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { LogMember, ReplicatedLog } from "../../../log/port/index.js";
import type { Failure } from "../../coordinator/index.js";
import type { Method } from "../../kernel/rpc/method.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { RPC } from "../../kernel/rpc/wire.js";
import { readMembers, writeMembers } from "./codec.js";

export type StatusView = ResultOf<"cluster.status">;

const STATES = ["starting", "ready", "no-quorum", "stopping"] as const;
const MAX_TEXT_BYTES = 1024;

/** The request has no content. It is an empty object because a request must not be null. */
type Nothing = Readonly<Record<string, never>>;

export const STATUS: Method<Nothing, StatusView> = {
  code: RPC.status,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: from => {
    from.end("status request");
    return {};
  },
  writeReply(to: Writer, status: StatusView): void {
    for (const text of [status.clusterId, status.nodeId, status.name, status.version])
      to.string(text);
    to.string(status.leader ?? "");
    const { term, commitIndex, appliedIndex, revision, clusterTimeMs } = status;
    for (const count of [term, commitIndex, appliedIndex, revision, clusterTimeMs]) to.count(count);
    to.u8(STATES.indexOf(status.state));
    to.string((status.waitingFor ?? "").slice(0, MAX_TEXT_BYTES));
    writeMembers(to, status.members);
  },
  readReply(from: Reader): StatusView {
    const text = (what: string): string => from.string(`status.${what}`, MAX_TEXT_BYTES);
    const count = (what: string): number => from.count(`status.${what}`);
    const clusterId = text("clusterId");
    const [nodeId, name, version, leader] = [text("id"), text("name"), text("ver"), text("leader")];
    const [term, commitIndex, appliedIndex] = [count("term"), count("commit"), count("applied")];
    const [revision, clusterTimeMs] = [count("revision"), count("clusterTimeMs")];
    const state = STATES[from.u8("status.state")];
    if (state === undefined) throw from.error("status.state", "is unknown here");
    const waitingFor = text("waitingFor");
    const members = readMembers(from);
    from.end("status reply");
    return {
      clusterId,
      nodeId,
      name,
      version,
      ...(leader === "" ? {} : { leader }),
      term,
      commitIndex,
      appliedIndex,
      revision,
      clusterTimeMs,
      state,
      ...(waitingFor === "" ? {} : { waitingFor }),
      members,
    };
  },
};

export interface MemberStatusPorts {
  readonly log: Pick<ReplicatedLog, "status">;
  readonly rpc: Pick<PeerRpc, "call">;
  readonly bytes: Bytes;
}

/** Calls `done` once. */
export function askMember(
  { log, rpc, bytes }: MemberStatusPorts,
  member: Pick<LogMember, "id" | "name">,
  done: (status: StatusView | Failure) => void,
): void {
  const link = log.status().peers.find(({ id }) => id === member.id);
  if (link?.connected === false) {
    done(silent(member, bytes, "no connection to"));
    return;
  }
  rpc.call(member.id as NodeId, STATUS, {}, status => {
    done(status ?? silent(member, bytes, "no reply from"));
  });
}

/** The failure for a member that did not answer. */
function silent({ id, name }: Pick<LogMember, "id" | "name">, bytes: Bytes, what: string): Failure {
  const message = `${what} ${bytes.utf8Encode(name)}`;
  return { code: "UNAVAILABLE", message, details: { member: formatNodeId(id) } };
}
