/** The options of an embedded log: its ports, identity and limits. */
import type { Disk } from "../base/disk.js";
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
  /** Largest payload of `append`. */
  readonly entryBytes: number;
  /** The maximum entries and bytes that one pass applies, so that I/O continues in between. */
  readonly sliceEntries: number;
  readonly sliceBytes: number;
  /** `append` is rejected while more than this many bytes wait for this node's disk. */
  readonly maxPendingBytes: number;
  /**
   * A leader whose disk lags the majority by more than this transfers leadership. With large
   * values, even equally slow disks can differ by 20 MiB.
   */
  readonly maxDiskLagBytes: number;
  /**
   * How long a barrier tries to find a leader before it fails. Once confirmed, it waits up to five
   * times as long for its index to be applied.
   */
  readonly barrierMs: number;
  /**
   * A broken snapshot stream is resumed. After this many ticks without progress, the transfer
   * restarts from the beginning.
   */
  readonly snapshotPatienceTicks: number;
  /**
   * How long a follower keeps a partial snapshot. This is longer, because the next leader may
   * resume the transfer.
   */
  readonly snapshotKeptTicks: number;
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
  maxDiskLagBytes: 64 * 1024 * 1024,
  barrierMs: 1_000,
  snapshotPatienceTicks: 1_500,
  snapshotKeptTicks: 15_000,
};

/** Logs a message for the operator: a level, a sentence, and details. */
export type LogNote = (
  level: "info" | "warn",
  message: string,
  details: Readonly<Record<string, unknown>>,
) => void;

export interface EmbeddedLogOptions {
  readonly disk: Disk;
  /** The data directory; created if missing. Contains only this log's files. */
  readonly directory: string;
  readonly network: Network;
  readonly clock: Clock;
  /** A separate random stream for each purpose, by its name. */
  readonly random: (concern: string) => Random;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  readonly endOfTurn: EndOfTurn;
  /** Where peers connect to this node; at least one address. */
  readonly listen: readonly Address[];
  /** This node's name. With an empty directory, it must appear in the initial cluster. */
  readonly name: string;
  /** Where clients connect to this node; sent to the other members. */
  readonly clientUrls: readonly string[];
  /** Used until the first configuration is in the log. Existing data takes precedence. */
  readonly initialCluster: readonly InitialMember[];
  /**
   * `existing` means that this node was added to a running cluster. If its directory is empty, it
   * asks the other members in `initialCluster` for its identity.
   */
  readonly initialState: "new" | "existing";
  readonly token: string;
  /**
   * If set, this member becomes a single-node cluster, and this state machine entry is appended to
   * its log. This is for a cluster that has permanently lost its majority.
   */
  readonly forceNewCluster?: Uint8Array | null;
  readonly limits: LogLimits;
  readonly note: LogNote;
}
