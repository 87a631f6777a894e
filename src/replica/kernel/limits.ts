/**
 * Limits and timeouts of the replica, in addition to the limits shared with other modules. Tests
 * and the simulator can change all of these values. They are not part of the replicated state.
 */

import { LIMITS } from "holdfast-protocol";
import { allowingForElection, DEFAULT_ELECTION_TIMING } from "../../base/election-timing.js";
import { SHARED_LIMITS } from "../../base/limits.js";

/** The main thread's time for one reconnect on a 2 GHz core, without and with a TLS handshake. */
export const RECONNECT_MS = { plain: 1.2, tls: 3.2 } as const;

export const REPLICA_LIMITS = {
  /** The minimum election timeout of the log. */
  electionTimeoutMs: DEFAULT_ELECTION_TIMING.electionTimeoutMs,
  /** How long a command may take from its call to its response. */
  proposalTimeoutMs: 5_000,
  readTimeoutMs: 5_000,
  keepAliveTimeoutMs: 5_000,
  /** The minimum interval at which a node passes routine keep-alives to the leader. */
  gatherKeepAlivesMs: 40,
  /**
   * A keep-alive is routine if its connection sent the previous keep-alive at least this long ago.
   * A client that sends keep-alives more often has a short TTL or waits for each response.
   */
  routineKeepAliveMs: 1_000,
  /** From this rate of keep-alives at a node, a connection's first keep-alive is routine too. */
  crowdedKeepAlivesPerSecond: 100,
  /**
   * The pace of clients; see `features/monitoring/serving.ts`. A node gets at most 500 probes a
   * second.
   */
  minPaceMs: 500,
  pacePerConnectionMs: 2,
  /** The CPU time of one client's reconnect, from which the capacity for failovers is estimated. */
  reconnectMs: RECONNECT_MS.plain as number,
  /**
   * A slice of a large command ends after this many steps. This limit is for tests in virtual time.
   */
  commandSliceSteps: Number.POSITIVE_INFINITY,
  /** The number of waits that learn of their grant in one event-loop iteration. */
  grantsPerTurn: 500,
  /** The time between two ticks. */
  tickMs: 20,
  /**
   * The most that a long gap between two ticks adds to lease time, on top of the part that
   * `features/leases/ttl-classes.ts` counts in full. The value is small so that a paused leader
   * does not expire leases.
   */
  maxLeaseGapMs: 60,
  /** How long to wait before retrying a failed request. */
  askRetryMs: 60,
  /** The interval at which a preferred member offers to lead. */
  leaderOfferMs: 1_000,
  /** How long a preferred member must keep up with the leader before it takes over. */
  preferredAfterMs: 30_000,

  maxPendingProposals: 100_000,
  maxPendingProposalBytes: 64 * 1024 * 1024,
  /**
   * An entry is applied without interruption, so a large entry would block the node. The slowest
   * common commands take 25 µs each.
   */
  maxCommandsPerEntry: 512,
  maxEntryBytes: SHARED_LIMITS.maxEntryBytes as number,
  maxAskBytes: SHARED_LIMITS.maxAskBytes as number,
  maxPendingReads: 100_000,
  /** The number of expensive reads that may wait for their turn, after their barrier. */
  maxQueuedReads: 16_384,
  /** How long such a read may wait. This matches the usual client timeout. */
  maxQueuedReadMs: 30_000,
  /** The memory that running expensive reads reserve together, and the least that each reserves. */
  maxRunningReadBytes: 16 * 1024 * 1024,
  minReadBytes: 160 * 1024,
  maxPendingKeepAlives: 1_000_000,
  /** The maximum number of leases in one request or one expiry command. */
  maxLeasesPerBatch: 10_000,
  /** This limit applies separately to each `CallClass`. */
  maxCallsPerConnection: LIMITS.outstandingRequests as number,
  maxLeasesPerConnection: LIMITS.leasesPerMessage as number,
  /**
   * The maximum number of waiting lock requests from this node's callers. This limit also applies
   * to calls that are waiting for a grant to end.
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
   * The number of live changes sent per event-loop iteration. Once the limit is reached, the
   * remaining streams wait for a later iteration.
   */
  watchTurnEvents: 40_000,
  /**
   * The number of bytes sent to live streams per iteration, measured in the way that the history
   * measures its size. Lagging streams have a separate budget of equal size.
   */
  watchTurnBytes: 4 * 1024 * 1024,
  /**
   * The limit on the total size of the unsent changes of all live streams. Beyond this limit,
   * streams fall behind.
   */
  watchPendingBytes: 32 * 1024 * 1024,
  /** After this long without a change, a watch reports the current revision. */
  watchProgressMs: 15_000,

  /**
   * The heap size that the process may use, from which the limit on the state size is derived.
   * Infinity leaves the limit on the state size unchanged.
   */
  heapBytes: Number.POSITIVE_INFINITY as number,
  /**
   * How much history the cluster keeps, as configured by an operator. Null keeps the cluster's
   * current setting.
   */
  historyBytes: null as number | null,
  historyRevisions: null as number | null,

  /**
   * A snapshot is started when this many bytes have been written to the log since the last
   * snapshot.
   */
  snapshotAfterBytes: 64 * 1024 * 1024,
  snapshotSliceBytes: 128 * 1024,
  /** See `host/snapshots/pace.ts`. Only the simulator, which has no heap, limits the room. */
  snapshotLeadBytes: SHARED_LIMITS.snapshotLeadBytes as number,
  maxSnapshotRoomBytes: Number.POSITIVE_INFINITY,
  /** A larger command waits if the leader's snapshot is far behind. */
  largeWriteBytes: 4 * 1024,
  /**
   * Beyond this share of the heap, the old state is dropped while the leader's snapshot is loaded.
   */
  twoStatesShare: 0.7,
  /**
   * The minimum time between the start of a snapshot that failed for lack of space and the next
   * attempt.
   */
  snapshotRetryMs: 60_000,
  /** The retry interval if another member needs the snapshot to catch up. */
  wantedSnapshotRetryMs: 5_000,
  /** How long a graceful shutdown waits for a final snapshot. */
  lastSnapshotMs: 3_000,

  /** The shortest period between fingerprints of the state. It must be equal on all members. */
  fingerprintEveryMs: 60_000,
  /** The size of the largest state that is hashed once in every shortest period. */
  fingerprintPeriodBytes: 8 * 1024 * 1024,
  /** The part of the state that is hashed in one tick. */
  fingerprintSliceBytes: 128 * 1024,
};

export type ReplicaLimits = typeof REPLICA_LIMITS;

/** Returns the default limits, with timeouts that let a call outlast an election. */
export function limitsFor(
  electionTimeoutMs: number = REPLICA_LIMITS.electionTimeoutMs,
): ReplicaLimits {
  const { proposalTimeoutMs, readTimeoutMs, keepAliveTimeoutMs } = REPLICA_LIMITS;
  return {
    ...REPLICA_LIMITS,
    electionTimeoutMs,
    proposalTimeoutMs: allowingForElection(proposalTimeoutMs, electionTimeoutMs),
    readTimeoutMs: allowingForElection(readTimeoutMs, electionTimeoutMs),
    keepAliveTimeoutMs: allowingForElection(keepAliveTimeoutMs, electionTimeoutMs),
  };
}
