/** Prevents a small piece of input from keeping a much larger buffer in memory. */

/** A small chunk is copied if it is a view of a buffer that is larger than this size. */
const MAX_RETAINED_BYTES = 16 * 1024;

/** Copies `chunk` if it is a view that would keep a much larger buffer in memory. */
export const compact = (chunk: Buffer): Buffer =>
  chunk.buffer.byteLength > Math.max(MAX_RETAINED_BYTES, 2 * chunk.length)
    ? Buffer.from(chunk)
    : chunk;
