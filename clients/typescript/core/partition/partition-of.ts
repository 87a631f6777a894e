/** Maps keys to partitions, with the same result as the other clients. */
import { LIMITS } from "holdfast-protocol";
import { invalid } from "../arguments.js";
import { bytesOf, type Key } from "../protocol/text.js";

/** The polynomial of CRC-32 (IEEE), with its bits reversed. Browsers have no `zlib.crc32`. */
const POLYNOMIAL = 0xedb88320;

export function checkCount(count: number): void {
  if (!Number.isInteger(count) || count < 1 || count > LIMITS.partitionsPerSet)
    throw invalid("count", "an integer from 1 to 8,192");
}

/** Returns the CRC-32 of `key` modulo `count`. A string is encoded as UTF-8. */
export function partitionOf(key: Key, count: number): number {
  checkCount(count);
  if (typeof key !== "string" && !(key instanceof Uint8Array))
    throw invalid("key", "a string or a Uint8Array");
  let crc = ~0;
  for (const byte of bytesOf(key)) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  }
  return (~crc >>> 0) % count;
}
