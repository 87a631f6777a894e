/**
 * Scans one segment for its chain of good batches, and classifies whatever follows the chain. A
 * torn batch is a normal result of a crash, whereas damage is anything that a crash cannot explain.
 * The scan has no side effects, and recovery checks the later segments.
 */
import type { Checksum } from "../base/ports.js";
import {
  BATCH_HEADER_BYTES,
  BATCH_TRAILER_BYTES,
  type BatchHeader,
  readBatchHeader,
  readWholeBatch,
} from "./batch.js";
import { HEAD_BYTES, isZero, SECTOR_BYTES } from "./layout.js";

/**
 * The last good batch so far. It is null until the first batch of the oldest segment has been read.
 */
export interface Chain {
  readonly number: number;
  readonly crc: number;
}

export type Ending =
  /** The rest of the file contains only zeros. */
  | { readonly kind: "clean"; readonly at: number }
  /**
   * A batch that may have been torn by a crash. It counts as torn only if there is no good batch at
   * or after `searchFrom`.
   */
  | {
      readonly kind: "torn";
      readonly at: number;
      readonly searchFrom: number;
      readonly why: string;
      /** True if the file ends inside the batch. */
      readonly isCutOff?: true;
    }
  | { readonly kind: "damaged"; readonly at: number; readonly why: string }
  /** A good batch that does not follow the previous batch in the chain. */
  | { readonly kind: "gap"; readonly at: number; readonly why: string };

export interface ScannedSegment {
  readonly chain: Chain | null;
  /** Bytes from the start of the file to the end of the last good batch. */
  readonly end: number;
  readonly ending: Ending;
}

/** Calls `take` with the position of each good batch. */
export function scanSegment(
  bytes: Uint8Array,
  salt: number,
  start: Chain | null,
  checksum: Checksum,
  take: (at: number, header: BatchHeader) => void,
): ScannedSegment {
  let chain = start;
  let at = HEAD_BYTES;
  for (;;) {
    const header = readBatchHeader(bytes, at, salt, checksum);
    const crc = header === null ? null : readWholeBatch(bytes, at, header, checksum);
    if (header === null || crc === null) {
      return { chain, end: at, ending: classify(bytes, at, header) };
    }
    const follows =
      chain === null || (header.number === chain.number + 1 && header.previousCrc === chain.crc);
    if (!follows) {
      const why = `batch ${header.number} does not follow the one before it`;
      return { chain, end: at, ending: { kind: "gap", at, why } };
    }
    take(at, header);
    chain = { number: header.number, crc };
    at += header.length;
  }
}

/** Classifies the first bad batch, which is at offset `at`. README.md explains each rule. */
function classify(bytes: Uint8Array, at: number, header: BatchHeader | null): Ending {
  const size = bytes.length;
  if (isZero(bytes, at, size)) return { kind: "clean", at };
  if (size - at < SECTOR_BYTES) {
    return cutOff(at, size, "the file ends inside its first sector");
  }
  const next = at + SECTOR_BYTES;
  if (isZero(bytes, at, next)) {
    return { kind: "torn", at, searchFrom: next, why: "its first sector was never written" };
  }
  if (header === null) {
    return { kind: "damaged", at, why: "the batch header is corrupt" };
  }
  const end = at + header.length;
  if (end > size) return cutOff(at, size, "its trailer is missing");
  if (isZero(bytes, end - BATCH_TRAILER_BYTES, end)) {
    return { kind: "torn", at, searchFrom: end, why: "its trailer was never written" };
  }
  if (!header.hasZeroSector && findZeroSector(bytes, at, end)) {
    return { kind: "torn", at, searchFrom: end, why: "a sector of it was never written" };
  }
  return { kind: "damaged", at, why: `batch ${header.number} fails its checksum` };
}

function cutOff(at: number, size: number, why: string): Ending {
  return { kind: "torn", at, searchFrom: size, why, isCutOff: true };
}

function findZeroSector(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at += SECTOR_BYTES) {
    if (isZero(bytes, at, at + SECTOR_BYTES)) return true;
  }
  return false;
}

/**
 * Searches every sector from offset `from` on for a good batch. Returns the offset of the first
 * match, or -1 if there is none.
 */
export function findBatch(
  bytes: Uint8Array,
  from: number,
  salt: number,
  checksum: Checksum,
): number {
  for (let at = from; at + BATCH_HEADER_BYTES <= bytes.length; at += SECTOR_BYTES) {
    const header = readBatchHeader(bytes, at, salt, checksum);
    if (header === null) continue;
    if (readWholeBatch(bytes, at, header, checksum) !== null) return at;
  }
  return -1;
}
