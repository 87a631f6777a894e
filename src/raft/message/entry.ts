/**
 * The contents of the log: entries, the durable vote, the configuration and snapshot metadata. The
 * raft, storage and peer modules share these types. None of these modules interprets or copies a
 * payload.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";

export const ENTRY_KIND = { normal: 0, configuration: 1 } as const;
export type EntryKind = (typeof ENTRY_KIND)[keyof typeof ENTRY_KIND];

export interface Entry {
  readonly term: Term;
  /** Indices are contiguous and start at 1. */
  readonly index: LogIndex;
  readonly kind: EntryKind;
  /** The payload must never be modified. It is empty in the first entry of a new leader. */
  readonly payload: Uint8Array;
}

/** The term and vote, which must be durable before the node sends messages that depend on them. */
export interface HardState {
  readonly term: Term;
  /** The candidate that this node voted for in `term`, or null if it has not voted. */
  readonly votedFor: NodeId | null;
}

export const MEMBER_ROLE = {
  voter: "voter",
  /** Receives the log and does not vote. */
  learner: "learner",
  /** A member that votes only in the outgoing half of a joint configuration and is then removed. */
  leaving: "leaving",
} as const;
export type MemberRole = (typeof MEMBER_ROLE)[keyof typeof MEMBER_ROLE];

export interface Member {
  readonly id: NodeId;
  /**
   * The member's name. It is empty if the member was added without a name and has not started yet.
   * Such a member takes the name that its process is started with.
   */
  readonly name: string;
  readonly role: MemberRole;
  /** URLs as given by the operator, e.g. `http://127.0.0.1:2380`. */
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** 16 random hex digits that identify the member's data directory, or "" if not yet known. */
  readonly incarnation: string;
  /**
   * The index of the configuration that added this member, or 0 for the initial members. The
   * member's log starts with a snapshot at or after this index, because older configurations do not
   * list the member.
   */
  readonly since: LogIndex;
  /** Set on a learner that the leader should promote as soon as the learner has caught up. */
  readonly becomesVoter?: true;
  /**
   * Set on a learner that is meant to stay a learner, and never together with `becomesVoter`. Raft
   * treats the member like any other learner.
   */
  readonly standby?: true;
}

export interface Configuration {
  /** The members, in ascending order of ID and without duplicates. */
  readonly members: readonly Member[];
  /**
   * The previous voters of a joint configuration, in ascending order. All of them are still
   * members. The list is empty if the configuration is not joint.
   */
  readonly outgoingVoters: readonly NodeId[];
  /**
   * Former members, oldest first and without duplicates. The list makes it possible to tell a
   * former member that reconnects that it was removed.
   */
  readonly removed: readonly NodeId[];
}

/** The number of former members that a configuration remembers. */
export const MAX_REMOVED = 256;

export const isJoint = (configuration: Configuration): boolean =>
  configuration.outgoingVoters.length > 0;

/** Identifies a snapshot, which contains the effects of all entries up to and including `index`. */
export interface SnapshotMetadata {
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration that was current at `index`. */
  readonly configuration: Configuration;
}
