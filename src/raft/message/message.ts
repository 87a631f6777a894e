/**
 * The messages between Raft nodes, as plain data; codec.ts encodes them. Every message has its
 * sender's term, except where a field's comment says otherwise. Any message may be lost, repeated
 * or overtaken by others.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";
import type { Entry, SnapshotMetadata } from "./entry.js";

/**
 * Asks whether the receiver would vote for the sender in `term`. Changes nothing there (thesis
 * section 9.6).
 */
export interface PreVote {
  readonly type: "pre-vote";
  readonly from: NodeId;
  readonly to: NodeId;
  /** The term in which the sender would campaign, which is its current term plus one. */
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface PreVoteReply {
  readonly type: "pre-vote-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  /** The requested term if the pre-vote is granted, and the receiver's own term otherwise. */
  readonly term: Term;
  readonly granted: boolean;
}

export interface Vote {
  readonly type: "vote";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The leader itself asked for this election, so nodes that have a leader need not refuse. */
  readonly forced: boolean;
}

/** A grant is sent only when the vote is durable. */
export interface VoteReply {
  readonly type: "vote-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly granted: boolean;
}

export interface Append {
  readonly type: "append";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly previousIndex: LogIndex;
  readonly previousTerm: Term;
  readonly commit: LogIndex;
  /** Contiguous, the first at `previousIndex` + 1. May be empty (a probe). */
  readonly entries: readonly Entry[];
}

export interface AppendReply {
  readonly type: "append-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /**
   * If accepted, the index up to which this log is durable and matches the leader's. If rejected,
   * the `previousIndex` that did not match.
   */
  readonly index: LogIndex;
  readonly rejected: boolean;
  /** If rejected, the highest index up to which the logs may match, and the term at that index. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

export interface Heartbeat {
  readonly type: "heartbeat";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /**
   * The leader's commit index and the term of that entry. A follower that has this entry may commit
   * it.
   */
  readonly commit: LogIndex;
  readonly commitTerm: Term;
  /** The newest read round; a reply confirms it and all before it. */
  readonly round: number;
  /** The last index that the receiver has acknowledged in this term. Its log cannot be shorter. */
  readonly held: LogIndex;
}

export interface HeartbeatReply {
  readonly type: "heartbeat-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly round: number;
}

/** The commit index alone, sent in the event-loop iteration in which it advanced. Has no reply. */
export interface Commit {
  readonly type: "commit";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly commit: LogIndex;
  readonly commitTerm: Term;
}

/** A follower requests a read index from the leader, once for all reads that wait on it. */
export interface Read {
  readonly type: "read";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /** The follower's own number, returned in the reply. */
  readonly batch: number;
}

export interface ReadReply {
  readonly type: "read-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly batch: number;
  readonly confirmed: boolean;
  /**
   * The index that must be applied before the reads are served, or 0 if they were not confirmed.
   */
  readonly index: LogIndex;
}

/**
 * The leader asks the receiver to campaign at once, for a leadership transfer (thesis section
 * 3.10).
 */
export interface TimeoutNow {
  readonly type: "timeout-now";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/**
 * Passed to the receiver's Raft when the whole snapshot has arrived, on its own connection, and is
 * durable there. Its encoded form can be the header of that transfer.
 */
export interface Snapshot {
  readonly type: "snapshot";
  readonly from: NodeId;
  readonly to: NodeId;
  /** Any term of the sender since the snapshot was requested. */
  readonly term: Term;
  readonly metadata: SnapshotMetadata;
}

export type Message =
  | PreVote
  | PreVoteReply
  | Vote
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | Commit
  | Read
  | ReadReply
  | TimeoutNow
  | Snapshot;

export type MessageType = Message["type"];
