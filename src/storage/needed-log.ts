/**
 * Reads the log for recovery, without the segments that the snapshot covers if one of them is
 * damaged, unreadable or missing. Every segment begins with the hard state and the peers, so the
 * earlier segments contribute nothing but entries.
 */
import { DISK_ERROR_CODE } from "../base/disk.js";
import { batchRecords, readBatchHeader, readWholeBatch } from "./batch.js";
import { FAILURE_CODE } from "./contract.js";
import type { Coroutine } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { StorageError } from "./failure.js";
import { HEAD_BYTES } from "./layout.js";
import { type RecoveredLog, readLog } from "./log-reader.js";
import { segmentName } from "./names.js";
import { readRecords } from "./record.js";
import { readFile, readSegmentHead } from "./segment-file.js";

export interface NeededLog extends RecoveredLog {
  /** The segments that precede the recovered log, and that must be removed. */
  readonly skipped: readonly number[];
}

/**
 * `covered` is the index of the snapshot, or 0 if there is none.
 * @throws StorageError
 */
export function* readNeededLog(
  directory: DataDirectory,
  segments: readonly number[],
  covered: number,
): Coroutine<NeededLog> {
  try {
    // An intact log is kept whole, because the older snapshot needs it.
    return { ...(yield* readLog(directory, segments, covered)), skipped: [] };
  } catch (error) {
    if (!(error instanceof StorageError) || covered === 0) throw error;
    const { code, diskCode, file } = error.failure;
    const isUnreadable = diskCode === DISK_ERROR_CODE.io;
    if (code !== FAILURE_CODE.damaged && !isUnreadable) throw error;
    const first = yield* firstNeeded(directory, segments, covered);
    const skipped = segments.slice(0, first);
    const isSkipped = skipped.some(each => directory.file(segmentName(each)) === file);
    if (first === 0 || (isUnreadable && !isSkipped)) throw error;
    const log = yield* readLog(directory, segments.slice(first), covered);
    const note = `${error.failure.message}; the snapshot covers this part of the log, which was removed. Check the disk`;
    return { ...log, skipped, notes: [note, ...log.notes] };
  }
}

/** Returns the position in `segments` of the last segment that only covered entries precede. */
function* firstNeeded(
  directory: DataDirectory,
  segments: readonly number[],
  covered: number,
): Coroutine<number> {
  for (const [at, sequence] of [...segments.entries()].reverse()) {
    const bytes = yield* readFile(directory, directory.file(segmentName(sequence)));
    const start = startOf(directory, sequence, bytes);
    if (start !== null && start <= covered) return at;
  }
  return 0;
}

/**
 * Returns the index of the last entry before a segment, or null if it has no good first batch.
 * @throws StorageError if the header is damaged. The caller needs the segment in that case too.
 */
function startOf(directory: DataDirectory, sequence: number, bytes: Uint8Array): number | null {
  const { checksum } = directory;
  const { salt } = readSegmentHead(directory, sequence, bytes);
  const header = readBatchHeader(bytes, HEAD_BYTES, salt, checksum);
  if (header === null || readWholeBatch(bytes, HEAD_BYTES, header, checksum) === null) return null;
  const records = batchRecords(bytes, HEAD_BYTES, header, directory.bytes);
  let start: number | null = null;
  readRecords(records, 0, records.length, record => {
    if (record.type === "position") start ??= record.index;
  });
  return start;
}
