/**
 * The messages between Raft nodes, as plain data. codec.ts encodes them. Every message carries its
 * sender's term, unless a field's comment says otherwise. Any message may be lost, duplicated or
 * reordered.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";
import type { Entry, SnapshotMetadata } from "./entry.js";

/**
 * Asks whether the receiver would vote for the sender in `term`. The request does not change the
 * receiver's term or vote (thesis section 9.6).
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
  /** The requested term if the pre-vote is granted, and otherwise the replying node's term. */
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
  /** True if the leader requested this election. Nodes then vote even if they have a leader. */
  readonly forced: boolean;
}

/**
 * The reply to a vote request. A reply that grants the vote is sent only after the vote is durable.
 */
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
  /** Contiguous entries, starting at `previousIndex` + 1. The list is empty in a probe. */
  readonly entries: readonly Entry[];
}

export interface AppendReply {
  readonly type: "append-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /**
   * If the append was accepted, the index up to which the follower's log is durable and matches the
   * leader's log. If it was rejected, the `previousIndex` that did not match.
   */
  readonly index: LogIndex;
  readonly rejected: boolean;
  /**
   * If the append was rejected, the highest index up to which the logs may match. `hintTerm` is the
   * term at that index.
   *
   * If the append was accepted, the leader ignores the field and the follower must repeat `index`.
   */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

export interface Heartbeat {
  readonly type: "heartbeat";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /**
   * The leader's commit index. The message also carries the term of the entry at this index. A
   * follower whose entry at this index has the same term knows that its log matches, and may commit
   * up to this index.
   */
  readonly commit: LogIndex;
  readonly commitTerm: Term;
  /** The newest read round. A reply confirms this round and all earlier rounds. */
  readonly round: number;
  /**
   * The last index that the receiver has acknowledged in this term. The receiver's log must reach
   * at least this index.
   */
  readonly held: LogIndex;
}

export interface HeartbeatReply {
  readonly type: "heartbeat-reply";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly round: number;
}

/**
 * Carries only the commit index. The leader sends this message in the event-loop iteration in which
 * the index advanced, and expects no reply.
 */
export interface Commit {
  readonly type: "commit";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  readonly commit: LogIndex;
  readonly commitTerm: Term;
}

/** A follower's request for a read index. One request covers a whole batch of reads. */
export interface Read {
  readonly type: "read";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /** A batch number that the follower chooses and the leader returns in the reply. */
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
   * The index that must be applied before the reads are served, or 0 if the leader could not
   * confirm the reads.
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
 * Tells a Raft node that it has received a snapshot. The snapshot itself arrives over a separate
 * connection, and this message is delivered once the whole snapshot is durable. The encoded message
 * can serve as the header of the snapshot transfer.
 */
export interface Snapshot {
  readonly type: "snapshot";
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term when the snapshot was requested, or any later term of the sender. */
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
