/**
 * The types of the storage interface. The only caller is the log loop (src/log), on one thread.
 * README.md describes the contract, and `openStorage` in open.ts is the entry point.
 */
import type { Disk, DiskErrorCode } from "../base/disk.js";
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import { SHARED_LIMITS } from "../base/limits.js";
import type { Bytes, Checksum, Clock, Random } from "../base/ports.js";
import type { Entry, HardState, SnapshotMetadata } from "../raft/message/entry.js";

/** The identity of this data directory. The identity never changes, and every file contains it. */
export interface Identity {
  /** 16 lowercase hex digits. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** 16 random lowercase hex digits, generated when the directory was created. */
  readonly incarnation: string;
}

export const FAILURE_CODE = {
  /**
   * The data on disk differs from what was written. Storage has not repaired or changed anything.
   */
  damaged: "DAMAGED",
  formatTooNew: "FORMAT_TOO_NEW",
  locked: "LOCKED",
  diskFull: "DISK_FULL",
  diskError: "DISK_ERROR",
  /**
   * The caller closed the storage or cancelled this snapshot. This code does not indicate a fault.
   */
  closed: "CLOSED",
} as const;
export type FailureCode = (typeof FAILURE_CODE)[keyof typeof FAILURE_CODE];

/** The reason why storage has stopped. It can be shown to the operator unchanged. */
export interface StorageFailure {
  readonly code: FailureCode;
  /** The path of the affected file or directory. */
  readonly file: string;
  /** Bytes from the start of the file, if there is a position to report. */
  readonly offset: number | null;
  readonly message: string;
  /** A remedy for the operator. */
  readonly remedy: string;
  /** The disk's error, if a disk operation failed. */
  readonly diskCode?: DiskErrorCode;
}

export type StorageDone = (failure: StorageFailure | null) => void;

export interface StorageLimits {
  /**
   * The size of a preallocated segment, a multiple of 512. A batch that exceeds this size gets its
   * own, larger segment.
   */
  readonly segmentBytes: number;
  /**
   * The next segment is created when this fraction (0 to 1) of the current segment is full.
   * Creating it at startup would be wasteful. Zero-filling takes longer than the rest of startup,
   * and many nodes never write enough between restarts to need another segment.
   */
  readonly nextAtShare: number;
  /** A batch collects appends up to this many bytes. A larger append forms its own batch. */
  readonly batchBytes: number;
  /**
   * On an idle log, a batch of at most this size is written synchronously, which saves four thread
   * switches. The default of 0 disables synchronous writes, because a stalled disk would block the
   * event loop. A blocked loop cannot even answer keep-alives, which normally do not depend on the
   * disk.
   */
  readonly synchronousBytes: number;
  /** If a synchronous write takes longer than this, the next batches are written asynchronously. */
  readonly synchronousMs: number;
  /** Zero-filling and snapshots are written in synced pieces of this size, a multiple of 512. */
  readonly pieceBytes: number;
  /**
   * The gap between two pieces. The gap is skipped if the log is idle or will soon need the
   * segment that is being zero-filled.
   */
  readonly gapMs: number;
  /**
   * The piece size for writes without gaps, a multiple of 512. It applies at startup, while a
   * snapshot is being installed, and when zero-filling a segment that the log will soon need.
   */
  readonly installPieceBytes: number;
  /**
   * How much more than the snapshot the caller lets the log grow while it writes a snapshot. The
   * log that is held for lagging members must be allowed to be longer than that.
   */
  readonly maxLeadBytes: number;
  /**
   * The log is cheaper to send than a snapshot up to this multiple of the snapshot's size. Under
   * load, a snapshot is followed by about as much log again.
   */
  readonly logPerSnapshot: number;
}

export const DEFAULT_STORAGE_LIMITS: StorageLimits = {
  segmentBytes: 8 * 1024 * 1024,
  nextAtShare: 1 / 16,
  batchBytes: 1024 * 1024,
  synchronousBytes: 0,
  synchronousMs: 2,
  pieceBytes: 64 * 1024,
  gapMs: 2,
  installPieceBytes: 256 * 1024,
  maxLeadBytes: SHARED_LIMITS.snapshotLeadBytes,
  logPerSnapshot: 2,
};

/**
 * Limits that enable synchronous writes. They give the lowest latency, but a stalled disk then
 * blocks the whole node.
 */
export const BLOCKING_STORAGE_LIMITS: StorageLimits = {
  ...DEFAULT_STORAGE_LIMITS,
  synchronousBytes: 64 * 1024,
};

export interface StorageOptions {
  readonly disk: Disk;
  /** The data directory, which is created if it is missing. It contains only storage's files. */
  readonly directory: string;
  readonly clock: Clock;
  readonly bytes: Bytes;
  readonly checksum: Checksum;
  /** A separate random stream, used for checksum salts. */
  readonly random: Random;
  readonly limits: StorageLimits;
  /**
   * Called at most once, when storage fails after it was opened. All calls in progress and all
   * later calls then fail with the same reason. The node must stop.
   */
  readonly onFatal: (failure: StorageFailure) => void;
  /**
   * The size of the end of the log that recovery returns in memory, apart from uncommitted entries.
   * By default, recovery returns the whole log after the snapshot.
   */
  readonly tailBytes?: number;
  /** True if the other members are lost, although the recovered configuration still lists them. */
  readonly hasLostPeers?: boolean;
  /** Receives warnings for the operator's log. */
  readonly onNote?: (message: string) => void;
}

/** The content of the directory. Everything in it is durable by the time it is returned. */
export interface Recovered {
  /**
   * The directory's identity, or null if the directory is empty. For an empty directory, all other
   * fields are empty too, and `initialize` must be called before anything else.
   */
  readonly identity: Identity | null;
  readonly hardState: HardState;
  /** The newest complete snapshot, or null. Read it with `openSnapshot`. */
  readonly snapshot: SnapshotMetadata | null;
  /**
   * The entry before `entries`. The entries from the snapshot up to this entry are committed and
   * verified, but are only on disk. Read them with `openCursor`.
   */
  readonly stored: { readonly index: LogIndex; readonly term: Term };
  /** The end of the log, contiguous from `stored.index + 1`. The payloads are copies. */
  readonly entries: readonly Entry[];
  /** All configuration entries after the snapshot, whether or not they are in `entries`. */
  readonly configurations: readonly Entry[];
  /** The size on disk of the log after the snapshot. */
  readonly logBytes: number;
  /** The recorded incarnation of each peer, by node id. */
  readonly peers: ReadonlyMap<NodeId, string>;
  /**
   * The index of the last entry that was known to be committed when the log was last written. It is
   * at least `stored.index`.
   */
  readonly committed: LogIndex;
  /**
   * Messages for the operator's log, for example that a torn batch was discarded or a damaged
   * snapshot was skipped.
   */
  readonly notes: readonly string[];
}

export type OpenResult =
  | { readonly ok: true; readonly storage: Storage; readonly recovered: Recovered }
  | { readonly ok: false; readonly failure: StorageFailure };

/**
 * The data for one append. All of the data is durable when the append completes without a failure.
 */
export interface AppendRequest {
  readonly hardState?: HardState | null;
  /** Drops the entries from this index on, before `entries` are added. */
  readonly truncateFrom?: LogIndex | null;
  /**
   * Contiguous entries. The first index must be at most the log's last index plus one. If the log
   * already contains that index, the new entries replace the log from there on. Payloads must not
   * be modified until the append completes.
   */
  readonly entries: readonly Entry[];
  /**
   * The commit index. It must not exceed the log's last index after this append, and must never
   * decrease.
   */
  readonly committed?: LogIndex;
}

export interface Storage {
  /** The directory's identity, or null until `initialize` is called on an empty directory. */
  readonly identity: Identity | null;
  /**
   * The last index appended so far, durable or not. If the log is empty, this is the snapshot's
   * index.
   */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The commit index in the last durable batch. A cursor can read the entries up to it. */
  readonly committed: number;
  /** Bytes of log written to disk since the directory was opened. */
  readonly writtenBytes: number;
  /** Grows like `writtenBytes`, and also by the unused ends of the segments. */
  readonly endOffset: number;
  /** A moving average of the time in which a small batch becomes durable. */
  readonly syncMs: number;
  /** The number of durable batches ever written to this directory's log. Never decreases. */
  readonly batches: number;
  /** Bytes of log that have been appended but are not durable yet. They are held in memory. */
  readonly pendingBytes: number;
  /** The newest durable snapshot. */
  readonly snapshot: SnapshotMetadata | null;
  /** An estimate of the free space that is needed for a new snapshot and the log. */
  readonly neededBytes: number;
  /** The number of damaged files that were found since the directory was opened. */
  readonly damagedFiles: number;
  /** True while a damaged file that the next start would read has not been replaced. */
  readonly isDamaged: boolean;
  /** True if the newest snapshot is damaged. A new snapshot may then have the same index. */
  readonly isSnapshotDamaged: boolean;
  /**
   * The lowest index after which the log is readable and cheaper to send than a snapshot, or
   * infinity.
   */
  readonly recentBase: number;

  /** Returns null if the log does not contain the entry. */
  termAt(index: LogIndex): Term | null;

  /**
   * Opens a cursor, which keeps the entries after the index on disk. With `reusesMemory`, each read
   * may overwrite the payloads that earlier reads have returned.
   */
  openCursor(after: LogIndex, reusesMemory?: boolean): LogCursor;

  /**
   * Initialises an empty directory with this identity, durably. After a crash before completion,
   * the directory still counts as empty.
   */
  initialize(identity: Identity, done: StorageDone): void;

  /**
   * Appends to the log, and calls `done` when the data is durable. Calls of `append` and
   * `recordPeer` complete in the order in which they were made. If `synchronousBytes` is set,
   * `done` may be called before `append` returns.
   */
  append(request: AppendRequest, done: StorageDone): void;

  /** Records a peer's incarnation (16 hex digits), replacing any earlier record for that peer. */
  recordPeer(peer: NodeId, incarnation: string, done: StorageDone): void;

  /**
   * Writes a snapshot of this node's own state at `metadata.index`. The log must contain that index
   * or must once have contained it. If a newer snapshot exists by the time this snapshot finishes,
   * this snapshot is dropped without an error. If the disk is full even without the older
   * snapshot, the snapshot fails with DISK_FULL and its file is removed, but storage keeps running.
   */
  beginSnapshot(metadata: SnapshotMetadata): SnapshotSink;

  /**
   * Writes a snapshot received from the leader. `metadata.index` must be above the newest
   * snapshot's index. When `finish` completes, the received snapshot is the newest snapshot and the
   * log continues after it. If the log contains an entry with the snapshot's index and term, the
   * entries after that index are kept. Otherwise the whole log is dropped. Nothing may be appended
   * while `finish` is in progress. `sizeBytes` is only used to report how much space is needed.
   */
  installSnapshot(metadata: SnapshotMetadata, sizeBytes?: number): SnapshotSink;

  /** Opens the newest snapshot. The reader stays valid even if newer snapshots are written. */
  openSnapshot(done: (failure: StorageFailure | null, reader: SnapshotReader | null) => void): void;

  /**
   * Slowly verifies the files that the next start would read. Damage does not stop the storage. It
   * sets `isDamaged`, and the caller then calls `repair`. Run one verification at a time.
   */
  verify(done: () => void): void;

  /** Reports a failed read of a snapshot. Returns true if the failure is damage, as `verify` finds. */
  snapshotFailed(failure: StorageFailure): boolean;

  /**
   * Takes the next step towards dropping the damaged files. Call it repeatedly while `isDamaged` is
   * true. Returns an index if the repair is waiting for a new snapshot at or after that index.
   */
  repair(): LogIndex | null;

  /** Waits for operations in progress, then releases the directory. No other call may follow. */
  close(done: () => void): void;
}

/** Reads entries that are no longer in memory. Their payloads keep their segment in memory. */
export interface LogCursor {
  /**
   * The index after which the cursor can read. It becomes infinity if storage stops keeping the
   * entries, because they are too many, the disk is full or a segment is damaged.
   */
  readonly base: number;
  /**
   * Reads durable entries from `from` up to at most `last` and `maxBytes`, but at least one entry.
   * The result is empty after a failure, which does not stop the storage, or if `base` has passed
   * the entries. `done` may be called before `read` returns. Make one call at a time.
   */
  read(
    from: LogIndex,
    last: LogIndex,
    maxBytes: number,
    done: (failure: StorageFailure | null, entries: readonly Entry[]) => void,
  ): void;
  /** Releases the entries up to `after`. */
  advance(after: LogIndex): void;
  /** Releases all entries. A read in progress still completes. */
  close(): void;
}

/** Identifies a snapshot's content, without its metadata. */
export interface SnapshotContent {
  readonly sizeBytes: number;
  /** The CRC-32 of the whole content. */
  readonly crc32: number;
}

/** Writes a snapshot. Each call must complete before the next call is made. */
export interface SnapshotSink {
  /**
   * The size and checksum of the content written so far. The next write continues from that point,
   * however long the caller waits.
   */
  readonly taken: SnapshotContent;
  /**
   * Writes any number of bytes. The buffer may be reused after completion. Urgent bytes go to the
   * disk in one write, instead of in pieces with gaps.
   */
  write(bytes: Uint8Array, done: StorageDone, isUrgent?: boolean): void;
  /** Completes when the snapshot is durable under its final name. */
  finish(done: StorageDone): void;
  /** Cancels the snapshot and removes its file. A write in progress then fails with CLOSED. */
  abort(): void;
}

export interface SnapshotReader {
  readonly metadata: SnapshotMetadata;
  /** The size and checksum of the content that was written to the sink. */
  readonly content: SnapshotContent;
  /** If set, each read may overwrite the result of the previous read. */
  reusesMemory?: boolean;
  /**
   * Returns a copy of the bytes from `offset` (0 to `sizeBytes`) to the end of the piece that
   * contains that offset, and as many further pieces as fit `maxBytes`. The result is empty at the
   * end of the snapshot. A piece that fails its checksum is reported as DAMAGED.
   */
  read(
    offset: number,
    done: (failure: StorageFailure | null, bytes: Uint8Array | null) => void,
    maxBytes?: number,
  ): void;
  /** Closes the reader. Call this once, when no read is in progress. */
  close(): void;
}
