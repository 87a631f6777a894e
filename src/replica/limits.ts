/**
 * Limits and timeouts of the replica, in addition to those that other modules share. Tests and the
 * simulator can change all of them; none is part of the replicated state.
 */
import { LIMITS } from "holdfast-protocol";
import { SHARED_LIMITS } from "../base/limits.js";

export const REPLICA_LIMITS = {
  /** How long a command may take from its call to its response. */
  proposalTimeoutMs: 5_000,
  readTimeoutMs: 5_000,
  keepAliveTimeoutMs: 5_000,
  /** The time budget for applying committed entries in one event-loop iteration. */
  applyMs: 5,
  /** The time between two ticks. */
  tickMs: 20,
  /**
   * How much of a long gap between two ticks counts for leases, beyond the part that
   * `leases/paces.ts` allows. It is small so that a paused leader expires nothing.
   */
  maxLeaseGapMs: 60,
  /** How long to wait before a failed request is retried once. */
  askRetryMs: 60,

  maxPendingProposals: 100_000,
  maxPendingProposalBytes: 64 * 1024 * 1024,
  /** An entry is applied without interruption, and the slowest common commands take 25 µs. */
  maxCommandsPerEntry: 512,
  maxEntryBytes: SHARED_LIMITS.maxEntryBytes as number,
  maxAskBytes: SHARED_LIMITS.maxAskBytes as number,
  maxPendingReads: 100_000,
  maxPendingKeepAlives: 1_000_000,
  /** Leases in one request or one expiry command. */
  maxLeasesPerBatch: 10_000,
  maxCallsPerConnection: LIMITS.outstandingRequests as number,
  maxLeasesPerConnection: LIMITS.leasesPerMessage as number,
  /**
   * Waiting lock requests of this node's callers. The same limit holds for calls that wait for the
   * end of a grant.
   */
  maxPlaces: 200_000,
  positionEventMs: 1_000,
  maxPositionEvents: 100,

  maxWatchers: 100_000,
  maxWatchersPerConnection: LIMITS.watchesPerConnection as number,
  /** How many changes are read from the history for one stream in one event-loop iteration. */
  watchSliceEvents: 1_000,
  watchSliceBytes: 256 * 1024,
  /**
   * Live changes sent in one event-loop iteration, after which the next streams wait their turn.
   */
  watchTurnEvents: 40_000,
  /**
   * The byte limit per iteration, as the history counts bytes. Lagging streams get the same amount.
   */
  watchTurnBytes: 4 * 1024 * 1024,
  /** Unsent changes of all live streams together, beyond which streams fall behind. */
  watchPendingBytes: 32 * 1024 * 1024,
  /** After this long without a change, a watch reports the current revision. */
  watchProgressMs: 15_000,

  /**
   * The heap that the process may use, which limits the state. Infinity leaves that limit
   * unchanged.
   */
  heapBytes: Number.POSITIVE_INFINITY as number,
  /** How much history the cluster keeps, as configured by an operator. Null leaves it unchanged. */
  historyBytes: null as number | null,
  historyRevisions: null as number | null,

  /** A snapshot is started when this much log was written since the last one. */
  snapshotAfterBytes: 64 * 1024 * 1024,
  snapshotSliceBytes: 128 * 1024,
  /**
   * After a snapshot fails for lack of space, the minimum time from its start to the next attempt.
   */
  snapshotRetryMs: 60_000,
  /** The retry interval if another member needs the snapshot to catch up. */
  wantedSnapshotRetryMs: 5_000,
  /** How long an orderly stop waits for a last snapshot. */
  lastSnapshotMs: 3_000,
};

export type ReplicaLimits = typeof REPLICA_LIMITS;
