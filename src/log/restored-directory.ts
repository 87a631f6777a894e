/**
 * Creates the data directory for one member of a cluster that starts from a backup. As in any new
 * cluster, the members come from `--initial-cluster`, and the cluster starts once all of them have
 * connected (see peer-admission.ts). No node may run on the directory during the restore.
 */
import type { Disk } from "../base/disk.js";
import { logIndex, term } from "../base/ids.js";
import type { Bytes, Checksum, Clock, Random } from "../base/ports.js";
import type { SnapshotMetadata } from "../raft/message/index.js";
import { DEFAULT_STORAGE_LIMITS, type Storage, type StorageFailure } from "../storage/contract.js";
import { openStorage } from "../storage/open.js";
import { deriveCluster, type InitialMember, initialConfiguration } from "./cluster.js";
import { fromStorage, LOG_FAILURE } from "./failure.js";
import { drawIncarnation } from "./opening.js";
import type { LogFailure } from "./port/index.js";

/** The state with which the cluster begins. */
export interface InitialState {
  /** The index of the last log entry that the state reflects, at least 1. */
  readonly index: number;
  /** Returns the next bytes of the state, or null at the end. */
  next(): Uint8Array | null;
}

export interface RestoredDirectoryOptions {
  readonly disk: Disk;
  /** The data directory, which is created if it is missing. An existing directory must be empty. */
  readonly directory: string;
  readonly clock: Clock;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  readonly random: Random;
  readonly name: string;
  readonly initialCluster: readonly InitialMember[];
  /**
   * The operator's token, extended by a part that identifies the restored state. The cluster id is
   * derived from this token, so members that were restored from different states reject each other.
   */
  readonly token: string;
}

/**
 * Creates the directory, and calls `done` once with the new cluster's id. A node cannot start on a
 * directory whose restore did not finish.
 */
export function restoreDirectory(
  options: RestoredDirectoryOptions,
  state: InitialState,
  done: (result: { readonly clusterId: string } | LogFailure) => void,
): void {
  const { disk, directory, clock, bytes, checksum, random, name } = options;
  const cluster = deriveCluster(options.initialCluster, options.token, bytes);
  if (typeof cluster === "string") {
    done(refused(`--initial-cluster: ${cluster}`));
    return;
  }
  const self = cluster.members.find(member => member.name === name);
  if (self === undefined) {
    done(refused(`--name ${name} is not in --initial-cluster`));
    return;
  }
  const limits = DEFAULT_STORAGE_LIMITS;
  let failed: StorageFailure | null = null;
  const onFatal = (failure: StorageFailure): void => {
    failed = failure;
  };
  const ports = { disk, clock, bytes, checksum, random };
  openStorage({ ...ports, directory, limits, tailBytes: 0, onFatal }, opened => {
    if (!opened.ok) return done(fromStorage(opened.failure));
    const { storage, recovered } = opened;
    const end = (failure: StorageFailure | null): void =>
      storage.close(() => {
        const first = failed ?? failure;
        done(first === null ? { clusterId: cluster.clusterId } : fromStorage(first));
      });
    if (recovered.identity !== null) {
      const isBegun = recovered.snapshot === null && storage.lastIndex === 0;
      const why = isBegun
        ? "contains the remains of an interrupted restore; delete the directory first"
        : "already contains a node's data; choose an empty directory";
      return storage.close(() => done(refused(`--data-dir: ${directory} ${why}`)));
    }
    const { clusterId } = cluster;
    const identity = { clusterId, nodeId: self.id, incarnation: drawIncarnation(random) };
    storage.initialize(identity, failure => {
      if (failure !== null) return end(failure);
      const configuration = initialConfiguration(cluster);
      const metadata = { index: logIndex(state.index), term: term(1), configuration };
      writeState(storage, metadata, state, end);
    });
  });
}

const refused = (message: string): LogFailure => ({ code: LOG_FAILURE.configuration, message });

/**
 * Writes the state as a snapshot. The directory becomes usable only when the snapshot is renamed to
 * its final name. A node that finds no snapshot derives the cluster id from its flags. That id
 * differs from the restored cluster's id (see `token`), so the node refuses to start.
 */
function writeState(
  storage: Storage,
  metadata: SnapshotMetadata,
  state: InitialState,
  done: (failure: StorageFailure | null) => void,
): void {
  const sink = storage.installSnapshot(metadata);
  const next = (failure: StorageFailure | null): void => {
    const slice = failure === null ? state.next() : null;
    if (failure !== null) done(failure);
    else if (slice === null) sink.finish(done);
    else sink.write(slice, next);
  };
  next(null);
}
