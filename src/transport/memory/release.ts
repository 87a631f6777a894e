/**
 * Frees buffers without waiting for the garbage collector. V8 collects the whole heap whenever
 * buffers have grown by 64 MiB, or much less on Node 24, even if they are all garbage. A
 * short-lived copy of each value therefore costs far more in collections than in copying.
 */

/** Freeing a smaller buffer costs more than it saves. */
const MIN_BYTES = 8 * 1024;

/** Node 20 lacks `transfer`, and leaves the buffer to the garbage collector. */
type Transferable = ArrayBufferLike & { transfer?(length: number): ArrayBuffer };

/**
 * Frees `bytes` unless it is only a part of its buffer. All views of it become empty. Never pass
 * an array that a socket or a file has not finished writing, because the system may be reading it.
 */
export function release(bytes: Uint8Array): void {
  if (bytes.length > MIN_BYTES && bytes.length === bytes.buffer.byteLength)
    (bytes.buffer as Transferable).transfer?.(0);
}

/** Copies the first `length` bytes. Unlike a part of Node's pool, a large copy can be released. */
export function releasableCopy(bytes: Uint8Array, length: number): Buffer {
  const copy = length > MIN_BYTES ? Buffer.allocUnsafeSlow(length) : Buffer.allocUnsafe(length);
  copy.set(bytes.subarray(0, length));
  return copy;
}
