/** The log's failure codes and messages. Each message says what happened and what to do. */
import type { Conflict } from "../raft/index.js";
import { FAILURE_CODE, type FailureCode, type StorageFailure } from "../storage/contract.js";
import type { LogFailure } from "./port/index.js";

export const LOG_FAILURE = {
  diskFailed: "DISK_FAILED",
  diskFull: "DISK_FULL",
  damaged: "WAL_DAMAGED",
  formatTooNew: "FORMAT_TOO_NEW",
  directoryLocked: "DIRECTORY_LOCKED",
  logConflict: "LOG_CONFLICT",
  memberReplaced: "MEMBER_REPLACED",
  memberRemoved: "MEMBER_REMOVED",
  clusterMismatch: "CLUSTER_MISMATCH",
  /** The flags contradict each other, or another process is using the port. */
  configuration: "CONFIGURATION",
  listenFailed: "LISTEN_FAILED",
} as const;

const BY_CODE: Readonly<Record<FailureCode, string>> = {
  [FAILURE_CODE.damaged]: LOG_FAILURE.damaged,
  [FAILURE_CODE.formatTooNew]: LOG_FAILURE.formatTooNew,
  [FAILURE_CODE.locked]: LOG_FAILURE.directoryLocked,
  [FAILURE_CODE.diskFull]: LOG_FAILURE.diskFull,
  [FAILURE_CODE.diskError]: LOG_FAILURE.diskFailed,
  [FAILURE_CODE.closed]: LOG_FAILURE.diskFailed,
};

/** Converts a storage failure. The message begins with the affected file. */
export function fromStorage(failure: StorageFailure): LogFailure {
  return { code: BY_CODE[failure.code], message: `${failure.message}. ${failure.remedy}` };
}

export function logConflict(leader: string, { index, term }: Conflict): LogFailure {
  return {
    code: LOG_FAILURE.logConflict,
    message:
      `The leader, ${leader}, has committed entry ${index} in term ${term}, but this node has ` +
      "committed a different entry at that index. Another member's disk has lost acknowledged " +
      "writes, and the cluster has continued without them. It may have repeated fencing tokens " +
      "and sequence numbers. Keep this data directory, which may hold the only copy of those " +
      'writes, and follow "The cluster has lost acknowledged writes" in the troubleshooting guide.',
  };
}

export function memberReplaced(reason: string): LogFailure {
  return {
    code: LOG_FAILURE.memberReplaced,
    message:
      `${reason}. This data directory is not the one that the cluster knows, and a voter that has forgotten ` +
      "its votes could lose acknowledged writes. Restore the directory as it was when this node " +
      "last ran, or remove this member (holdfast member remove), add it again (holdfast member " +
      "add) and start it on an empty directory with --initial-cluster-state existing.",
  };
}

export function memberRemoved(reason: string): LogFailure {
  return {
    code: LOG_FAILURE.memberRemoved,
    message:
      `${reason}. If the cluster was continued with --force-new-cluster, keep this data ` +
      "directory, which may hold the only copy of the writes that were lost. To bring the node " +
      "back, add it again (holdfast member add), unless it has already been added again, move " +
      "this directory away, and start the node with --initial-cluster-state existing.",
  };
}

export function clusterMismatch(reason: string): LogFailure {
  return {
    code: LOG_FAILURE.clusterMismatch,
    message:
      `${reason}. Start the node with the --initial-cluster and --initial-cluster-token that it was ` +
      "created with, or use another data directory. A member that was added to a running cluster " +
      "(holdfast member add) must start on an empty directory, with --initial-cluster-state existing. " +
      "After a restore, all members must come from the same file, with the same --quiet-time and " +
      "options for sequences.",
  };
}
