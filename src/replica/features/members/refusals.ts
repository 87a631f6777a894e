/**
 * Explains why a membership change was rejected: what was wrong, which member is affected, and what
 * to do.
 */
import { formatNodeId } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type {
  ChangeRefusal,
  LogMember,
  LogStatus,
  MemberChange,
  TransferOutcome,
} from "../../../log/port/index.js";
import type { Failure } from "../../coordinator/index.js";
import { noQuorum, outcomeUnknown } from "../../kernel/results/failure.js";
import { shownName } from "./request.js";

/** The members at the time of the request, and which of those members are reachable now. */
interface Circumstances {
  readonly before: readonly LogMember[];
  readonly peers: LogStatus["peers"];
  readonly bytes: Bytes;
}

type TransferRefusal = Extract<TransferOutcome, { ok: false }>["refusal"];

export const leaderMoved: Failure = {
  code: "UNAVAILABLE",
  message: "this node is no longer the leader; nothing was done, so retry on this or another node",
};

export function noSuchMember(what: string, members: readonly LogMember[], bytes: Bytes): Failure {
  const names = members.map(one => shownName(one, bytes)).sort();
  return {
    code: "NO_SUCH_MEMBER",
    message: `no member ${what}; the members are ${names.join(", ")}`,
    details: { member: what },
  };
}

export const twoMembers = (what: string): Failure => ({
  code: "INVALID_PARAMETER",
  message: `ambiguous member ${what}: it is the name of one member and the id of another`,
  details: { parameter: "member" },
});

export function changeFailure(
  refusal: ChangeRefusal | "unknown",
  change: MemberChange,
  now: Circumstances,
): Failure {
  switch (refusal) {
    case "not-leader":
      return leaderMoved;
    case "unknown":
      return outcomeUnknown("the leader was deposed before the change was committed");
    case "no-quorum":
      return noQuorum("the membership was not changed");
    case "overloaded":
      return {
        code: "OVERLOADED",
        message:
          "the log has reached its limit of uncommitted entries; nothing was done, so retry later",
      };
    case "change-pending":
      return {
        code: "CHANGE_PENDING",
        message: "another membership change is in progress; try again when it is complete",
      };
    case "bad-member":
      return {
        code: "INVALID_PARAMETER",
        message: "invalid name or peer URL",
        details: { parameter: "peerUrls" },
      };
    case "member-exists":
      return memberExists(change, now);
    default:
      return ofMember(refusal, change, now);
  }
}

function memberExists(change: MemberChange, { before, bytes }: Circumstances): Failure {
  const name = change.kind === "add" ? change.name : "";
  const peerUrls = "peerUrls" in change ? change.peerUrls : [];
  const itself = change.kind === "update" ? change.member : null;
  const fits = (one: LogMember): boolean =>
    one.id !== itself && one.peerUrls.some(url => peerUrls.includes(url));
  const known = before.find(one => one.name === name) ?? before.find(fits);
  if (known === undefined) {
    return {
      code: "MEMBER_EXISTS",
      message: "a member already has that name or one of those URLs",
    };
  }
  const shown = shownName(known, bytes);
  const id = formatNodeId(known.id);
  const urls = known.peerUrls.join(", ");
  return {
    code: "MEMBER_EXISTS",
    message: `${shown} (id ${id}) at ${urls} is already a member; remove it first, or choose another name and other URLs`,
    details: { member: id, name: shown },
  };
}

/** Rejections that concern one current or former member. */
function ofMember(
  refusal:
    | "no-such-member"
    | "not-a-learner"
    | "learner-behind"
    | "would-lose-quorum"
    | "last-voter",
  change: MemberChange,
  now: Circumstances,
): Failure {
  const id = change.kind === "add" ? null : change.member;
  const member = now.before.find(one => one.id === id);
  const name = member === undefined ? "it" : shownName(member, now.bytes);
  const details = { member: id === null ? "" : formatNodeId(id) };
  switch (refusal) {
    case "no-such-member":
      return { code: "NO_SUCH_MEMBER", message: `${name} is not a member of the cluster`, details };
    case "not-a-learner":
      return {
        code: "NOT_A_LEARNER",
        message:
          change.kind === "standby"
            ? `${name} is a voter, and only a learner can become a standby; remove it, and add it again with --standby`
            : `${name} is already a voter`,
        details,
      };
    case "learner-behind":
      return {
        code: "LEARNER_BEHIND",
        message:
          member?.clientUrls.length === 0
            ? `${name} has not started yet; start it with --initial-cluster-state existing`
            : `${name} has not caught up with the log yet; try again later`,
        details,
      };
    case "would-lose-quorum":
      return { code: "WOULD_LOSE_QUORUM", message: missingQuorum(now), details };
    case "last-voter":
      return {
        code: "LAST_VOTER",
        message: `${name} is the last voter; add and promote another member first`,
        details,
      };
  }
}

function missingQuorum({ before, peers, bytes }: Circumstances): string {
  const away = before.filter(
    ({ id, standby }) => standby !== true && peers.some(one => one.id === id && !one.connected),
  );
  const names = away.map(one => shownName(one, bytes)).join(", ");
  return (
    "after this change, too few voters would be reachable and up to date to form a majority" +
    (names === "" ? "" : ` (unreachable: ${names})`) +
    "; start the missing voters, wait until they have caught up, or replace them with new members"
  );
}

export function transferFailure(
  refusal: TransferRefusal,
  to: LogMember | null,
  bytes: Bytes,
): Failure {
  const name = to === null ? "" : shownName(to, bytes);
  const details = to === null ? {} : { details: { member: formatNodeId(to.id) } };
  switch (refusal) {
    case "not-leader":
      return leaderMoved;
    case "not-a-voter":
      return {
        code: "NOT_A_VOTER",
        message:
          to?.standby === true
            ? `${name} is a standby, so it cannot lead; choose a voter`
            : `${name} is not a voter, so it cannot lead; promote it first`,
        ...details,
      };
    case "no-successor":
      return {
        code: "NOT_TAKEN_OVER",
        message:
          "no other voter can be reached, so leadership cannot be transferred; start one first",
      };
    case "not-taken-over":
      return {
        code: "NOT_TAKEN_OVER",
        message:
          `${name || "the chosen member"} did not take over leadership within an election timeout; ` +
          `check that ${name ? "the member is" : "all members are"} running and try again`,
        ...details,
      };
  }
}
