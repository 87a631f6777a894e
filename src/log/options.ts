/** The options of an embedded log: its ports, identity and limits. */

import type { Disk } from "../base/disk.js";
import { allowingForElection, type ElectionTiming } from "../base/election-timing.js";
import type { Address, Network } from "../base/network.js";
import type { Bytes, Checksum, Clock, EndOfTurn, Random } from "../base/ports.js";
import { PEER_LIMITS, PEER_TIMING, type PeerLimits, type PeerTiming } from "../peer/index.js";
import { DEFAULT_RAFT_OPTIONS, type RaftOptions } from "../raft/index.js";
import { DEFAULT_STORAGE_LIMITS, type StorageLimits } from "../storage/contract.js";
import type { InitialMember } from "./cluster.js";

export interface LogLimits {
  readonly raft: RaftOptions;
  readonly storage: StorageLimits;
  readonly peer: PeerLimits;
  readonly peerTiming: PeerTiming;
  /** The duration of one raft tick. */
  readonly tickMs: number;
  /** The maximum size of a payload passed to `append`. */
  readonly entryBytes: number;
  /**
   * The maximum number of entries and bytes that one pass applies, so that I/O can run between
   * passes.
   */
  readonly sliceEntries: number;
  readonly sliceBytes: number;
  /** `append` is rejected while more than this many bytes are waiting for this node's disk. */
  readonly maxPendingBytes: number;
  /** A follower that is catching up pauses the leader while it has this much left to apply. */
  readonly maxBacklogBytes: number;
  /**
   * A leader transfers leadership if its disk lags behind the majority by more than this many
   * bytes. The limit must be generous, because with large values even disks of equal speed can be
   * 20 MiB apart.
   */
  readonly maxDiskLagBytes: number;
  /**
   * How long a barrier tries to find a leader before it fails. Once the leader has confirmed the
   * barrier, the barrier waits up to five times as long for its index to be applied.
   */
  readonly barrierMs: number;
  /**
   * How long the sender tries to resume a broken snapshot stream. After this many ticks without
   * progress, the transfer restarts from the beginning.
   */
  readonly snapshotPatienceTicks: number;
  /**
   * How long a follower keeps a partial snapshot. This time is longer than `snapshotPatienceTicks`,
   * so that the next leader can resume a transfer that the previous sender gave up. A leader keeps
   * the log on its disk for a silent follower equally long.
   */
  readonly snapshotKeptTicks: number;
  /** The interval at which a running node verifies its files. */
  readonly verifyEveryMs: number;
}

export const DEFAULT_LOG_LIMITS: LogLimits = {
  raft: DEFAULT_RAFT_OPTIONS,
  storage: DEFAULT_STORAGE_LIMITS,
  peer: PEER_LIMITS,
  peerTiming: PEER_TIMING,
  tickMs: 20,
  entryBytes: 4 * 1024 * 1024,
  sliceEntries: 256,
  sliceBytes: 1024 * 1024,
  maxPendingBytes: 128 * 1024 * 1024,
  maxBacklogBytes: 128 * 1024 * 1024,
  maxDiskLagBytes: 64 * 1024 * 1024,
  barrierMs: 1_000,
  snapshotPatienceTicks: 1_500,
  snapshotKeptTicks: 15_000,
  verifyEveryMs: 24 * 3_600_000,
};

/** Adapts limits that were chosen for the default timing to `timing`. */
export function withTiming(limits: LogLimits, timing: ElectionTiming): LogLimits {
  const { raft, peer, peerTiming, tickMs } = limits;
  const extended = (ms: number): number => allowingForElection(ms, timing.electionTimeoutMs);
  const extendedTicks = (ticks: number, eachMs: number): number =>
    Math.ceil(extended(ticks * eachMs) / eachMs);
  const electionTicks = Math.ceil(timing.electionTimeoutMs / tickMs);
  return {
    ...limits,
    raft: {
      ...raft,
      heartbeatTicks: Math.ceil(timing.heartbeatIntervalMs / tickMs),
      electionTicksMin: electionTicks,
      electionTicksMax: 2 * electionTicks,
      awayTicks: extendedTicks(raft.awayTicks, tickMs),
    },
    peer: {
      ...peer,
      helloTimeoutMs: extended(peer.helloTimeoutMs),
      askTimeoutMs: extended(peer.askTimeoutMs),
    },
    // Pings keep their interval, because a peer with a shorter timeout relies on them.
    peerTiming: {
      ...peerTiming,
      silentTicks: extendedTicks(peerTiming.silentTicks, peerTiming.tickMs),
      connectTimeoutMs: extended(peerTiming.connectTimeoutMs),
    },
    barrierMs: extended(limits.barrierMs),
    snapshotPatienceTicks: extendedTicks(limits.snapshotPatienceTicks, tickMs),
  };
}

/**
 * The shares of the memory for entries that wait for a lagging member, and for this node's disk.
 */
const [LAGGING_SHARE, PENDING_SHARE] = [1 / 16, 1 / 4];

/**
 * Adapts the log in memory to a process that has `memoryBytes` for buffers. The entries that do not
 * fit are read from the disk. The limits on a slow disk are at most halved, because a burst of
 * uncommitted entries must still fit.
 */
export function withMemory(limits: LogLimits, memoryBytes: number): LogLimits {
  const { raft, maxPendingBytes, maxDiskLagBytes } = limits;
  const lagging = Math.max(raft.tailBytes, Math.floor(LAGGING_SHARE * memoryBytes));
  const scale = Math.min(1, Math.max(1 / 2, (PENDING_SHARE * memoryBytes) / maxPendingBytes));
  return {
    ...limits,
    raft: { ...raft, laggingTailBytes: Math.min(raft.laggingTailBytes, lagging) },
    maxPendingBytes: scale * maxPendingBytes,
    maxDiskLagBytes: scale * maxDiskLagBytes,
  };
}

/** Logs a message for the operator: a level, a sentence, and details. */
export type LogNote = (
  level: "info" | "warn",
  message: string,
  details: Readonly<Record<string, unknown>>,
) => void;

export interface EmbeddedLogOptions {
  readonly disk: Disk;
  /** The data directory, which is created if it is missing. It contains only this log's files. */
  readonly directory: string;
  readonly network: Network;
  readonly clock: Clock;
  /** Returns a separate random stream for each named purpose. */
  readonly random: (concern: string) => Random;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  readonly endOfTurn: EndOfTurn;
  /** The addresses on which this node listens for peers. There must be at least one. */
  readonly listen: readonly Address[];
  /** This node's name. If the directory is empty, the name must appear in the initial cluster. */
  readonly name: string;
  /** The URLs at which clients connect to this node. The URLs are sent to the other members. */
  readonly clientUrls: readonly string[];
  /** The initial members, used only until the log contains a configuration. */
  readonly initialCluster: readonly InitialMember[];
  /**
   * `existing` means that this node was added to a running cluster. If the node's directory is
   * empty, the node asks the other members in `initialCluster` for its identity.
   */
  readonly initialState: "new" | "existing";
  readonly token: string;
  /**
   * If set, this member becomes a single-node cluster, and the value is appended to its log as an
   * entry for the state machine. Use this option when a cluster has permanently lost its majority.
   */
  readonly forceNewCluster?: Uint8Array | null;
  readonly limits: LogLimits;
  readonly note: LogNote;
}
