/**
 * Implements `changeMembers` on the leader, one change at a time. This class builds a new member
 * from a name and URLs, and translates raft's rejections for operators. The caller gets a response
 * when the change is complete, or when this node can no longer find out whether the change
 * succeeded. Raft computes the configurations, including the intermediate joint configuration.
 */
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import { nodeId } from "../base/ids.js";
import type { Random } from "../base/ports.js";
import { addressOf } from "../peer/index.js";
import type {
  ConfigurationRefusal,
  MembershipChange,
  Raft,
  ChangeRefusal as RaftRefusal,
} from "../raft/index.js";
import { isJoint, MEMBER_ROLE, type Member } from "../raft/message/index.js";
import type { ChangeOutcome, ChangeRefusal, MemberChange } from "./port/index.js";

const MAX_NAME_LENGTH = 255;
const MAX_PEER_URLS = 16;

interface Pending {
  readonly index: LogIndex;
  readonly term: Term;
  readonly member: NodeId;
  readonly done: (outcome: ChangeOutcome) => void;
  /**
   * The ticks left to wait for the outcome. The countdown starts when this node loses leadership.
   */
  ticksLeft: number;
}

/** A change that is waiting for raft to complete the previous configuration change. */
interface Held {
  readonly change: MemberChange;
  readonly done: (outcome: ChangeOutcome) => void;
  ticksLeft: number;
}

/**
 * A planned change, either to the members and their roles or to the details recorded about them.
 */
type Plan =
  | { readonly membership: MembershipChange; readonly member: NodeId }
  | { readonly members: readonly Member[]; readonly member: NodeId };

export interface MemberChangesParts {
  readonly raft: Raft;
  readonly random: Random;
  /** How long a deposed leader waits for the outcome of a change. */
  readonly patienceTicks: number;
  readonly schedule: (callback: () => void) => void;
  /** Called when a learner with `becomesVoter` has caught up and its promotion starts. */
  readonly promoted: (name: string) => void;
}

export class MemberChanges {
  readonly #parts: MemberChangesParts;
  #held: Held | null = null;
  #pending: Pending | null = null;

  constructor(parts: MemberChangesParts) {
    this.#parts = parts;
  }

  /** Calls `done` once, in a later event-loop iteration. */
  begin(change: MemberChange, done: (outcome: ChangeOutcome) => void): void {
    const { patienceTicks } = this.#parts;
    if (this.#pending !== null || this.#held !== null) {
      this.#answer(done, { ok: false, refusal: "change-pending" });
    } else {
      this.#held = { change, done, ticksLeft: patienceTicks };
      this.#tryHeld();
    }
  }

  /**
   * Tries to start the waiting change. The change must wait for a new leader's own configuration
   * update, and for any change that the previous leader began. It never waits for another
   * operator's change, because `begin` rejects a request while an earlier request is in progress.
   */
  #tryHeld(): boolean {
    const held = this.#held;
    if (held === null) return false;
    const { raft, patienceTicks } = this.#parts;
    if (raft.role === "leader" && raft.isChanging && held.ticksLeft > 0) return false;
    this.#held = null;
    const { change, done } = held;
    // A node that is not the leader may have an outdated view of the members.
    if (raft.role !== "leader") {
      this.#answer(done, { ok: false, refusal: "not-leader" });
      return false;
    }
    const planned = this.#plan(change);
    if (typeof planned === "string") {
      this.#answer(done, { ok: false, refusal: planned });
      return false;
    }
    const begun =
      "members" in planned
        ? raft.proposeConfiguration({ ...raft.configuration, members: planned.members })
        : raft.changeMembership(planned.membership);
    if (typeof begun === "string") {
      this.#answer(done, { ok: false, refusal: named(begun) });
      return false;
    }
    const { index, term } = begun;
    this.#pending = { index, term, member: planned.member, done, ticksLeft: patienceTicks };
    return true;
  }

  /** Call this whenever raft may have made progress. Returns true if raft has new work. */
  passed(): boolean {
    this.#settle();
    return this.#tryHeld();
  }

  #settle(): void {
    const pending = this.#pending;
    if (pending === null) return;
    const { raft } = this.#parts;
    const { committed, term: present } = raft.status();
    if (committed < pending.index) return;
    // Find out whether the committed entry at this index is the proposed change. It must be if the
    // term has not changed since the proposal. Otherwise compare the entry's term, which is unknown
    // if a snapshot from a later leader has replaced the entry.
    const term = present === pending.term ? present : raft.termAt(pending.index);
    if (term === null) {
      this.#end({ ok: false, refusal: "unknown" });
    } else if (term !== pending.term) {
      this.#end({ ok: false, refusal: "not-leader" });
    } else if (!isJoint(raft.configuration) && raft.configurationIndex <= committed) {
      this.#end({ ok: true, member: pending.member });
    }
  }

  get isIdle(): boolean {
    return this.#held === null && this.#pending === null;
  }

  ticked(ticks: number): void {
    this.#promoteCaughtUp();
    if (this.#held !== null) this.#held.ticksLeft -= ticks;
    const pending = this.#pending;
    if (pending === null) return;
    // Count down even if this node has become the leader again in a later term. The change may have
    // been truncated from the log in between, and the log may then never reach the change's index.
    const { role, term } = this.#parts.raft.status();
    if (role === "leader" && term === pending.term) return;
    pending.ticksLeft -= ticks;
    if (pending.ticksLeft <= 0) this.#end({ ok: false, refusal: "unknown" });
  }

  /**
   * Promotes a learner with `becomesVoter` that has caught up. The flag is stored in the
   * configuration, so a later leader can complete the promotion. A change that an operator
   * requested takes priority.
   */
  #promoteCaughtUp(): void {
    const { raft, promoted } = this.#parts;
    if (raft.role !== "leader" || this.#pending !== null || this.#held !== null) return;
    const isDue = ({ role, becomesVoter, incarnation }: Member): boolean =>
      becomesVoter === true && role === MEMBER_ROLE.learner && incarnation !== "";
    for (const { id, name } of raft.configuration.members.filter(isDue)) {
      if (typeof raft.changeMembership({ promote: [id] }) === "string") continue;
      promoted(name);
      return;
    }
  }

  close(): void {
    const held = this.#held;
    this.#held = null;
    if (held !== null) this.#answer(held.done, { ok: false, refusal: "not-leader" });
    if (this.#pending !== null) this.#end({ ok: false, refusal: "unknown" });
  }

  #end(outcome: ChangeOutcome): void {
    const pending = this.#pending;
    this.#pending = null;
    if (pending !== null) this.#answer(pending.done, outcome);
  }

  #answer(done: (outcome: ChangeOutcome) => void, outcome: ChangeOutcome): void {
    this.#parts.schedule(() => done(outcome));
  }

  #plan(change: MemberChange): Plan | ChangeRefusal {
    const { members } = this.#parts.raft.configuration;
    if (change.kind === "add") return this.#planAdd(change, members);
    const member = members.find(({ id }) => id === change.member);
    if (member === undefined) return "no-such-member";
    if (change.kind === "update") return planUpdate(member, change.peerUrls, members);
    if (change.kind === "remove") return { membership: { remove: [member.id] }, member: member.id };
    if (member.role !== MEMBER_ROLE.learner) return "not-a-learner";
    if (change.kind === "standby") return planStandby(member, members);
    // A learner that has never started cannot be promoted, because it is not yet bound to a data
    // directory.
    if (member.incarnation === "") return "learner-behind";
    const remove = change.replacing === null ? [] : [change.replacing];
    return { membership: { promote: [member.id], remove }, member: member.id };
  }

  #planAdd(
    { kind: _, ...wanted }: Extract<MemberChange, { kind: "add" }>,
    members: readonly Member[],
  ): Plan | ChangeRefusal {
    const { name, peerUrls } = wanted;
    if (name.length > MAX_NAME_LENGTH) return "bad-member";
    if (!arePeerUrls(peerUrls)) return "bad-member";
    const isTaken = (member: Member): boolean =>
      (name !== "" && member.name === name) || member.peerUrls.some(url => peerUrls.includes(url));
    if (members.some(isTaken)) return "member-exists";
    const id = this.#drawId();
    const member = { ...wanted, id, peerUrls: [...peerUrls], clientUrls: [], incarnation: "" };
    return { membership: { add: [member] }, member: id };
  }

  /** Generates an id that is not used by any current or removed member that this node knows of. */
  #drawId(): NodeId {
    const { raft, random } = this.#parts;
    const { members, removed } = raft.configuration;
    for (;;) {
      const id = nodeId(1 + random.below(2 ** 21) * 2 ** 31 + random.below(2 ** 31));
      if (!members.some(member => member.id === id) && !removed.includes(id)) return id;
    }
  }
}

const arePeerUrls = (urls: readonly string[]): boolean =>
  urls.length > 0 && urls.length <= MAX_PEER_URLS && urls.every(url => addressOf(url) !== null);

function planUpdate(
  { id }: Member,
  peerUrls: readonly string[],
  members: readonly Member[],
): Plan | ChangeRefusal {
  if (!arePeerUrls(peerUrls)) return "bad-member";
  const isTaken = members.some(
    one => one.id !== id && one.peerUrls.some(url => peerUrls.includes(url)),
  );
  if (isTaken) return "member-exists";
  const updated = members.map(one => (one.id === id ? { ...one, peerUrls: [...peerUrls] } : one));
  return { members: updated, member: id };
}

function planStandby({ becomesVoter: _, ...learner }: Member, members: readonly Member[]): Plan {
  const standby: Member = { ...learner, standby: true };
  return {
    members: members.map(one => (one.id === standby.id ? standby : one)),
    member: standby.id,
  };
}

/** Maps raft's rejections to the names that operators see. */
function named(refusal: RaftRefusal | ConfigurationRefusal): ChangeRefusal {
  switch (refusal) {
    case "transferring":
      return "no-quorum";
    case "full":
      return "overloaded";
    case "known-member":
      return "member-exists";
    // These cases are invalid requests, such as a change that names the same member twice.
    case "nothing-to-change":
    case "changes-members":
    case "contradiction":
      return "bad-member";
    case "no-voters":
      return "last-voter";
    default:
      return refusal;
  }
}
