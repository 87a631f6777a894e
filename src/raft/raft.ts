/**
 * One Raft node, and the interface of this module. The node is pure and synchronous: it has no
 * timer, disk, socket or thread, and `take()` returns what the caller must do. It is driven by the
 * log loop (src/log) and by the simulator.
 */
import { assert } from "../base/assert.js";
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import { type CampaignCause, Core, type RaftStart, type Role } from "./core.js";
import {
  onPreVote,
  onPreVoteReply,
  onTimeoutNow,
  onVote,
  onVoteReply,
} from "./election/answers.js";
import { countVotes, startPreVote } from "./election/campaign.js";
import { leaderLost, tick } from "./election/timers.js";
import { admitted, type ChangeRefusal, isChanging } from "./membership/admission.js";
import { isSameMembership, type MembershipChange } from "./membership/change.js";
import { encodeConfiguration } from "./message/configuration.js";
import { type Configuration, ENTRY_KIND } from "./message/entry.js";
import type { Message } from "./message/message.js";
import { checkOptions } from "./options.js";
import { onRead, onReadReply } from "./reads/read-requests.js";
import type { Leadership, Ready } from "./ready.js";
import { onAppend, onSnapshot } from "./replication/follow.js";
import { commitAsLeader, onHeartbeat } from "./replication/heartbeat.js";
import { advanceCommit, onAppendReply, onHeartbeatReply } from "./replication/replies.js";
import { wantedFrom } from "./replication/send.js";
import { bestSuccessor, startTransfer } from "./replication/transfer.js";
import { isReady, takeReady } from "./take.js";
import { answerStale, entersTerm } from "./terms.js";

/**
 * The position of a proposal in the log. It is committed when an entry of this term commits there.
 */
export interface Proposed {
  readonly index: LogIndex;
  readonly term: Term;
}

/** A refused proposal has had no effect and never will. */
export type ProposalRefusal =
  | "not-leader"
  /** This node leads, but knows that it has lost its connections to a quorum. */
  | "no-quorum"
  /** This node is transferring its leadership. */
  | "transferring"
  /** Too many bytes of the log are not applied yet. */
  | "full";

export type ConfigurationRefusal =
  | ProposalRefusal
  /** Another configuration is not committed yet. */
  | "change-pending"
  /** The members or their roles would change, which requires `changeMembership`. */
  | "changes-members";

export type TransferRefusal = "not-leader" | "not-a-voter";

/** A description of the node for status reports and tests. */
export interface RaftStatus extends Leadership {
  readonly id: NodeId;
  readonly role: Role;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  /** The entry before the first one in memory. */
  readonly baseIndex: LogIndex;
  readonly transferee: NodeId | null;
  /** Why this node campaigned last. */
  readonly campaignCause: CampaignCause;
}

export class Raft {
  private readonly core: Core;
  private reported: Leadership;

  constructor(start: RaftStart) {
    checkOptions(start.options);
    this.core = new Core(start);
    this.reported = { term: this.core.term, leader: null };
  }

  /**
   * Takes a message from a peer, as returned by `decodeMessage`, or the report that a snapshot has
   * been received and is durable. Messages for other nodes and invalid ones are dropped.
   */
  step(message: Message): void {
    const { core } = this;
    if (message.to !== core.id || message.from === core.id) return;
    const sender = core.tracker.find(message.from);
    if (sender !== undefined) sender.reachable = true;
    if (message.type === "snapshot") {
      const at = Math.max(message.term, message.metadata.term) as Term;
      if (at > core.term) core.becomeFollower(at, null);
      onSnapshot(core, message);
    } else if (message.term < core.term) {
      answerStale(core, message);
    } else if (message.term === core.term || entersTerm(core, message)) {
      this.dispatch(message);
    }
  }

  /** The message has this node's own term, except for pre-votes. */
  private dispatch(message: Exclude<Message, { type: "snapshot" }>): void {
    const { core } = this;
    switch (message.type) {
      case "append":
        this.leaderSeen(message.from);
        onAppend(core, message);
        break;
      case "heartbeat":
        this.leaderSeen(message.from);
        onHeartbeat(core, message);
        break;
      case "commit":
        this.leaderSeen(message.from);
        commitAsLeader(core, message);
        break;
      case "append-reply":
        onAppendReply(core, message);
        break;
      case "heartbeat-reply":
        onHeartbeatReply(core, message);
        break;
      case "read":
        onRead(core, message);
        break;
      case "read-reply":
        onReadReply(core, message);
        break;
      case "pre-vote":
        onPreVote(core, message);
        break;
      case "pre-vote-reply":
        onPreVoteReply(core, message);
        break;
      case "vote":
        onVote(core, message);
        break;
      case "vote-reply":
        onVoteReply(core, message);
        break;
      case "timeout-now":
        onTimeoutNow(core, message);
        break;
    }
  }

  /** A message from the leader of this term has arrived. */
  private leaderSeen(leader: NodeId): void {
    const { core } = this;
    assert(!core.isLeader, "a term has one leader");
    assert(core.leader === null || core.leader === leader, "a term has one leader");
    if (core.role !== "follower") core.becomeFollower(core.term, leader);
    core.follow(leader);
    core.electionElapsed = 0;
    core.failoverTicks = -1;
  }

  /** A tick has passed. A gap in the ticks counts as at most one heartbeat. */
  tick(): void {
    tick(this.core);
  }

  /** Campaigns now, beginning with a pre-vote. For tests and the first start of a cluster. */
  campaign(): void {
    if (this.core.isLeader) return;
    this.core.campaignCause = "asked";
    startPreVote(this.core);
  }

  /**
   * Appends one entry per payload to this leader's log, starting at the returned index. The entries
   * can be lost until they are committed. Payloads must not be empty, and must never be modified
   * afterwards.
   */
  propose(payloads: readonly Uint8Array[]): Proposed | ProposalRefusal {
    const { core } = this;
    const refusal = this.refusal();
    if (refusal !== null) return refusal;
    const index = (core.log.lastIndex + 1) as LogIndex;
    for (const payload of payloads) {
      assert(payload.length > 0, "only a leader's first entry is empty");
      core.appendOwn(ENTRY_KIND.normal, payload);
    }
    return { index, term: core.term };
  }

  /**
   * Begins a membership change on the leader. Only one change can be in progress. A change of
   * voters goes through a joint configuration, which the leader leaves automatically once it is
   * committed. The change is complete when a non-joint configuration at or after the returned index
   * is committed. A leader that is no longer a voter then steps down.
   */
  changeMembership(change: MembershipChange): Proposed | ProposalRefusal | ChangeRefusal {
    const { core } = this;
    const refusal = this.refusal();
    if (refusal !== null) return refusal;
    const next = admitted(core, change);
    return typeof next === "string" ? next : this.configure(next);
  }

  /**
   * Changes the data that is recorded about the members, but not who they are. Only the leader can
   * do this, and only one change can be in progress.
   */
  proposeConfiguration(next: Configuration): Proposed | ConfigurationRefusal {
    const { core } = this;
    const refusal = this.refusal();
    if (refusal !== null) return refusal;
    const { current, currentIndex } = core.membership;
    if (currentIndex > core.log.committed) return "change-pending";
    return isSameMembership(current, next) ? this.configure(next) : "changes-members";
  }

  private configure(next: Configuration): Proposed {
    const { core } = this;
    const index = core.appendOwn(ENTRY_KIND.configuration, encodeConfiguration(next));
    return { index, term: core.term };
  }

  private refusal(): ProposalRefusal | null {
    const { core } = this;
    if (!core.isLeader) return "not-leader";
    if (core.transferee !== null) return "transferring";
    if (!core.reachesQuorum) return "no-quorum";
    const unapplied = core.log.bytesBetween(core.log.applied, core.log.lastIndex);
    return unapplied > core.options.unappliedBytes ? "full" : null;
  }

  /**
   * Requests a read index, on any node. The request is answered exactly once in `Ready.reads`, at
   * the latest when the leader changes or an election timeout after it was forwarded.
   */
  readIndex(context: number): void {
    const { core } = this;
    if (core.isLeader) core.rounds.add({ kind: "read", context, from: core.id });
    else core.forwarding.add(context);
  }

  /**
   * Requests confirmation that this node is the leader. `Ready.confirmations` reports success when
   * a quorum has answered a round that began after this call, in the same term. It reports failure
   * if the node is not the leader or steps down first.
   */
  confirmLeadership(context: number): void {
    const { core } = this;
    if (core.isLeader) core.rounds.add({ kind: "confirmation", context, from: core.id });
    else core.confirmations.push(core.unconfirmed(context));
  }

  /**
   * Transfers the leadership to `to`, and rejects proposals until that has happened or an election
   * timeout has passed. Returns null if the transfer has begun or `to` is already the leader.
   */
  transferLeadership(to: NodeId): TransferRefusal | null {
    const { core } = this;
    if (!core.isLeader) return "not-leader";
    if (!core.membership.voters.incoming.includes(to)) return "not-a-voter";
    // An unreachable successor does not take over, so writes need not wait for it.
    if (to !== core.id && core.tracker.reachableOf(to)) startTransfer(core, to);
    return null;
  }

  /** The best successor to this leader, or null if none is reachable. */
  bestSuccessor(): NodeId | null {
    return this.core.isLeader ? bestSuccessor(this.core) : null;
  }

  /**
   * An established connection to `peer` closed, and this node did not close it. Sent messages may
   * be lost; nothing more arrives over it.
   */
  linkReset(peer: NodeId): void {
    this.unreachable(peer);
    if (this.core.role === "follower" && this.core.leader === peer) leaderLost(this.core);
  }

  /** A message to `peer` could not be sent, since there is no connection. */
  unreachable(peer: NodeId): void {
    const { core } = this;
    const progress = core.tracker.find(peer);
    if (progress === undefined || peer === core.id) return;
    progress.reachable = false;
    // Writes need not wait for an unreachable successor. If it campaigns anyway, it is treated like
    // any other candidate.
    if (core.transferee === peer) core.transferee = null;
    if (core.isLeader && progress.state !== "snapshot") progress.becomeProbe();
  }

  /** Reports a new connection to `peer`. A leader resends everything that is unacknowledged. */
  linkUp(peer: NodeId): void {
    const { core } = this;
    const progress = core.tracker.find(peer);
    if (progress === undefined) return;
    progress.reachable = true;
    if (core.isLeader && progress.state !== "snapshot") progress.becomeProbe();
  }

  /**
   * Reports whether a requested snapshot was delivered and is durable on the peer. The peer's
   * progress advances only when the peer itself acknowledges the snapshot.
   */
  snapshotSent(peer: NodeId, ok: boolean): void {
    const { core } = this;
    const progress = core.tracker.find(peer);
    if (!core.isLeader || progress === undefined || progress.state !== "snapshot") return;
    if (ok) {
      progress.snapshotTicks = core.options.electionTicksMin;
    } else {
      progress.becomeProbe();
      progress.paused = true;
    }
  }

  /** True if `take` would return something. */
  get hasReady(): boolean {
    return isReady(this.core, this.reported);
  }

  /**
   * Returns everything to be done since the last call, once. README.md says how to carry it out.
   */
  take(): Ready {
    const ready = takeReady(this.core, this.reported);
    if (ready.leadership !== null) this.reported = ready.leadership;
    return ready;
  }

  /** Reports that all Readys up to the one with this term and last index are durable. */
  persisted(at: Term, index: LogIndex): void {
    const { core } = this;
    if (at > core.durableTerm) core.durableTerm = at;
    if (at !== core.term) return;
    if (index > core.durable) core.durable = index;
    if (core.role === "candidate") {
      core.votes.record(core.id, true);
      countVotes(core);
    } else if (core.isLeader) {
      core.countOwnLog();
      advanceCommit(core);
    }
  }

  /**
   * The state machine has applied everything up to `index`. Drops entries that no follower needs.
   */
  applied(index: LogIndex): void {
    const { core } = this;
    const { tailBytes, laggingTailBytes } = core.options;
    core.log.appliedTo(index);
    core.membership.settled(index);
    core.log.trim(tailBytes, wantedFrom(core), laggingTailBytes);
  }

  /** Drops the log up to `index`, as far as it is applied, whatever the limits. */
  compact(index: LogIndex): void {
    this.core.log.dropTo(index);
  }

  /** The current configuration, which is the newest in the log, whether or not it is committed. */
  get configuration(): Configuration {
    return this.core.membership.current;
  }

  /** The log index of that configuration; if it came with a snapshot, the snapshot's index. */
  get configurationIndex(): LogIndex {
    return this.core.membership.currentIndex;
  }

  /** True if a membership change is in progress, or this leader cannot rule that out yet. */
  get isChanging(): boolean {
    return isChanging(this.core);
  }

  /**
   * The configuration that was current at `index`, which must be at least the last applied index.
   */
  configurationAt(index: LogIndex): Configuration {
    return this.core.membership.at(index);
  }

  get term(): Term {
    return this.core.term;
  }

  /** The ID of the leader, which may be this node, or null if no leader is known. */
  get leader(): NodeId | null {
    return this.core.leader;
  }

  /** Everything up to this index is final. */
  get committed(): LogIndex {
    return this.core.log.committed;
  }

  get lastIndex(): LogIndex {
    return this.core.log.lastIndex;
  }

  /** The size of the entries that may still be lost. */
  get uncommittedBytes(): number {
    const { log } = this.core;
    return log.bytesBetween(log.committed, log.lastIndex);
  }

  get role(): Role {
    return this.core.role;
  }

  /** The term of the entry at `index`, or null if the entry is not in memory. */
  termAt(index: LogIndex): Term | null {
    return this.core.log.termAt(index);
  }

  status(): RaftStatus {
    const { id, role, term, leader, transferee, campaignCause, log } = this.core;
    const { committed, applied, lastIndex, baseIndex } = log;
    const known = { term, leader, id, role, transferee, campaignCause };
    return { ...known, committed, applied, lastIndex, baseIndex };
  }

  /** The status of each follower in ascending order of ID. Empty unless this node is the leader. */
  followers(): readonly FollowerStatus[] {
    if (!this.core.isLeader) return [];
    return this.core.tracker.list
      .filter(({ id }) => id !== this.core.id)
      .map(({ id, state, match, next, reachable }) => ({ id, state, match, next, reachable }));
  }
}

export interface FollowerStatus {
  readonly id: NodeId;
  readonly state: "probe" | "replicate" | "snapshot";
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly reachable: boolean;
}
