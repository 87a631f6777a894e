/**
 * The interface of the replicated log. It defines what the log offers to a state machine, and what
 * the log needs from the state machine's host. It is independent of Raft, so the log could be
 * implemented differently.
 *
 * Everything runs on one thread. Callbacks never run inside the call that registered them, unless
 * stated otherwise. External failures are never reported by throwing.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";

/** The leader, as far as this node knows. */
export interface Leadership {
  readonly term: Term;
  /** The leader's id, or null while no leader is known. */
  readonly leader: NodeId | null;
  /**
   * True if this node is the leader and can serve requests. A leader can serve once the first entry
   * of its own term is committed and applied.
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
 * Writes a snapshot. Only one snapshot can be written at a time. Slices are written in the given
 * order, slowly enough not to delay appends. An urgent slice is written at the disk's speed.
 */
export interface SnapshotSink {
  /**
   * Writes `slice` (1 byte to 4 MiB), which must not change until `next` is called. Calls
   * `next(true)` when the sink is ready for another slice. Calls `next(false)` if the snapshot was
   * dropped, and the sink must not be used after that.
   */
  write(slice: Uint8Array, next: (goesOn: boolean) => void, isUrgent?: boolean): void;
  /**
   * Makes the snapshot durable. `done(false)` means that the snapshot was dropped. The log keeps
   * running in that case.
   */
  finish(done: (durable: boolean) => void): void;
  abort(): void;
}

/**
 * A durable snapshot being read. `read` yields the next slice, or null after the last slice. It may
 * overwrite the previous slice.
 */
export interface SnapshotSource {
  readonly index: LogIndex;
  readonly term: Term;
  read(done: (slice: Uint8Array | null) => void): void;
  close(): void;
}

/** The callbacks from the log to the replica. The log calls them from its own scheduled passes. */
export interface LogHost {
  /**
   * Replaces the whole state with this snapshot. Called at startup if a snapshot exists, and
   * whenever this node has fallen too far behind. The log does not call `committed` until the host
   * has called `done`. The log then continues with entry `source.index + 1`.
   */
  restore(source: SnapshotSource, done: () => void): void;
  /**
   * Applies one committed entry. Entries arrive in log order, and each index arrives exactly once
   * per process. `payload` is empty for the log's internal entries, which are configurations and a
   * leader's first entry. The host must not modify `payload`, or keep it after applying it.
   */
  committed(index: LogIndex, term: Term, payload: Uint8Array): void;
  /**
   * Returns true while the last entry is only partly applied. The log then calls `continueEntry`
   * once per event-loop iteration, and passes the next entry only after a later `turnEnded`. All
   * other callbacks continue as if the entry were applied, so the host must hold them back itself.
   */
  isMidEntry?(): boolean;
  continueEntry?(): void;
  /**
   * Called before each entry is applied, including during startup, and possibly several times for
   * the same entry. If the host returns false, that entry and all later entries wait until the next
   * tick or `resumeApplying`. Replication and requests continue in the meantime. A leader that is
   * blocked for several seconds transfers leadership.
   */
  mayApply?(index: LogIndex): boolean;
  /**
   * Returns true if the next entry must wait for the host's own snapshot, until the next tick or
   * `resumeApplying`. Unlike a host that declines an entry, the host depends on no other node.
   */
  isPaused?(): boolean;
  /**
   * Called after each entry. Returns true if applying has taken too long in this event-loop
   * iteration. The remaining entries then wait for the next iteration, so that requests and
   * keep-alives are served in between.
   */
  isBusy?(): boolean;
  /**
   * Called when all entries for this event-loop iteration have been passed to the host. The host
   * can now send its responses.
   */
  turnEnded(): void;
  /**
   * Called when the log is about to sleep. Returns the monotonic time until which the host needs no
   * call of `turnEnded`. If the host gets new work during the sleep, it calls `resumeApplying` to
   * wake the log. A sleep lasts for at most five ticks. Without this method, the log never sleeps.
   */
  idleUntilMs?(): number;
  /**
   * Called when the term, the leader or `serving` has changed. Any `committed` calls that led to
   * the change come first.
   */
  leadershipChanged(now: Leadership): void;
  /**
   * Handles a request from another node. A node's requests arrive in the order sent, for as long as
   * the connection lasts. Call `answer` at most once, now or later. The response may be lost.
   */
  onRequest(from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void;
  /**
   * Called when a lagging follower or the repair of a damaged file needs a new snapshot. The host
   * should begin a snapshot soon, unless it is already writing a snapshot.
   */
  snapshotWanted(): void;
  /**
   * Called when the log cannot continue, for example after a disk error, corruption or the
   * replacement of this member. The process must stop.
   */
  fatal(failure: LogFailure): void;
}

export interface LogFailure {
  /** For example `DISK_FAILED`, `WAL_DAMAGED`, `MEMBER_REPLACED` or `MEMBER_REMOVED`. */
  readonly code: string;
  /** Says where the failure happened and what to do about it. */
  readonly message: string;
}

export interface LogMember {
  readonly id: NodeId;
  /** Empty if the member was added without a name and has not started yet. */
  readonly name: string;
  readonly role: "voter" | "learner" | "leaving";
  /** Set on a learner that is meant to stay a learner, as a copy for disaster recovery. */
  readonly standby?: true;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** Changes that an operator can request. Each is carried out completely or not at all. */
export type MemberChange =
  /**
   * Adds a learner, which receives the log but does not vote. The learner's process does not have
   * to be running yet.
   */
  | {
      readonly kind: "add";
      /**
       * The member's name. If it is empty, the member is identified by its peer URLs and takes the
       * name that its process is started with.
       */
      readonly name: string;
      readonly peerUrls: readonly string[];
      /** If set, the leader promotes the learner once the learner has caught up. */
      readonly becomesVoter?: true;
      /** If set, the member stays a learner. */
      readonly standby?: true;
    }
  /**
   * Promotes a learner to a voter. The member `replacing`, if given, is removed in the same step.
   */
  | { readonly kind: "promote"; readonly member: NodeId; readonly replacing: NodeId | null }
  | { readonly kind: "remove"; readonly member: NodeId }
  /** Makes a learner a standby, and cancels its automatic promotion. */
  | { readonly kind: "standby"; readonly member: NodeId }
  /** Changes the URLs at which the other members connect to the member. */
  | { readonly kind: "update"; readonly member: NodeId; readonly peerUrls: readonly string[] };

export type ChangeRefusal =
  | "not-leader"
  | "no-quorum"
  | "overloaded"
  /** Another change is in progress, or a new leader cannot rule that out yet. Retry later. */
  | "change-pending"
  /** The name is too long, or a peer URL is invalid. */
  | "bad-member"
  /** An existing member already uses the requested name or one of the requested peer URLs. */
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

/** Problems with the disk that the log survives. A field is absent if there is no such problem. */
export interface DiskTrouble {
  /** The free space that is needed, if a snapshot has just failed for lack of space. */
  readonly snapshotNeedsBytes?: number;
  /** The number of damaged files that this process has found. */
  readonly damagedFiles?: number;
  /** The time since the last of those files was replaced. Absent during a repair. */
  readonly repairedAgoMs?: number;
}

export interface LogStatus {
  /** The ID by which peers recognize each other, as 16 hex digits. Clients may see another ID. */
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
   * Bytes of log written since the newest durable snapshot. The host uses this number to schedule
   * snapshots.
   */
  readonly bytesSinceSnapshot: number;
  /** The bytes of log that were written before that snapshot began, but are not included in it. */
  readonly backlogAtSnapshot?: number;
  /** Grows by the disk space that new entries take. Only differences are meaningful. */
  readonly storedBytes?: number;
  /** The time that this node's disk has recently needed for a small write. */
  readonly syncMs?: number;
  readonly snapshotIndex: LogIndex;
  /** The number of snapshots that this process has received from a leader and installed. */
  readonly installedSnapshots?: number;
  /** The number of snapshots that it has installed since it last had all committed entries. */
  readonly snapshotsInRow?: number;
  readonly diskTrouble?: DiskTrouble;
  /** A human-readable reason why the node may not vote yet. Absent if the node may vote. */
  readonly waitingFor?: string;
  /** True if this process started without data, and joins or has joined an existing cluster. */
  readonly isNewMember?: boolean;
  /** How often this process has seen a leader replaced without a leadership transfer. */
  readonly failovers?: number;
  /**
   * On a leader, the last index that each other member has stored durably. The index is 0 until the
   * member has confirmed an entry to this leader.
   */
  readonly followers?: readonly { readonly id: NodeId; readonly match: LogIndex }[];
  readonly peers: readonly {
    readonly id: NodeId;
    readonly connected: boolean;
    /** True if the peer is running, but only one of the two nodes can connect to the other. */
    readonly halfLinked?: boolean;
  }[];
}

export interface ReplicatedLog {
  /**
   * Starts the log, which recovers from disk, restores the host's state, and then joins the
   * cluster. The host receives a `committed` call for each entry that this node knew to be
   * committed when the node last stopped. After that, `started` is called with null to report
   * success. Later entries follow as the cluster confirms them.
   */
  start(host: LogHost, started: (failure: LogFailure | null) => void): void;
  /**
   * Appends an entry on the leader. The log takes ownership of `payload`, whose size must be
   * between 1 byte and the entry limit. With `onlyInTerm`, the append is rejected unless this node
   * is the leader in exactly that term.
   *
   * An `ok` result contains the entry's index and term, but does not guarantee that the entry will
   * be committed. The entry is committed when the host receives a `committed` call with that index
   * and term. The entry is lost for good if the host receives an entry of another term at `index`,
   * or an entry of a later term at or before `index`.
   */
  append(payload: Uint8Array, onlyInTerm: Term | null): AppendOutcome;
  /**
   * Waits until a linearizable read is possible. This works on any node. Calls `done(true)` once
   * the host has received every entry that was committed anywhere in the cluster before this call.
   * No further `committed` call occurs until the callback returns. `done(false)` means that no
   * leader confirmed the read in time, so the caller should retry or report the failure.
   */
  barrier(done: (confirmed: boolean) => void): void;
  /**
   * On the serving leader, calls `done(term)` after a quorum has answered a heartbeat round that
   * *began after this call* in `term`. Calls `done(null)` if this node is not the leader, or loses
   * leadership first.
   */
  confirmLeadership(done: (confirmedIn: Term | null) => void): void;
  leadership(): Leadership;
  /**
   * Offers the host the entry that `mayApply` declined, so that the host can now accept it. Also
   * wakes a sleeping log, which then calls `idleUntilMs` again.
   */
  resumeApplying?(): void;
  /** Starts to store the commit index now, so that a restart replays the entries applied so far. */
  storeCommitIndex?(): void;
  /**
   * Sends a request to `node`, which may be this node. Calls `done` with the response, or with null
   * if the connection is down, breaks or times out. A null result leaves it unknown whether the
   * request arrived. Requests arrive in the order sent. The exception is an urgent request, which
   * is not queued behind data and may overtake other requests.
   */
  request(
    node: NodeId,
    request: Uint8Array,
    done: (answer: Uint8Array | null) => void,
    isUrgent?: boolean,
  ): void;
  /**
   * Begins a snapshot of the state at `index`, which must be the last index passed to the host.
   * Also works during the replay. Returns null if a snapshot is already being written or the log is
   * stopping.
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
  /**
   * Stops the log. Transfers leadership if this node is the leader, closes connections and files,
   * and then calls `done`.
   */
  stop(done: () => void): void;
}
