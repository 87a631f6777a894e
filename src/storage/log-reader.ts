/**
 * Reads all segments in order into a Replay. This file also applies the part of the torn-batch rule
 * that spans segments. A crash can tear only the last batch, so if a bad batch is followed by a
 * good batch in any segment, the log is damaged.
 */
import { type LogIndex, logIndex } from "../base/ids.js";
import { BATCH_HEADER_BYTES, type BatchHeader, batchRecords } from "./batch.js";
import type { Coroutine } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import { HEAD_BYTES, isZero } from "./layout.js";
import { segmentName } from "./names.js";
import { readRecords } from "./record.js";
import { Replay } from "./replay.js";
import { type Chain, type Ending, findBatch, scanSegment } from "./scan.js";
import { readFile, readSegmentHead, type SegmentHead } from "./segment-file.js";
import type { SegmentPlace } from "./wal.js";

interface LoadedSegment extends SegmentHead {
  readonly sequence: number;
  readonly path: string;
  readonly bytes: Uint8Array;
}

interface TornBatch {
  readonly path: string;
  readonly at: number;
  readonly why: string;
}

export interface LastSegment {
  readonly sequence: number;
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly end: number;
}

export interface RecoveredLog {
  readonly replay: Replay;
  readonly chain: Chain | null;
  /** The segments that contain a good batch, in ascending order. */
  readonly places: readonly SegmentPlace[];
  /**
   * The size on disk of the log, starting at the first batch that contains an entry above
   * `keepAfter`.
   */
  readonly keptBytes: number;
  /**
   * The last segment in `places`, or the first segment if no segment contains a good batch. The
   * segment's content is valid up to `end`.
   */
  readonly last: LastSegment;
  readonly notes: readonly string[];
}

/**
 * Reads the log. See Replay for the meaning of `keepAfter`.
 * @throws StorageError
 */
export function* readLog(
  directory: DataDirectory,
  segments: readonly number[],
  keepAfter: number,
): Coroutine<RecoveredLog> {
  const reader = new LogReader(directory, logIndex(keepAfter));
  let expected = segments[0] ?? 1;
  if (segments.length === 0) throw missing(directory, expected);
  for (const sequence of segments) {
    if (sequence !== expected) throw missing(directory, expected);
    expected += 1;
    const path = directory.file(segmentName(sequence));
    const bytes = yield* readFile(directory, path, reader.takeSpare());
    reader.take({ sequence, path, bytes, ...readSegmentHead(directory, sequence, bytes) });
  }
  return reader.result();
}

function missing(directory: DataDirectory, sequence: number): StorageError {
  const file = directory.file(segmentName(sequence));
  return new StorageError(damaged(file, null, "the file is missing from the log"));
}

/**
 * Returns an error if the log runs into the end of a file that is shorter than it was created. No
 * crash shortens a file. A file that has lost only unused space still contains the whole log.
 */
function truncation(segment: LoadedSegment, ending: Ending): StorageError | null {
  const { bytes, path, sizeBytes } = segment;
  const reachesEnd = ending.kind === "torn" ? ending.isCutOff === true : ending.at === bytes.length;
  if (!reachesEnd || bytes.length >= sizeBytes) return null;
  const what = `the file was truncated from ${sizeBytes} to ${bytes.length} bytes`;
  return new StorageError(damaged(path, ending.at, what));
}

class LogReader {
  readonly #directory: DataDirectory;
  readonly #replay: Replay;
  readonly #places: SegmentPlace[] = [];
  /** The segments in memory, oldest first, each with the highest index that it contains. */
  readonly #loaded: { readonly bytes: Uint8Array; highest: number }[] = [];
  #chain: Chain | null = null;
  #keptBytes = 0;
  #offset = 0;
  #last: LastSegment | null = null;
  /** The first bad batch. It counts as torn unless a good batch follows it. */
  #torn: TornBatch | null = null;
  /** A truncation that later segments have not shown to be harmless. */
  #truncation: StorageError | null = null;

  constructor(directory: DataDirectory, keepAfter: LogIndex) {
    this.#directory = directory;
    this.#replay = new Replay(keepAfter);
  }

  /** Returns the memory of a segment to which neither the last segment nor a kept entry refers. */
  takeSpare(): Uint8Array | undefined {
    const [oldest] = this.#loaded;
    if (oldest === undefined || oldest.bytes === this.#last?.bytes) return undefined;
    const firstKept = this.#replay.entries[0]?.index ?? Number.POSITIVE_INFINITY;
    return oldest.highest < firstKept ? this.#loaded.shift()?.bytes : undefined;
  }

  take(segment: LoadedSegment): void {
    // After a rollback, an earlier release shrinks the last segment without changing its header,
    // and may then fill it completely. The next segment that it creates has no recorded size.
    if (segment.sizeBytes === 0) this.#truncation = null;
    if (this.#torn !== null) {
      this.#checkBehindTorn(segment);
      return;
    }
    const { path, sequence, bytes, salt } = segment;
    const { checksum } = this.#directory;
    this.#replay.startSegment();
    const loaded = { bytes, highest: 0 };
    this.#loaded.push(loaded);
    const takeBatch = (at: number, header: BatchHeader): void => {
      this.#takeBatch(segment, at, header);
      loaded.highest = Math.max(loaded.highest, this.#replay.runs.lastIndex);
    };
    const { chain, end, ending } = scanSegment(bytes, salt, this.#chain, checksum, takeBatch);
    this.#chain = chain;
    this.#replay.trim(this.#directory.options.tailBytes ?? Number.POSITIVE_INFINITY);
    if (ending.kind === "gap") throw this.#gap(path, ending.at, ending.why);
    const hasBatch = end > HEAD_BYTES;
    const { segmentStart: startIndex, segmentStartTerm: startTerm } = this.#replay;
    if (hasBatch)
      this.#places.push({ sequence, path, startIndex, startTerm, offset: this.#offset });
    this.#offset += bytes.length;
    if (hasBatch || this.#last === null) this.#last = { sequence, path, bytes, end };
    if (ending.kind === "damaged") throw new StorageError(damaged(path, ending.at, ending.why));
    this.#truncation = (hasBatch ? null : this.#truncation) ?? truncation(segment, ending);
    if (ending.kind === "clean") return;
    const { at, searchFrom, why } = ending;
    this.#torn = { path, at, why };
    this.#checkNoBatch(path, findBatch(bytes, searchFrom, salt, checksum));
  }

  /** @throws StorageError */
  result(): RecoveredLog {
    if (this.#truncation !== null) throw this.#truncation;
    const notes: string[] = [];
    if (this.#torn !== null) {
      const { path, at, why } = this.#torn;
      notes.push(
        `${path}, offset ${at}: discarded a torn batch that was never acknowledged: ${why}`,
      );
    }
    const last = this.#last as LastSegment;
    return {
      replay: this.#replay,
      chain: this.#chain,
      places: this.#places,
      keptBytes: this.#keptBytes,
      last,
      notes,
    };
  }

  /**
   * Creates the error for a gap in the log. A gap at the start of a segment means that the end of
   * the previous segment is missing, so the error then names the previous segment.
   */
  #gap(path: string, at: number, why: string): StorageError {
    const last = this.#last;
    if (at > HEAD_BYTES || last === null) return new StorageError(damaged(path, at, why));
    const what = `the log ends here, but in ${path} ${why}`;
    return new StorageError(damaged(last.path, last.end, what));
  }

  /**
   * Checks a segment that comes after a torn batch. The log ends at the torn batch, so the segment
   * must never have been written.
   */
  #checkBehindTorn(segment: LoadedSegment): void {
    const { bytes, path, salt } = segment;
    this.#checkNoBatch(path, findBatch(bytes, HEAD_BYTES, salt, this.#directory.checksum));
    if (isZero(bytes, HEAD_BYTES, bytes.length)) return;
    const torn = this.#torn as TornBatch;
    throw new StorageError(damaged(torn.path, torn.at, `${torn.why}, and ${path} is not empty`));
  }

  #checkNoBatch(path: string, found: number): void {
    if (found < 0) return;
    const torn = this.#torn as TornBatch;
    const what = `${torn.why}, but a later batch is in ${path} at offset ${found}`;
    throw new StorageError(damaged(torn.path, torn.at, what));
  }

  #takeBatch(segment: LoadedSegment, at: number, header: BatchHeader): void {
    const body = batchRecords(segment.bytes, at, header, this.#directory.bytes);
    let records = 0;
    const bad = readRecords(body, 0, body.length, record => {
      records += 1;
      this.#replay.take(record);
    });
    const { isBeyondSnapshot, flaw } = this.#replay;
    if (isBeyondSnapshot) this.#keptBytes += header.length;
    if (flaw !== null) throw new StorageError(damaged(segment.path, at, flaw));
    if (bad !== null) {
      const place = at + BATCH_HEADER_BYTES + bad;
      throw new StorageError(damaged(segment.path, place, "the record is invalid"));
    }
    if (records !== header.records) {
      throw new StorageError(
        damaged(segment.path, at, "the batch's record count does not match its header"),
      );
    }
  }
}
