/**
 * The interface of storage, as types. The log loop (src/log) is the only caller, from one thread.
 * The README beside this describes the contract; `openStorage` in open.ts opens it.
 */
import type { Disk } from "../base/disk.js";
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import type { Bytes, Checksum, Clock, Random } from "../base/ports.js";
import type { Entry, HardState, SnapshotMetadata } from "../raft/message/entry.js";

/** The identity of this data directory. Never changes; every file in it contains it. */
export interface Identity {
  /** 16 lowercase hex digits. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** 16 lowercase hex digits drawn when the directory was created. */
  readonly incarnation: string;
}

export const FAILURE_CODE = {
  /** The content of the disk is not what was written. Nothing was repaired or changed. */
  damaged: "DAMAGED",
  formatTooNew: "FORMAT_TOO_NEW",
  locked: "LOCKED",
  diskFull: "DISK_FULL",
  diskError: "DISK_ERROR",
  /** The caller closed the storage, or cancelled this snapshot; not a failure. */
  closed: "CLOSED",
} as const;
export type FailureCode = (typeof FAILURE_CODE)[keyof typeof FAILURE_CODE];

/** Why storage has stopped. Meant to be shown to the operator as it is. */
export interface StorageFailure {
  readonly code: FailureCode;
  /** The file or directory concerned. */
  readonly file: string;
  /** Bytes from the start of the file, if there is a position to report. */
  readonly offset: number | null;
  readonly message: string;
  /** A remedy for the operator. */
  readonly remedy: string;
}

export type StorageDone = (failure: StorageFailure | null) => void;

export interface StorageLimits {
  /**
   * Size of a preallocated segment, a multiple of 512. A larger batch grows a segment of its own.
   */
  readonly segmentBytes: number;
  /**
   * The next segment is created when the one being written is full to this share, 0 … 1. Many nodes
   * never write that much between two starts, and zero-filling takes longer than the rest of a
   * start.
   */
  readonly nextAtShare: number;
  /** A batch collects appends up to this many bytes; a single larger append is a batch alone. */
  readonly batchBytes: number;
  /**
   * On an idle log a batch of at most this many bytes is written while the caller waits, which
   * saves four changes of thread. The default is 0, never: a disk that stalls would block the event
   * loop, and with it the keep-alives, which need no disk.
   */
  readonly synchronousBytes: number;
  /** If that took longer, the disk is slow, and the next batches are written asynchronously. */
  readonly synchronousMs: number;
  /**
   * Zero-filling and snapshots are written in pieces of this size, each synced, a multiple of 512 …
   */
  readonly pieceBytes: number;
  /** … with this pause between two, unless the log is idle or will soon need the space. */
  readonly pauseMs: number;
  /**
   * The size of pieces while this node's log is not in use, at its start and until an installed
   * snapshot is complete, and of a segment that the log will soon need. There are no pauses then. A
   * multiple of 512.
   */
  readonly installPieceBytes: number;
}

export const DEFAULT_STORAGE_LIMITS: StorageLimits = {
  segmentBytes: 8 * 1024 * 1024,
  nextAtShare: 1 / 16,
  batchBytes: 1024 * 1024,
  synchronousBytes: 0,
  synchronousMs: 2,
  pieceBytes: 64 * 1024,
  pauseMs: 2,
  installPieceBytes: 256 * 1024,
};

/** For operators who prefer the lowest latency to surviving a stall of the disk. */
export const BLOCKING_STORAGE_LIMITS: StorageLimits = {
  ...DEFAULT_STORAGE_LIMITS,
  synchronousBytes: 64 * 1024,
};

export interface StorageOptions {
  readonly disk: Disk;
  /** Created if missing. Contains only storage's files. */
  readonly directory: string;
  readonly clock: Clock;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  /** A separate random stream: salts for checksums are drawn from it. */
  readonly random: Random;
  readonly limits: StorageLimits;
  /**
   * Called at most once, when storage fails after it was opened. Every call in progress and every
   * later one then fails with the same reason. The node must stop.
   */
  readonly onFatal: (failure: StorageFailure) => void;
}

/** The content of the directory. Everything in it is durable by the time it is returned. */
export interface Recovered {
  /** Null for an empty directory: then everything else is empty, and `initialize` comes first. */
  readonly identity: Identity | null;
  readonly hardState: HardState;
  /** The newest complete snapshot, or null. Read it with `openSnapshot`. */
  readonly snapshot: SnapshotMetadata | null;
  /** Contiguous from `snapshot.index + 1` (1 without one). Payloads have memory of their own. */
  readonly entries: readonly Entry[];
  /** The size of these entries on disk, with everything written between them. */
  readonly logBytes: number;
  /** Peers' incarnations as recorded, by node id. */
  readonly peers: ReadonlyMap<NodeId, string>;
  /**
   * The last entry that was known to be committed when the log was last written; the snapshot's at
   * least.
   */
  readonly committed: LogIndex;
  /**
   * For the operator's log: for example, a torn batch that was cut, or a damaged snapshot that was
   * skipped.
   */
  readonly notes: readonly string[];
}

export type OpenResult =
  | { readonly ok: true; readonly storage: Storage; readonly recovered: Recovered }
  | { readonly ok: false; readonly failure: StorageFailure };

/** One append. When it completes with null, all of it is durable. */
export interface AppendRequest {
  readonly hardState?: HardState;
  /** Drops the entries from this index on, before `entries` are added. */
  readonly truncateFrom?: LogIndex;
  /**
   * Contiguous; the first at most one past the last index. One at or below the last index replaces
   * the tail from there. Payloads must not be changed before the completion.
   */
  readonly entries: readonly Entry[];
  /** Known to be committed; at most the last index after this append. Never goes back. */
  readonly committed?: LogIndex;
}

export interface Storage {
  /** Null until `initialize`. */
  readonly identity: Identity | null;
  /**
   * The last index of the log, with everything appended so far, durable or not; the snapshot's if
   * it is empty.
   */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Bytes of log written to disk since the directory was opened. */
  readonly writtenBytes: number;
  /** How many batches this directory's log has ever had, durable ones only. Never falls. */
  readonly batches: number;
  /** Bytes of log that were appended and are not durable yet; they are held in memory. */
  readonly pendingBytes: number;
  /** The newest durable snapshot. */
  readonly snapshot: SnapshotMetadata | null;

  /**
   * Gives an empty directory this identity. Durable when it completes; after a crash before that it
   * is still empty.
   */
  initialize(identity: Identity, done: StorageDone): void;

  /**
   * Durable when it completes. Calls complete in order, `recordPeer` included. With
   * `synchronousBytes` `done` may be called before `append` returns.
   */
  append(request: AppendRequest, done: StorageDone): void;

  /** A peer's incarnation, 16 hex digits. Replaces an earlier one of that peer. */
  recordPeer(peer: NodeId, incarnation: string, done: StorageDone): void;

  /**
   * Writes a snapshot of this node's own state at `metadata.index`, which the log contains (or has
   * contained). If a newer one exists when it is finished, it is dropped without an error. If the
   * disk is full, only the snapshot fails, with DISK_FULL, and its file is removed.
   */
  beginSnapshot(metadata: SnapshotMetadata): SnapshotSink;

  /**
   * Writes a snapshot received from the leader. When `finish` completes it is the newest one, and
   * the log continues after it: later entries stay if the log contains its (index, term), else the
   * whole log is dropped. `metadata.index` must be above the newest snapshot's. Nothing may be
   * appended between `finish` and its completion.
   */
  installSnapshot(metadata: SnapshotMetadata): SnapshotSink;

  /** The newest snapshot for reading; a reader keeps its file also when newer ones are written. */
  openSnapshot(done: (failure: StorageFailure | null, reader: SnapshotReader | null) => void): void;

  /** Waits for operations in progress, then releases the directory. No other call may follow. */
  close(done: () => void): void;
}

/** Identifies a snapshot's content, without its metadata. */
export interface SnapshotContent {
  readonly sizeBytes: number;
  /** CRC-32 of all of it. */
  readonly crc32: number;
}

/** One call at a time: the next only after the completion of the previous one. */
export interface SnapshotSink {
  /**
   * The content of all completed writes. The next write continues there, after a pause of any
   * length.
   */
  readonly taken: SnapshotContent;
  /** Any length; the bytes may be reused after the completion. The disk sets the pace. */
  write(bytes: Uint8Array, done: StorageDone): void;
  /** Completes when the snapshot is durable under its name. */
  finish(done: StorageDone): void;
  /** Cancels it and removes what was written. A write in progress then fails with CLOSED. */
  abort(): void;
}

export interface SnapshotReader {
  readonly metadata: SnapshotMetadata;
  /** As written into the sink. */
  readonly content: SnapshotContent;
  /**
   * The bytes from `offset` (0 … sizeBytes) to the end of the piece that contains it, in memory of
   * their own; empty at the end. Each piece is checked: one that differs from what was written is
   * DAMAGED.
   */
  read(
    offset: number,
    done: (failure: StorageFailure | null, bytes: Uint8Array | null) => void,
  ): void;
  /** Call it once, with no read in progress. */
  close(): void;
}
