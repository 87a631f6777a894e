/**
 * The Disk port, which is the part of a file system that storage needs. It guarantees only what
 * POSIX does: written bytes are durable after a sync of the file, and a created, renamed or removed
 * name is durable after a sync of its directory. src/server/disk is the real implementation, and
 * src/testing/memory-disk injects faults. Every operation completes asynchronously and exactly
 * once, unless its name ends in "Now". A crashed or closed disk may never complete pending
 * operations.
 */

export const DISK_ERROR_CODE = {
  notFound: "NOT_FOUND",
  exists: "EXISTS",
  /** No space is left on the device, or the quota is used up. */
  full: "FULL",
  /** The process or the file system does not let the file grow further. */
  tooLarge: "TOO_LARGE",
  /** Another process holds the directory. */
  locked: "LOCKED",
  denied: "DENIED",
  /** The process or the system has reached its limit of open files and sockets. */
  descriptors: "DESCRIPTORS",
  /** The device failed, or any other error. Unsynced data may be lost. */
  io: "IO",
} as const;
export type DiskErrorCode = (typeof DISK_ERROR_CODE)[keyof typeof DISK_ERROR_CODE];

export interface DiskError {
  readonly code: DiskErrorCode;
  /** The file or directory concerned. */
  readonly path: string;
  /** The system's message. */
  readonly message: string;
}

export type DiskDone = (error: DiskError | null) => void;
/** `value` is null exactly when `error` is not. */
export type DiskResult<T> = (error: DiskError | null, value: T | null) => void;

/**
 * `read` opens an existing file for reading. `create` creates or truncates a file for reading and
 * writing. `createSynced` is like `create`, but optimised for many small writes that are each
 * synced.
 */
export type OpenMode = "read" | "create" | "createSynced";

/**
 * An open file. Positions and lengths are in bytes, up to 2^53-1. The buffers belong to the disk
 * until the completion.
 */
export interface DiskFile {
  readonly path: string;
  size(done: DiskResult<number>): void;
  /**
   * Fills `into` from `position`; the value is the number of bytes read, which is less only at the
   * end.
   */
  read(into: Uint8Array, position: number, done: DiskResult<number>): void;
  /**
   * Writes all parts one after the other from `position`. On failure any part of it may be written.
   */
  write(parts: readonly Uint8Array[], position: number, done: DiskDone): void;
  /** Makes everything durable that was written before the call (fdatasync). */
  sync(done: DiskDone): void;
  /** Writes, and syncs if the write has succeeded. */
  writeAndSync(parts: readonly Uint8Array[], position: number, done: DiskDone): void;
  /** Like `writeAndSync`, but blocks the calling thread. */
  writeAndSyncNow(parts: readonly Uint8Array[], position: number): DiskError | null;
  /** Call this once, when no operation is pending. It does not sync the file. */
  close(done: DiskDone): void;
}

export interface DirectoryLock {
  /** Call it once, with nothing in progress in the directory. */
  release(done: () => void): void;
}

export interface Disk {
  /**
   * Creates the directory and its parents; existing ones are no error. Durable when it completes.
   */
  makeDirectory(path: string, done: DiskDone): void;
  /** Locks the directory against every other process, until released or until this process dies. */
  lock(directory: string, done: DiskResult<DirectoryLock>): void;
  /** The names of the files in the directory, in no order. */
  list(directory: string, done: DiskResult<readonly string[]>): void;
  /** Makes the names in the directory durable. */
  syncDirectory(directory: string, done: DiskDone): void;
  open(path: string, mode: OpenMode, done: DiskResult<DiskFile>): void;
  /** Atomic; an existing file named `to` is replaced. Both are in the same directory. */
  rename(from: string, to: string, done: DiskDone): void;
  /** Removes the name; a process that has the file open can go on reading it. */
  remove(path: string, done: DiskDone): void;
}
