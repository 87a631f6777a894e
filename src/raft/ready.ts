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

/** The reply to one `readIndex` or `confirmLeadership`. Each gets exactly one. */
export interface ReadState {
  /** The caller's own number, as given. */
  readonly context: number;
  /** False if the leader was unknown or changed, or the request was lost. The caller may retry. */
  readonly confirmed: boolean;
  /** The term of the leader that confirmed the request, or this node's term if it failed. */
  readonly term: Term;
  /** Confirmed reads may be served once this index is applied. 0 when not confirmed. */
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

/**
 * Readys are carried out in the order in which they were taken: README.md, "The caller's duties".
 */
export interface Ready {
  /** The node's term when this Ready was taken. Pass it to `persisted`. */
  readonly term: Term;
  /** The log's last index when this Ready was taken. Pass it to `persisted`. */
  readonly lastIndex: LogIndex;
  /**
   * The commit index. Store it after everything else, so that the node can apply the log up to here
   * at its next start. It does not need to be durable.
   */
  readonly commitIndex: LogIndex;
  /** True if this Ready contains anything to store. */
  readonly mustPersist: boolean;
  /**
   * A snapshot that is already durable and has replaced the log. Storage must discard all entries
   * and continue after the snapshot's index. The state machine must load it before applying
   * anything else.
   */
  readonly snapshot: SnapshotMetadata | null;
  readonly hardState: HardState | null;
  /** Durable entries from this index on contradict the leader and must be cut. */
  readonly cutFrom: LogIndex | null;
  /** Entries to append. They directly follow the entries that storage has left after truncating. */
  readonly entries: readonly Entry[];
  /** To be sent at once, before anything is durable. */
  readonly messages: readonly Message[];
  /** To be sent when this Ready and all before it are durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Newly committed entries, in order. If there are many, the next Ready contains the rest. */
  readonly committed: readonly Entry[];
  readonly snapshotRequests: readonly SnapshotRequest[];
  readonly reads: readonly ReadState[];
  readonly confirmations: readonly ReadState[];
  /** Set when term or leader changed since the last Ready. */
  readonly leadership: Leadership | null;
}
