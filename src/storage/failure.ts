/**
 * The failures that storage reports. Each says what went wrong, where, and what the operator can
 * do. StorageError carries a failure through the coroutines and is not used outside this module.
 */
import { DISK_ERROR_CODE, type DiskError, type DiskErrorCode } from "../base/disk.js";
import { FAILURE_CODE, type StorageFailure } from "./contract.js";

export class StorageError extends Error {
  override readonly name = "StorageError";
  readonly failure: StorageFailure;
  constructor(failure: StorageFailure) {
    super(failure.message);
    this.failure = failure;
  }
}

const REPLACE =
  "Do not delete or edit individual files. Restore the whole directory from a copy made since the node last ran, " +
  "or remove this member from the cluster and add it again with an empty directory: run holdfast member remove " +
  "and holdfast member add, start the node with --initial-cluster-state existing, and run holdfast member promote. " +
  'If no majority can run, follow "Recover from permanent loss of quorum" in the backup guide.';

const CHECK = "Check the device and the directory's permissions, then start the node again.";
const ALLOW_MORE =
  "This is not a disk fault. Allow more open files (LimitNOFILE= in a systemd unit, ulimit -n in a shell; " +
  "fs.file-max for the whole system), then start the node again.";

const REMEDIES: Readonly<Partial<Record<DiskErrorCode, string>>> = {
  [DISK_ERROR_CODE.descriptors]: ALLOW_MORE,
  // The directory was removed, so the usual advice to restart is wrong. The node would start on a
  // new, empty directory.
  [DISK_ERROR_CODE.notFound]: REPLACE,
};

export function damaged(file: string, offset: number | null, what: string): StorageFailure {
  const where = offset === null ? file : `${file}, offset ${offset}`;
  return {
    code: FAILURE_CODE.damaged,
    file,
    offset,
    message: `${where}: ${what}`,
    remedy: REPLACE,
  };
}

export function formatTooNew(file: string, version: number, known: number): StorageFailure {
  return {
    code: FAILURE_CODE.formatTooNew,
    file,
    offset: null,
    message: `${file}: format version ${version} is newer than ${known}, the newest that this program reads`,
    remedy: "Start the version of Holdfast that wrote this directory, or a later one.",
  };
}

export function closed(file: string): StorageFailure {
  return {
    code: FAILURE_CODE.closed,
    file,
    offset: null,
    message: `${file}: cancelled by the caller`,
    remedy: "No action is needed.",
  };
}

export function diskFailure(error: DiskError): StorageFailure {
  return { ...describe(error), diskCode: error.code };
}

function describe(error: DiskError): StorageFailure {
  const { path, message } = error;
  if (error.code === DISK_ERROR_CODE.locked) {
    return {
      code: FAILURE_CODE.locked,
      file: path,
      offset: null,
      message: `${path}: another process uses this directory (${message})`,
      remedy:
        "Stop the other process, which may run in another container, or give this node its own directory.",
    };
  }
  if (error.code === DISK_ERROR_CODE.full) {
    return {
      code: FAILURE_CODE.diskFull,
      file: path,
      offset: null,
      message: `${path}: the device is full (${message})`,
      remedy: "Free space on the device and start the node again.",
    };
  }
  if (error.code === DISK_ERROR_CODE.inodes) {
    return {
      code: FAILURE_CODE.diskFull,
      file: path,
      offset: null,
      message: `${path}: the file system has no free inodes (${message})`,
      remedy:
        "Check it with df -i. Delete files outside the data directory, enlarge the volume, or move " +
        "the whole data directory to another volume. Then start the node again.",
    };
  }
  if (error.code === DISK_ERROR_CODE.tooLarge) {
    return {
      code: FAILURE_CODE.diskFull,
      file: path,
      offset: null,
      message: `${path}: the file size limit was reached (${message})`,
      remedy:
        "This is not a disk fault. Allow larger files (LimitFSIZE= in a systemd unit, ulimit -f in a shell), " +
        "then start the node again.",
    };
  }
  return {
    code: FAILURE_CODE.diskError,
    file: path,
    offset: null,
    message: `${path}: ${message}`,
    remedy: REMEDIES[error.code] ?? CHECK,
  };
}
