/**
 * Creates segment files. A segment is zero-filled in the background before it gets its final name,
 * and is never reused. This file also copies the last segment during recovery.
 */
import type { DiskFile } from "../base/disk.js";
import type { Bytes } from "../base/ports.js";
import { type Coroutine, done, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { damaged, StorageError } from "./failure.js";
import {
  checkIdentity,
  FILE_KIND,
  HEAD_BYTES,
  HEAD_FIELDS_OFFSET,
  readHead,
  readUint53,
  roundUpToSector,
  sealHead,
  writeHead,
  writeUint53,
} from "./layout.js";
import { PART_SUFFIX, segmentName } from "./names.js";
import { lacksRoom, withAllRoom, withRoom } from "./room.js";

const SALT_OFFSET = HEAD_FIELDS_OFFSET + 8;
const SIZE_OFFSET = SALT_OFFSET + 4;
/**
 * The copy of the last segment that recovery makes gets only this many zero-filled pieces, to keep
 * startup fast.
 */
const SPARE_PIECES = 8;

const NO_NEXT_SEGMENT =
  "the disk is too full for the next segment of the log; enlarge the volume or free space on it " +
  "before the node has to stop";

export interface Segment {
  readonly sequence: number;
  readonly path: string;
  /** The initial value of every checksum in the segment. */
  readonly salt: number;
  /** The size of the segment, all of which was zero-filled in advance. */
  readonly sizeBytes: number;
  readonly file: DiskFile;
}

/**
 * Reports how urgently the log needs a segment that is being created. The urgency is checked before
 * each piece is written.
 */
export interface Haste {
  /** True if the segment is needed soon. Its pieces then take priority and have no gaps. */
  isUrgent(): boolean;
  /** True if the log cannot write until the segment exists. */
  isAwaited(): boolean;
  /** The bytes that the log has written since the last call, or has yet to write. */
  demandBytes(): number;
}

/**
 * The urgency for a node's first segment. That segment can be written in large pieces, because no
 * other write is in progress.
 */
export const AT_ONCE: Haste = {
  isUrgent: () => true,
  isAwaited: () => false,
  demandBytes: () => 0,
};

/**
 * If the log is waiting for a segment, the segment may be shortened to as little as this fraction
 * of its full size.
 */
const MIN_SHARE = 1 / 8;

/**
 * A piece of zeros is this many times as large as the log's demand. Each disk operation takes at
 * least one event-loop iteration, so with pieces of a fixed size, the busiest node would have the
 * slowest log. That node is the leader.
 */
const ZEROS_PER_DEMAND = 4;
/**
 * The largest piece of zeros while the log can still write, in multiples of `installPieceBytes`.
 */
const MAX_PIECES = 8;

/**
 * Creates the next segment. Returns null if the disk is full and the log does not need the segment
 * yet. The log then uses up its current segment, and a snapshot in progress can still finish.
 */
export function* createNextSegment(
  directory: DataDirectory,
  sequence: number,
  haste: Haste,
): Coroutine<Segment | null> {
  const create = (): Coroutine<Segment> => createSegment(directory, sequence, haste);
  if (haste.isAwaited()) return yield* withAllRoom(directory, create);
  try {
    return yield* withRoom(directory, create);
  } catch (error) {
    if (!lacksRoom(error)) throw error;
    // The file is missing if it could not even be created.
    const part = directory.file(segmentName(sequence)) + PART_SUFFIX;
    yield* done(end => directory.disk.remove(part, () => end(null)));
    directory.options.onNote?.(NO_NEXT_SEGMENT);
    return null;
  }
}

/**
 * Creates a segment and makes its name durable. The segment is shortened if the log is waiting for
 * it. The log may have to wait because large appends can fill a segment faster than the next
 * segment is zero-filled in small pieces.
 */
export function* createSegment(
  directory: DataDirectory,
  sequence: number,
  haste: Haste,
): Coroutine<Segment> {
  const { disk, limits } = directory;
  const path = directory.file(segmentName(sequence));
  const salt = directory.random.below(0x1_0000_0000);
  const file = yield* value<DiskFile>(end => disk.open(path + PART_SUFFIX, "createSynced", end));
  try {
    const sizeBytes = yield* fill(directory, file, HEAD_BYTES, limits.segmentBytes, haste);
    // The header comes last, because it records the size.
    const head = segmentHead(directory, sequence, { salt, sizeBytes });
    yield* directory.inBackground(haste.isUrgent(), writePiece(file, [head], 0));
    yield* done(end => disk.rename(path + PART_SUFFIX, path, end));
    yield* done(end => disk.syncDirectory(directory.path, end));
    return { sequence, path, salt, sizeBytes, file };
  } catch (error) {
    file.close(() => {});
    throw error;
  }
}

/**
 * Replaces a segment with a new file that contains only its valid part, which is `bytes` up to
 * `end`. After the process was killed, data in the old file may exist only in the page cache.
 * Copying the data makes it durable.
 */
export function* copySegment(
  directory: DataDirectory,
  sequence: number,
  bytes: Uint8Array,
  end: number,
): Coroutine<Segment> {
  const { disk, limits } = directory;
  const path = directory.file(segmentName(sequence));
  const spare = roundUpToSector(end) + SPARE_PIECES * limits.pieceBytes;
  const sizeBytes = Math.max(end, Math.min(limits.segmentBytes, spare));
  const { salt } = readSegmentHead(directory, sequence, bytes);
  const head = segmentHead(directory, sequence, { salt, sizeBytes });
  const file = yield* value<DiskFile>(opened =>
    disk.open(path + PART_SUFFIX, "createSynced", opened),
  );
  try {
    // Write everything as one piece. The node is still starting, so a large write delays no other
    // sync.
    yield* writePiece(file, [head, bytes.subarray(HEAD_BYTES, end)], 0);
    yield* fill(directory, file, end, sizeBytes, AT_ONCE);
    yield* done(renamed => disk.rename(path + PART_SUFFIX, path, renamed));
  } catch (error) {
    file.close(() => {});
    throw error;
  }
  return { sequence, path, salt, sizeBytes, file };
}

/**
 * Writes zeros from offset `from` to offset `to`, and returns the offset reached. It may stop early
 * if the log is waiting for the segment.
 */
function* fill(
  directory: DataDirectory,
  file: DiskFile,
  from: number,
  to: number,
  haste: Haste,
): Coroutine<number> {
  const { limits } = directory;
  const most = MAX_PIECES * limits.installPieceBytes;
  const least = Math.min(to, Math.max(from + limits.pieceBytes, roundUpToSector(to * MIN_SHARE)));
  const zeros = directory.bytes.allocate(limits.pieceBytes);
  let at = from;
  while (at < to) {
    // Use large pieces for an urgent segment. They fill the segment sooner, because on a busy
    // machine each piece has a start-up delay regardless of its size. Small pieces could cause a
    // chain of shortened segments, since each shortened segment leaves even less time to prepare
    // the next.
    const usual = haste.isUrgent() ? limits.installPieceBytes : limits.pieceBytes;
    const wanted = roundUpToSector(ZEROS_PER_DEMAND * haste.demandBytes());
    let end = Math.min(to, at + Math.max(usual, Math.min(wanted, most)));
    if (haste.isAwaited()) {
      // A backlog would fill a short segment at once. Each segment costs several syncs regardless
      // of its size, so a log that was behind would get slower, and never recover.
      const enough = Math.min(to, Math.max(least, wanted));
      if (at >= enough) return at;
      // The log is waiting for this segment and cannot write, so a large piece delays no other
      // write, unless a snapshot needs its turns.
      if (!directory.throttle.hasUrgent) end = Math.max(end, enough);
    }
    const write = writePiece(file, repeated(zeros, end - at), at);
    yield* directory.inBackground(haste.isUrgent(), write);
    at = end;
  }
  return at;
}

const repeated = (part: Uint8Array, bytes: number): Uint8Array[] =>
  Array.from({ length: Math.ceil(bytes / part.length) }, (_, n) =>
    part.subarray(0, bytes - n * part.length),
  );

export function* writePiece(
  file: DiskFile,
  parts: readonly Uint8Array[],
  position: number,
): Coroutine<void> {
  yield* done(end => file.writeAndSync(parts, position, end));
}

export interface SegmentHead {
  readonly salt: number;
  /** The size with which the file was created, or 0 if 0.7.0 or an earlier release created it. */
  readonly sizeBytes: number;
}

function segmentHead(directory: DataDirectory, sequence: number, fields: SegmentHead): Uint8Array {
  const head = directory.bytes.allocate(HEAD_BYTES);
  const view = writeHead(head, FILE_KIND.segment, directory.known);
  writeUint53(view, HEAD_FIELDS_OFFSET, sequence);
  view.setUint32(SALT_OFFSET, fields.salt, true);
  writeUint53(view, SIZE_OFFSET, fields.sizeBytes);
  sealHead(head, directory.checksum);
  return head;
}

/**
 * Checks a segment's header and returns its fields.
 * @throws StorageError DAMAGED or FORMAT_TOO_NEW
 */
export function readSegmentHead(
  directory: DataDirectory,
  sequence: number,
  bytes: Uint8Array,
): SegmentHead {
  const path = directory.file(segmentName(sequence));
  const view = readHead(path, bytes, FILE_KIND.segment, directory.checksum);
  if (directory.identity !== null) checkIdentity(path, view, directory.identity);
  if (readUint53(view, HEAD_FIELDS_OFFSET) !== sequence) {
    throw new StorageError(
      damaged(path, HEAD_FIELDS_OFFSET, "the segment's header does not match its file name"),
    );
  }
  return { salt: view.getUint32(SALT_OFFSET, true), sizeBytes: readUint53(view, SIZE_OFFSET) };
}

/**
 * Returns `length` bytes with any content, in the memory of `spare` if they fit. V8 collects the
 * whole heap after every 64 MiB of new buffers, which would dominate the time of a start.
 */
export const reusing = (
  memory: Bytes,
  spare: Uint8Array | undefined,
  length: number,
): Uint8Array =>
  spare !== undefined && spare.buffer.byteLength >= length
    ? new Uint8Array(spare.buffer, 0, length)
    : memory.allocate(length);

/**
 * Reads a whole file into memory. Use this only for files of bounded size. `spare` is the result of
 * an earlier call, and may be overwritten.
 */
export function* readFile(
  directory: DataDirectory,
  path: string,
  spare?: Uint8Array,
): Coroutine<Uint8Array> {
  const file = yield* value<DiskFile>(end => directory.disk.open(path, "read", end));
  try {
    const size = yield* value<number>(end => file.size(end));
    const bytes = reusing(directory.bytes, spare, size);
    const read = yield* value<number>(end => file.read(bytes, 0, end));
    return bytes.subarray(0, read);
  } finally {
    file.close(() => {});
  }
}
