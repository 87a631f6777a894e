/**
 * Runs membership changes and leadership transfers. The leader passes them to the log, which
 * carries them out. A node that is not the leader sends a single request to the leader. The
 * responses are not stored, so a retry could take effect twice. A request is therefore never
 * retried, and a lost response is reported as OUTCOME_UNKNOWN.
 */

import { formatNodeId, type NodeId } from "../../../base/ids.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import type { Bytes } from "../../../base/ports.js";
import type { LogMember, MemberChange, ReplicatedLog } from "../../../log/port/index.js";
import type { Failure } from "../../coordinator/index.js";
import { outcomeUnknown, overloaded, unavailable } from "../../kernel/results/failure.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { MEMBERS } from "./codec.js";
import { KEEP_LEADERSHIP } from "./leader-offers.js";
import {
  changeFailure,
  leaderMoved,
  noSuchMember,
  transferFailure,
  twoMembers,
} from "./refusals.js";
import { type Addition, type MemberReply, type MemberRequest, viewOf } from "./request.js";

type Done = (reply: MemberReply) => void;

const WHAT: Readonly<Record<MemberRequest["kind"], string>> = {
  add: "the member was not added",
  promote: "the member was not promoted",
  remove: "the member was not removed",
  standby: "the member was not made a standby",
  transfer: "leadership was not transferred",
  update: "the member was not updated",
};

/**
 * The maximum number of pending requests from this node's callers. Many requests can be pending
 * although the leader runs only one change or transfer at a time. For example, several requests can
 * be waiting for one leadership transfer to finish.
 */
const MAX_UNDER_WAY = 1_000;

export class MembershipService {
  readonly #log: ReplicatedLog;
  readonly #bytes: Bytes;
  readonly #self: () => NodeId;
  readonly #rpc: PeerRpc;
  #underWay = 0;

  constructor(log: ReplicatedLog, bytes: Bytes, self: () => NodeId, rpc: PeerRpc) {
    this.#log = log;
    this.#bytes = bytes;
    this.#self = self;
    this.#rpc = rpc;
    rpc.serve(MEMBERS, (request, respond) => this.#lead(request, respond));
  }

  /** Calls `done` once, possibly synchronously. */
  request(request: MemberRequest, done: Done): void {
    if (this.#underWay >= MAX_UNDER_WAY) {
      done(failed(overloaded("membership changes", MAX_UNDER_WAY)));
      return;
    }
    this.#underWay++;
    this.#begin(request, reply => {
      this.#underWay--;
      done(reply);
    });
  }

  #begin(request: MemberRequest, done: Done): void {
    const { leader } = this.#log.leadership();
    const link = this.#log.status().peers.find(({ id }) => id === leader);
    if (leader === null || link?.connected === false) {
      const shown = leader === null ? null : formatNodeId(leader);
      done(failed(unavailable(WHAT[request.kind], shown)));
      return;
    }
    const removal = this.#resultOfOwnRemoval(leader, request);
    this.#rpc.callLeader(MEMBERS, request, reply => {
      const lost = "the request was forwarded to the leader and the response was lost";
      done(reply ?? removal() ?? failed(outcomeUnknown(lost)));
    });
  }

  /**
   * Determines the outcome of a change that removes the leader itself. The connection to the leader
   * closes as soon as the removal is committed, often before the response arrives. By then, this
   * node's log contains a configuration without the leader. That configuration is written only
   * after the joint configuration is committed, so its presence proves that the removal succeeded.
   */
  #resultOfOwnRemoval(leader: NodeId, request: MemberRequest): () => MemberReply | null {
    if (request.kind === "add" || request.kind === "transfer") return () => null;
    const change = this.#changeOf(request);
    if ("code" in change || (change.kind !== "remove" && change.kind !== "promote"))
      return () => null;
    const goes = change.kind === "remove" ? change.member : change.replacing;
    const isDone = (): boolean => {
      const members = this.#log.members();
      if (goes !== leader || members.some(({ id }) => id === leader)) return false;
      // The leader may have been removed by a different change, so check that this change happened.
      const { kind, member } = change;
      return kind === "remove" || members.some(({ id, role }) => id === member && role === "voter");
    };
    return () => (isDone() ? this.#done(change.member) : null);
  }

  /**
   * A node that is not the leader never rejects a change permanently, because its member list may
   * be outdated.
   */
  #lead(request: MemberRequest, done: Done): void {
    if (this.#log.leadership().leader !== this.#self()) {
      done(failed(leaderMoved));
      return;
    }
    if (request.kind === "transfer") {
      this.#transfer(request.to, done);
      return;
    }
    const change = this.#changeOf(request);
    if ("code" in change) {
      done(failed(change));
      return;
    }
    const before = this.#log.members();
    this.#log.changeMembers(change, outcome => {
      if (outcome.ok) {
        done(this.#done(outcome.member));
      } else {
        const { peers } = this.#log.status();
        done(failed(changeFailure(outcome.refusal, change, { before, peers, bytes: this.#bytes })));
      }
    });
  }

  #done(member: NodeId): MemberReply {
    const members = this.#log.members().map(one => viewOf(one, this.#bytes));
    return { ok: true, member: formatNodeId(member), members };
  }

  #transfer(to: string | null, done: Done): void {
    const member = to === null ? null : this.#find(to);
    if (member !== null && "code" in member) {
      done(failed(member));
      return;
    }
    this.#log.transferLeadership(member?.id ?? null, outcome => {
      if (!outcome.ok) {
        done(failed(transferFailure(outcome.refusal, member, this.#bytes)));
        return;
      }
      // A preferred leader must not undo the operator's choice.
      this.#rpc.callLeader(KEEP_LEADERSHIP, this.#log.leadership().term, () => {});
      done(this.#done(outcome.leader));
    });
  }

  #changeOf(request: Exclude<MemberRequest, { kind: "transfer" }>): MemberChange | Failure {
    if (request.kind === "add") return this.#addition(request);
    const member = this.#find(request.member);
    if ("code" in member) return member;
    if (request.kind === "update")
      return { kind: "update", member: member.id, peerUrls: request.peerUrls };
    if (request.kind !== "promote") return { kind: request.kind, member: member.id };
    if (request.replacing === null) return { kind: "promote", member: member.id, replacing: null };
    const replacing = this.#find(request.replacing);
    if ("code" in replacing) return replacing;
    if (replacing.id !== member.id) {
      return { kind: "promote", member: member.id, replacing: replacing.id };
    }
    const message = `${request.member} cannot replace itself; name the member to remove`;
    return { code: "INVALID_PARAMETER", message, details: { parameter: "replacing" } };
  }

  #addition(addition: Addition): MemberChange | Failure {
    const limit = SHARED_LIMITS.maxMembers;
    if (this.#log.members().length < limit) {
      return { ...addition, name: this.#bytes.utf8Decode(addition.name) ?? "" };
    }
    const message = `limit of ${limit} members reached; remove one first`;
    return { code: "MEMBERS_FULL", message, details: { limit } };
  }

  /** Finds a member by id or name; exactly one must match. */
  #find(what: string): LogMember | Failure {
    const text = this.#bytes.utf8Decode(what);
    const members = this.#log.members();
    const fitting = members.filter(({ id, name }) => name === text || formatNodeId(id) === text);
    const [found, other] = fitting;
    if (found === undefined) return noSuchMember(what, members, this.#bytes);
    return other === undefined ? found : twoMembers(what);
  }
}

const failed = (failure: Failure): MemberReply => ({ ok: false, failure });
