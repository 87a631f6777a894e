/**
 * The interface of the replicated log: what it offers to a state machine, and what it needs from
 * the state machine's host. Independent of Raft, so another implementation can replace it.
 *
 * Everything runs on one thread. Callbacks never run inside the call that registered them, except
 * where a line below says so. Nothing here throws for reasons outside this process.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";

/** The leader, as far as this node knows. */
export interface Leadership {
  readonly term: Term;
  /** null while no leader is known. */
  readonly leader: NodeId | null;
  /**
   * True on the leader, once the first entry of its own term is committed and handed to the host:
   * from then on it may serve. Always false elsewhere.
   */
  readonly serving: boolean;
}

/** Why an append was refused. A refused append has had no effect and never will have. */
export type AppendRefusal =
  | "not-leader" // this node does not lead, or not in the term asked for
  | "no-quorum" // it leads but is cut from a quorum, or is handing over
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
   * Takes ownership of `slice` (1 byte … 1 MiB). `next(true)` when it can take another one;
   * `next(false)` when the snapshot was dropped: no further call may follow.
   */
  write(slice: Uint8Array, next: (goesOn: boolean) => void): void;
  /**
   * Makes it durable. `done` with false: the snapshot was dropped, and the log continues without
   * it.
   */
  finish(done: (durable: boolean) => void): void;
  abort(): void;
}

/** A durable snapshot being read: `read` gives the next slice, or null after the last one. */
export interface SnapshotSource {
  readonly index: LogIndex;
  readonly term: Term;
  read(done: (slice: Uint8Array | null) => void): void;
  close(): void;
}

/**
 * The log's calls to the replica above it. It makes them in event-loop iterations of its own.
 */
export interface LogHost {
  /**
   * Replaces the whole state by this snapshot: at the start if there is one, and whenever this node
   * lagged too far behind. No `committed` comes before `done`; the next is `source.index + 1`.
   */
  restore(source: SnapshotSource, done: () => void): void;
  /**
   * One committed entry, in log order, each index exactly once per run of the process. When it
   * returns, the entry is applied. `payload` is empty (length 0) for entries of the log's own (a
   * leader's first entry, a configuration). It must not be kept or changed after the return.
   */
  committed(index: LogIndex, term: Term, payload: Uint8Array): void;
  /**
   * Called before each entry, possibly several times, including during the start. If it returns
   * false, the entry and all later ones wait until the next tick or `resumeApplying`; replication
   * and requests continue. A leader that waits for seconds transfers the leadership.
   */
  mayApply?(index: LogIndex): boolean;
  /**
   * Called after each entry. True: the entries of this event-loop iteration took long to apply, so
   * the next ones wait for the next iteration, and requests and keep-alives are served in between.
   */
  isBusy?(): boolean;
  /**
   * All entries committed in this event-loop iteration have been passed to the host: time to
   * respond.
   */
  turnEnded(): void;
  /**
   * The term, the leader, or `serving` has changed. Called after every `committed` that led to it.
   */
  leadershipChanged(now: Leadership): void;
  /**
   * A request from another node. Requests of one node arrive in the order in which they were sent,
   * while the connection lasts. Answer at most once, now or later; a response may be lost.
   */
  onRequest(from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void;
  /**
   * A lagging follower needs a newer snapshot than there is: begin one soon, if none is in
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
  /** "" if it was added without one and has not run yet. */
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
       * "": the member is known by its peer URLs, and brings the name of its process. Like
       * `becomesVoter`, members of 0.2.0 cannot read that.
       */
      readonly name: string;
      readonly peerUrls: readonly string[];
      /** The leader promotes it once it has caught up. */
      readonly becomesVoter?: true;
    }
  /** Makes a learner a voter; with `replacing`, that member is removed in the same step. */
  | { readonly kind: "promote"; readonly member: NodeId; readonly replacing: NodeId | null }
  | { readonly kind: "remove"; readonly member: NodeId }
  /** Where the other members connect to it. */
  | { readonly kind: "update"; readonly member: NodeId; readonly peerUrls: readonly string[] };

export type ChangeRefusal =
  | "not-leader"
  | "no-quorum"
  | "overloaded"
  /** Another change is in progress, or this leader is too new to know. Try again. */
  | "change-pending"
  /** An empty or too long name, or an invalid peer URL. */
  | "bad-member"
  /** A member has that name or one of these peer URLs. */
  | "member-exists"
  | "no-such-member"
  /** It votes already. */
  | "not-a-learner"
  /** It has not started yet, or not caught up with the log. Try again later. */
  | "learner-behind"
  /** Too few of the voters after the change can be reached now. */
  | "would-lose-quorum"
  | "last-voter";

/**
 * `unknown`: this node lost its leadership before the change was complete; look at the members
 * later.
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
        /** It did not take over within an election timeout. */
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
  /** The term of that entry. Of two logs the one with the greater (term, index) has more. */
  readonly lastTerm: Term;
  /** Bytes of log written since the newest durable snapshot: the host snapshots by it. */
  readonly bytesSinceSnapshot: number;
  readonly snapshotIndex: LogIndex;
  /** The reason why the node may not vote yet, for people; absent if it may. */
  readonly waitingFor?: string;
  readonly peers: readonly { readonly id: NodeId; readonly connected: boolean }[];
}

export interface ReplicatedLog {
  /**
   * Starts the log: recovers from disk, restores the host, then joins the cluster. `started` with
   * null on success, after a `committed` call for each entry that this node knew to be committed
   * when it stopped. Those that it did not know follow as the cluster confirms them.
   */
  start(host: LogHost, started: (failure: LogFailure | null) => void): void;
  /**
   * Leader: appends an entry. `payload` (1 byte … the entry limit) belongs to the log from now on.
   * With `onlyInTerm`, refused unless this node leads in exactly that term. `ok` promises nothing
   * yet: the entry is committed when the host receives (index, term), and never will be once the
   * host has received another term's entry at `index`, or an entry of a later term at or before it.
   */
  append(payload: Uint8Array, onlyInTerm: Term | null): AppendOutcome;
  /**
   * A linearizable read point, on any node: `done(true)` after every entry that was committed
   * anywhere before this call has been passed to the host, with no `committed` between that and the
   * callback's return. `done(false)`: no leader confirmed it in time; try again or report it.
   */
  barrier(done: (confirmed: boolean) => void): void;
  /**
   * On the serving leader: `done(term)` after a quorum has answered a heartbeat round *begun after
   * this call* in `term`; `done(null)` if this node does not lead, or lost its leadership before
   * that.
   */
  confirmLeadership(done: (confirmedIn: Term | null) => void): void;
  leadership(): Leadership;
  /** Offers the host an entry again that `mayApply` has declined. */
  resumeApplying?(): void;
  /**
   * Sends a request to `node` (this node itself included). `done(answer)`, or `done(null)` if the
   * connection broke or is down, or if no response came within the log's time limit: then the
   * request may or may not have arrived. Requests arrive in the order sent; one that `isUrgent`
   * does not wait behind data, and may overtake others.
   */
  request(
    node: NodeId,
    request: Uint8Array,
    done: (answer: Uint8Array | null) => void,
    isUrgent?: boolean,
  ): void;
  /**
   * Begins a snapshot of the state at `index`, which must be the last index passed to the host.
   * null if one is being written already or the log is stopping.
   */
  beginSnapshot(index: LogIndex): SnapshotSink | null;
  members(): readonly LogMember[];
  /**
   * Leader: changes the members. `done` once, in a later event-loop iteration, when the change is
   * complete or refused.
   */
  changeMembers(change: MemberChange, done: (outcome: ChangeOutcome) => void): void;
  /** Leader: transfers the leadership to `to`, or (null) to the best follower. `done` as above. */
  transferLeadership(to: NodeId | null, done: (outcome: TransferOutcome) => void): void;
  status(): LogStatus;
  /** Transfers the leadership if it leads, closes connections and files, then calls `done`. */
  stop(done: () => void): void;
}
