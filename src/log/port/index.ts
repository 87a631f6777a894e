/**
 * The interface of the replicated log: what it offers to a state machine, and what it needs from
 * the state machine's host. It is independent of Raft, so another implementation can replace it.
 *
 * Everything runs on one thread. Callbacks never run inside the call that registered them, unless
 * stated otherwise. External failures are never reported by throwing.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";

/** The leader, as far as this node knows. */
export interface Leadership {
  readonly term: Term;
  /** null while no leader is known. */
  readonly leader: NodeId | null;
  /**
   * True on the leader once the first entry of its own term is committed and applied, which allows
   * it to serve requests. Always false on other nodes.
   */
  readonly serving: boolean;
}

/** Why an append was rejected. A rejected append has no effect, now or later. */
export type AppendRefusal =
  | "not-leader" // this node is not the leader, or not in the requested term
  | "no-quorum" // the leader cannot reach a quorum, or is transferring leadership
  | "overloaded"; // the uncommitted part of the log is at its limit

export type AppendOutcome =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | { readonly ok: false; readonly refusal: AppendRefusal };

/**
 * Writes a snapshot. One at a time. Slices are written in the given order, at a pace that does not
 * delay appends.
 */
export interface SnapshotSink {
  /**
   * Takes ownership of `slice` (1 byte … 1 MiB). Calls `next(true)` when it can take another slice,
   * or `next(false)` if the snapshot was dropped, after which no further call is allowed.
   */
  write(slice: Uint8Array, next: (goesOn: boolean) => void): void;
  /**
   * Makes the snapshot durable. `done(false)` means that it was dropped, and the log continues
   * without it.
   */
  finish(done: (durable: boolean) => void): void;
  abort(): void;
}

/** A durable snapshot being read. `read` yields the next slice, or null after the last slice. */
export interface SnapshotSource {
  readonly index: LogIndex;
  readonly term: Term;
  read(done: (slice: Uint8Array | null) => void): void;
  close(): void;
}

/** The callbacks from the log to the replica. The log makes them from its own scheduled passes. */
export interface LogHost {
  /**
   * Replaces the whole state with this snapshot. Called at startup if a snapshot exists, and
   * whenever this node has fallen too far behind. `committed` is not called before `done`, and then
   * continues at `source.index + 1`.
   */
  restore(source: SnapshotSource, done: () => void): void;
  /**
   * Applies one committed entry before it returns. Entries arrive in log order, and each index
   * exactly once per process. `payload` is empty for the log's internal entries, which are a
   * leader's first entry and configurations. It must not be kept or changed after the call.
   */
  committed(index: LogIndex, term: Term, payload: Uint8Array): void;
  /**
   * Called before each entry, possibly several times, including during startup. If it returns
   * false, the entry and all later entries wait until the next tick or `resumeApplying`, while
   * replication and requests continue. A leader that is blocked for several seconds transfers
   * leadership.
   */
  mayApply?(index: LogIndex): boolean;
  /**
   * Called after each entry. Returns true if applying has taken too long in this event-loop
   * iteration. The remaining entries then wait for the next iteration, so that requests and
   * keep-alives are served in between.
   */
  isBusy?(): boolean;
  /**
   * All entries for this event-loop iteration have been passed to the host, which can now send its
   * responses.
   */
  turnEnded(): void;
  /**
   * The term, the leader, or `serving` has changed. Called after every `committed` that led to it.
   */
  leadershipChanged(now: Leadership): void;
  /**
   * Handles a request from another node. A node's requests arrive in the order sent, for as long as
   * the connection lasts. Call `answer` at most once, now or later. The response may be lost.
   */
  onRequest(from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void;
  /**
   * A lagging follower needs a newer snapshot. The host should begin one soon, unless one is in
   * progress.
   */
  snapshotWanted(): void;
  /** The log cannot continue (disk error, damage, replaced member). The process must stop. */
  fatal(failure: LogFailure): void;
}

export interface LogFailure {
  /** e.g. `DISK_FAILED`, `WAL_DAMAGED`, `MEMBER_REPLACED`, `MEMBER_REMOVED`. */
  readonly code: string;
  /** Says where it happened, and what to do about it. */
  readonly message: string;
}

export interface LogMember {
  readonly id: NodeId;
  /** Empty if the member was added without a name and has not started yet. */
  readonly name: string;
  readonly role: "voter" | "learner" | "leaving";
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** Changes that an operator can request. Each is carried out completely or not at all. */
export type MemberChange =
  /** Adds a learner, which receives the log and does not vote. Its process may start afterwards. */
  | {
      readonly kind: "add";
      /**
       * If empty, the member is identified by its peer URLs and takes the name of its process.
       * Members on 0.2.0 can read neither an empty name nor `becomesVoter`.
       */
      readonly name: string;
      readonly peerUrls: readonly string[];
      /** The leader promotes it once it has caught up. */
      readonly becomesVoter?: true;
    }
  /**
   * Promotes a learner to a voter. The member `replacing`, if given, is removed in the same step.
   */
  | { readonly kind: "promote"; readonly member: NodeId; readonly replacing: NodeId | null }
  | { readonly kind: "remove"; readonly member: NodeId }
  /** Changes the URLs at which the other members connect to the member. */
  | { readonly kind: "update"; readonly member: NodeId; readonly peerUrls: readonly string[] };

export type ChangeRefusal =
  | "not-leader"
  | "no-quorum"
  | "overloaded"
  /** Another change is in progress, or this leader is too new to know. Try again. */
  | "change-pending"
  /** The name is too long, or a peer URL is invalid. */
  | "bad-member"
  /** A member already uses that name or one of these peer URLs. */
  | "member-exists"
  | "no-such-member"
  /** The member is already a voter. */
  | "not-a-learner"
  /** The learner has not started yet, or has not caught up with the log. Try again later. */
  | "learner-behind"
  /** Too few of the voters in the new configuration are currently reachable. */
  | "would-lose-quorum"
  | "last-voter";

/**
 * `unknown` means that this node lost leadership before the change was complete. Check the member
 * list later.
 */
export type ChangeOutcome =
  | { readonly ok: true; readonly member: NodeId }
  | { readonly ok: false; readonly refusal: ChangeRefusal | "unknown" };

export type TransferOutcome =
  | { readonly ok: true; readonly leader: NodeId }
  | {
      readonly ok: false;
      readonly refusal:
        | "not-leader"
        | "not-a-voter"
        /** No voter can be reached. */
        | "no-successor"
        /** The successor did not take over within an election timeout. */
        | "not-taken-over";
    };

export interface LogStatus {
  /** 16 hex digits. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly name: string;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The term of the last entry. The log with the higher (term, index) is more up to date. */
  readonly lastTerm: Term;
  /**
   * Bytes of log written since the newest durable snapshot. The host uses this to schedule
   * snapshots.
   */
  readonly bytesSinceSnapshot: number;
  readonly snapshotIndex: LogIndex;
  /** A readable reason why the node may not vote yet. Absent if it may vote. */
  readonly waitingFor?: string;
  readonly peers: readonly { readonly id: NodeId; readonly connected: boolean }[];
}

export interface ReplicatedLog {
  /**
   * Starts the log: recovers from disk, restores the host, then joins the cluster. On success,
   * `started` is called with null, after a `committed` call for each entry that this node knew to
   * be committed when it stopped. Later entries follow as the cluster confirms them.
   */
  start(host: LogHost, started: (failure: LogFailure | null) => void): void;
  /**
   * Appends an entry on the leader. The log takes ownership of `payload` (1 byte … the entry
   * limit). With `onlyInTerm`, the append is rejected unless this node is the leader in exactly
   * that term.
   *
   * `ok` is not yet a guarantee. The entry is committed when the host receives its index and term.
   * It will never be committed once the host has received an entry of another term at `index`, or
   * an entry of a later term at or before `index`.
   */
  append(payload: Uint8Array, onlyInTerm: Term | null): AppendOutcome;
  /**
   * A linearizable read point, on any node. Calls `done(true)` after every entry that was committed
   * anywhere before this call has been passed to the host. No `committed` call occurs between that
   * point and the callback's return. `done(false)` means that no leader confirmed the read in time;
   * retry or report the failure.
   */
  barrier(done: (confirmed: boolean) => void): void;
  /**
   * On the serving leader, calls `done(term)` after a quorum has answered a heartbeat round that
   * *began after this call* in `term`. Calls `done(null)` if this node is not the leader, or loses
   * leadership first.
   */
  confirmLeadership(done: (confirmedIn: Term | null) => void): void;
  leadership(): Leadership;
  /** Retries an entry that `mayApply` has declined. */
  resumeApplying?(): void;
  /**
   * Sends a request to `node`, which may be this node. Calls `done` with the response, or with null
   * if the connection is down, breaks or times out. After null, the request may or may not have
   * arrived. Requests arrive in the order sent, except that an urgent request does not wait behind
   * data and may overtake others.
   */
  request(
    node: NodeId,
    request: Uint8Array,
    done: (answer: Uint8Array | null) => void,
    isUrgent?: boolean,
  ): void;
  /**
   * Begins a snapshot of the state at `index`, which must be the last index passed to the host.
   * Returns null if a snapshot is already being written or the log is stopping.
   */
  beginSnapshot(index: LogIndex): SnapshotSink | null;
  members(): readonly LogMember[];
  /**
   * Changes the membership, on the leader. Calls `done` once, in a later event-loop iteration, when
   * the change is complete or rejected.
   */
  changeMembers(change: MemberChange, done: (outcome: ChangeOutcome) => void): void;
  /**
   * Transfers leadership to `to`, or to the best follower if `to` is null. Calls `done` once, in a
   * later event-loop iteration.
   */
  transferLeadership(to: NodeId | null, done: (outcome: TransferOutcome) => void): void;
  status(): LogStatus;
  /** Transfers leadership if this node has it, closes connections and files, then calls `done`. */
  stop(done: () => void): void;
}
