/** Public types for the cluster API and for leases that the caller manages directly. */
import type { ResultOf } from "holdfast-protocol";
import type { CallOptions } from "../types.js";

/** The status of a lease that is still alive. */
export interface LeaseTime {
  readonly lease: string;
  readonly ttlMs: number;
  /** The time until the lease expires, according to the node. */
  readonly remainingMs: number;
}

export interface ListedLease extends LeaseTime {
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** The number of keys attached to the lease. */
  readonly keyCount: number;
}

export interface LeaseDetails extends Partial<LeaseTime> {
  readonly lease: string;
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** The keys attached to the lease, limited to what fits in one response. */
  readonly keys?: readonly string[];
  /** The number of keys attached to the lease. */
  readonly keyCount?: number;
  /** Set if the lease has expired or was revoked. */
  readonly ended?: { readonly reason: string };
}

export interface LeaseRevoked {
  readonly lease: string;
  /** Whether this call revoked the lease. */
  readonly revoked: boolean;
  /** Set if the lease had already expired or been revoked. */
  readonly ended?: { readonly reason: string };
}

export interface LeaseGrantOptions extends CallOptions {
  readonly ttlMs: number;
  /** The lease id in lowercase hex. If it is omitted, the node generates an id. */
  readonly lease?: string;
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Leases that the caller manages directly. */
export interface Leases {
  grant(options: LeaseGrantOptions): Promise<LeaseTime>;
  /** Renews the lease once. Rejects with `LEASE_ENDED` or `NO_SUCH_LEASE` if the lease is gone. */
  keepalive(lease: string, options?: CallOptions): Promise<LeaseTime>;
  /** Revokes the lease, which deletes its keys and releases its locks. */
  revoke(lease: string, options?: CallOptions): Promise<LeaseRevoked>;
  get(lease: string, options?: CallOptions): Promise<LeaseDetails>;
  list(options?: CallOptions): AsyncIterable<ListedLease>;
}

export type ClusterStatus = ResultOf<"cluster.status">;

export type ClusterMembers = ResultOf<"cluster.members">;

export type MembersChanged = ResultOf<"cluster.add">;
export interface NewMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Promotes the learner to a voter automatically once it has caught up. */
  readonly promote?: boolean;
  /** Keeps the member a learner, as a copy for disaster recovery that clients do not use. */
  readonly standby?: boolean;
}

/**
 * Cluster status as seen by the connected node, and membership changes.
 *
 * Membership changes are atomic, and the call resolves when the change is complete. Only one change
 * can be in progress at a time; a second change fails with `CHANGE_PENDING`. Identify a member by
 * its id or name. A call that names an unknown member fails with `NO_SUCH_MEMBER`.
 *
 * Nodes do not store the responses to these calls, so the client cannot retry the calls safely. If
 * a response is lost, the call rejects with `OUTCOME_UNKNOWN`; check the result with `members()`.
 */
export interface Cluster {
  status(options?: CallOptions): Promise<ClusterStatus>;
  members(options?: CallOptions): Promise<ClusterMembers>;
  /**
   * Adds a member as a learner, which receives the log but does not vote. Afterwards, start the
   * member's process with an empty data directory and `--initial-cluster-state existing`. `name` is
   * the member's `--name`. `peerUrls` are 1 to 16 URLs at which the other members reach the new
   * member, such as `http://10.0.0.4:2380`.
   *
   * Rejects with `MEMBER_EXISTS` if an existing member already uses the name or one of the URLs.
   * The error's `details` contain the existing member's id.
   */
  add(member: NewMember, options?: CallOptions): Promise<MembersChanged>;
  /**
   * Promotes a learner to a voter. The member given as `replacing` is removed in the same step,
   * whether or not it is running. Rejects with the retryable `LEARNER_BEHIND` if the learner has
   * not started or caught up, and with `WOULD_LOSE_QUORUM` if too few of the new voters are
   * reachable.
   */
  promote(
    member: string,
    options?: CallOptions & { readonly replacing?: string },
  ): Promise<MembersChanged>;
  /**
   * Removes a member, whose process then exits. Rejects with `WOULD_LOSE_QUORUM` or `LAST_VOTER` if
   * the cluster could not continue without the member.
   */
  remove(member: string, options?: CallOptions): Promise<MembersChanged>;
  /**
   * Transfers leadership to `to`, or by default to the follower with the longest log, and resolves
   * with the new leader. Writes are delayed no longer than during an election. Rejects with the
   * retryable `NOT_TAKEN_OVER` if the target does not become the leader.
   */
  transfer(options?: CallOptions & { readonly to?: string }): Promise<{ readonly leader: string }>;
}
