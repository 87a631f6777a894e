/**
 * Decides which membership changes a leader accepts. change.ts computes the new configuration, and
 * leaving.ts completes the change.
 */
import type { LogIndex, NodeId } from "../../base/ids.js";
import type { Core } from "../core.js";
import { type Configuration, isJoint, MEMBER_ROLE } from "../message/entry.js";
import { majorityVerdict } from "../quorum/quorum.js";
import { type ChangeFlaw, changed, type MembershipChange } from "./change.js";

export type ChangeRefusal =
  | ChangeFlaw
  /** Another configuration is uncommitted, or the cluster is still in a joint configuration. */
  | "change-pending"
  /** The member to promote has not caught up with the log. */
  | "learner-behind"
  /** Too few of the new voters are reachable and up to date. */
  | "would-lose-quorum";

/**
 * Returns the configuration to append, or the reason for rejecting the change. Has no side effects.
 */
export function admitted(core: Core, change: MembershipChange): Configuration | ChangeRefusal {
  if (isChanging(core)) return "change-pending";
  const next = changed(core.membership.current, change, (core.log.lastIndex + 1) as LogIndex);
  if (typeof next === "string") return next;
  const { promote = [] } = change;
  for (const id of promote) if (!hasCaughtUp(core, id)) return "learner-behind";
  if (!isJoint(next)) return next;
  const voters = next.members.filter(({ role }) => role === MEMBER_ROLE.voter);
  const ids = voters.map(({ id }) => id);
  // A voter counts only if it is both responsive and caught up. A voter that is receiving a
  // snapshot answers heartbeats but cannot acknowledge entries. If the quorum depended on that
  // voter, every write would wait until the snapshot was installed. See
  // test/raft/testdata/29-lagging-members-do-not-count-for-a-change.txt.
  const counts = (id: NodeId): boolean =>
    id === core.id || (isLive(core, id) && hasCaughtUp(core, id));
  if (majorityVerdict(ids, counts) !== "won") return "would-lose-quorum";
  if (promote.length === 0) return next;

  const isPrompt = (id: NodeId): boolean =>
    id === core.id || (counts(id) && !wouldDelayWrites(core, id));
  return majorityVerdict(ids, isPrompt) === "won" ? next : "learner-behind";
}

/**
 * True if a membership change may be in progress. Also true on a new leader until it has committed
 * an entry in its own term, because until then it does not know which earlier changes are
 * committed.
 */
export function isChanging({ membership, log, hasCommittedInTerm }: Core): boolean {
  return !hasCommittedInTerm || membership.currentIndex > log.committed || membership.isJoint;
}

function hasCaughtUp(core: Core, id: NodeId): boolean {
  const progress = core.tracker.find(id);
  if (progress === undefined || progress.state !== "replicate") return false;
  if (progress.match < core.log.baseIndex) return false;
  return progress.match + core.options.windowEntries >= core.log.lastIndex;
}

/** With large entries, a member can be few entries behind, and still need long to store them. */
function wouldDelayWrites({ log, options, tracker }: Core, id: NodeId): boolean {
  return log.bytesBetween(tracker.matchOf(id) as LogIndex, log.committed) > options.windowBytes;
}

function isLive(core: Core, id: NodeId): boolean {
  const progress = core.tracker.find(id);
  if (progress === undefined || !progress.reachable) return false;
  return progress.silentTicks < core.options.electionTicksMin;
}
