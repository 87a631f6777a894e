/**
 * Computes the configuration that results from a membership change, without side effects. Every
 * change of voters goes through a joint configuration, in which both the old and the new voters
 * must agree (thesis section 4.3). {@link left} computes the final configuration that follows the
 * joint configuration. admission.ts checks whether the new voters are reachable.
 */
import type { LogIndex, NodeId } from "../../base/ids.js";
import {
  type Configuration,
  isJoint,
  MAX_REMOVED,
  MEMBER_ROLE,
  type Member,
} from "../message/entry.js";

/** A new member, which is added as a learner. */
export type NewMember = Omit<Member, "role" | "since">;

/** A membership change. All of its parts take effect together. */
export interface MembershipChange {
  /** New members. They start as learners, which receive the log but do not vote. */
  readonly add?: readonly NewMember[];
  /** Learners to promote to voters. */
  readonly promote?: readonly NodeId[];
  /** Voters to demote to learners. */
  readonly demote?: readonly NodeId[];
  /** Voters or learners to remove. Their IDs are never reused. */
  readonly remove?: readonly NodeId[];
}

export type ChangeFlaw =
  /** The change names no member. */
  | "nothing-to-change"
  /** The change adds an ID that belongs to a current or former member. */
  | "known-member"
  /** The change promotes, demotes or removes an ID that is not a member. */
  | "no-such-member"
  /** The change names a member twice, promotes a voter or demotes a learner. */
  | "contradiction"
  /** No voter would be left. */
  | "no-voters";

/**
 * Returns the configuration that starts `change` at log index `index`, or the reason why the change
 * is invalid.
 */
export function changed(
  current: Configuration,
  change: MembershipChange,
  index: LogIndex,
): Configuration | ChangeFlaw {
  const flaw = flawOf(current, change);
  if (flaw !== null) return flaw;
  const { add = [], promote = [], demote = [], remove = [] } = change;
  const gone = (id: NodeId): boolean => remove.includes(id);
  const members: Member[] = [];
  const removed: NodeId[] = [...current.removed];
  for (const member of current.members) {
    const { id, role } = member;
    if (gone(id) && role === MEMBER_ROLE.learner) removed.push(id);
    else if (gone(id)) members.push({ ...member, role: MEMBER_ROLE.leaving });
    else if (promote.includes(id)) members.push(asVoter(member));
    else if (demote.includes(id)) members.push({ ...member, role: MEMBER_ROLE.learner });
    else members.push(member);
  }
  for (const one of add) members.push({ ...one, role: MEMBER_ROLE.learner, since: index });
  members.sort((a, b) => a.id - b.id);
  const before = votersOf(current);
  const after = votersOf({ members });
  if (after.length === 0) return "no-voters";
  const same = before.length === after.length && before.every((id, at) => id === after[at]);
  return { members, outgoingVoters: same ? [] : before, removed: newest(removed) };
}

const asVoter = ({ standby: _, ...member }: Member): Member => ({
  ...member,
  role: MEMBER_ROLE.voter,
});

/** Returns the final configuration that follows `joint`. Its voters are the incoming voters. */
export function left(joint: Configuration): Configuration {
  const isLeaving = ({ role }: Member): boolean => role === MEMBER_ROLE.leaving;
  const gone = joint.members.filter(isLeaving).map(({ id }) => id);
  return {
    members: joint.members.filter(member => !isLeaving(member)),
    outgoingVoters: [],
    removed: newest([...joint.removed, ...gone]),
  };
}

/** True if both configurations have the same members in the same roles. */
export function isSameMembership(current: Configuration, next: Configuration): boolean {
  return (
    current.members.length === next.members.length &&
    current.members.every((member, at) => {
      const other = next.members[at];
      return other?.id === member.id && other.role === member.role && other.since === member.since;
    }) &&
    sameIds(current.outgoingVoters, next.outgoingVoters) &&
    sameIds(current.removed, next.removed)
  );
}

function flawOf(current: Configuration, change: MembershipChange): ChangeFlaw | null {
  const { add = [], promote = [], demote = [], remove = [] } = change;
  const known = [...promote, ...demote, ...remove];
  if (known.length + add.length === 0) return "nothing-to-change";
  if (isJoint(current) || new Set(known).size < known.length) return "contradiction";
  const roleOf = new Map(current.members.map(({ id, role }) => [id, role]));
  const fresh = add.map(({ id }) => id);
  if (new Set(fresh).size < fresh.length) return "contradiction";
  if (fresh.some(id => roleOf.has(id) || current.removed.includes(id))) return "known-member";
  if (known.some(id => !roleOf.has(id))) return "no-such-member";
  const fits =
    promote.every(id => roleOf.get(id) === MEMBER_ROLE.learner) &&
    demote.every(id => roleOf.get(id) === MEMBER_ROLE.voter);
  return fits ? null : "contradiction";
}

function votersOf({ members }: Pick<Configuration, "members">): NodeId[] {
  return members.filter(({ role }) => role === MEMBER_ROLE.voter).map(({ id }) => id);
}

const newest = (removed: readonly NodeId[]): readonly NodeId[] => removed.slice(-MAX_REMOVED);

const sameIds = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, at) => id === b[at]);
