/**
 * The result of `Raft.take()`, which describes what the node must do next. It is plain data, and
 * the log loop carries it out. README.md lists the caller's duties in order.
 */
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import type { Entry, HardState, SnapshotMetadata } from "./message/entry.js";
import type { Message } from "./message/message.js";

/** This node's view of the leadership. The leader is null if none is known. */
export interface Leadership {
  readonly term: Term;
  readonly leader: NodeId | null;
}

/** The reply to a `readIndex` or `confirmLeadership` call. Each call gets exactly one reply. */
export interface ReadState {
  /** The number that the caller passed with the request. */
  readonly context: number;
  /** False if the leader was unknown or changed, or the request was lost. The caller may retry. */
  readonly confirmed: boolean;
  /**
   * The term of the leader that confirmed the request, or this node's term if the request failed.
   */
  readonly term: Term;
  /** A confirmed read may be served once this index is applied. It is 0 if `confirmed` is false. */
  readonly index: LogIndex;
}

/**
 * Asks the caller to send a snapshot with an index of at least `atLeast` and call `snapshotSent`.
 */
export interface SnapshotRequest {
  readonly to: NodeId;
  readonly term: Term;
  readonly atLeast: LogIndex;
}

/** Asks the caller to read durable entries from its disk for a follower, and to call `fetched`. */
export interface Fetch {
  readonly to: NodeId;
  readonly term: Term;
  readonly from: LogIndex;
  /** The caller may stop before this entry. */
  readonly last: LogIndex;
  /** The limit on the entries' size. A single larger entry is still read. */
  readonly maxBytes: number;
}

/**
 * The work that the caller must do. Process Readys in the order in which they were taken. See "The
 * caller's duties" in README.md.
 */
export interface Ready {
  /** The node's term when this Ready was taken. Pass it to `persisted`. */
  readonly term: Term;
  /** The log's last index when this Ready was taken. Pass it to `persisted`. */
  readonly lastIndex: LogIndex;
  /**
   * The commit index. Storing it lets the node apply the log up to this index at its next start.
   * Store it after everything else, so that it never refers to entries that are not stored. It does
   * not need to be durable.
   */
  readonly commitIndex: LogIndex;
  /** True if this Ready contains anything to store. */
  readonly mustPersist: boolean;
  /**
   * A snapshot that is already durable and has replaced the log. Storage must discard all entries
   * and continue after the snapshot's index. The state machine must load the snapshot before
   * applying anything else.
   */
  readonly snapshot: SnapshotMetadata | null;
  readonly hardState: HardState | null;
  /**
   * The index from which the stored log must be truncated, because the entries from that index on
   * conflict with the leader's log. Null if no truncation is needed.
   */
  readonly cutFrom: LogIndex | null;
  /** The entries to append. They directly follow the stored log, after any truncation. */
  readonly entries: readonly Entry[];
  /** Messages to send immediately, without waiting for the disk. */
  readonly messages: readonly Message[];
  /** Messages to send once this Ready and all earlier Readys are durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Newly committed entries, in order. Entries beyond the size limit follow in the next Ready. */
  readonly committed: readonly Entry[];
  readonly fetches: readonly Fetch[];
  readonly snapshotRequests: readonly SnapshotRequest[];
  readonly reads: readonly ReadState[];
  readonly confirmations: readonly ReadState[];
  /** The new leadership if the term or the leader changed since the last Ready, otherwise null. */
  readonly leadership: Leadership | null;
}
