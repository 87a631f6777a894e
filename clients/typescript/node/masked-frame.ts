/** Builds long WebSocket frames (RFC 6455), because `ws` would mask them byte by byte. */
import { randomInt } from "node:crypto";
import type { Writable } from "node:stream";
import { applyMask } from "holdfast-protocol";

/** Shorter payloads are left to `ws`. */
export const LONG_PAYLOAD_BYTES = 1024;

const FINAL_BINARY = 0x82;
const MASKED = 0x80;

/**
 * The memory of a frame that has been written, which all connections share. V8 collects the whole
 * heap after some megabytes of new buffers, which costs an application more than the encoding does.
 */
let spare: Buffer | null = null;
const MAX_SPARE_BYTES = 2 * 1024 * 1024;

/** Writes a client's binary frame. `payload` must have at least `LONG_PAYLOAD_BYTES`. */
export function writeMaskedFrame(stream: Writable, payload: Uint8Array): void {
  const { length } = payload;
  const isShort = length <= 0xffff;
  const payloadAt = isShort ? 8 : 14;
  const key = randomInt(2 ** 32) | 0;
  const size = payloadAt + length;
  const memory = spare !== null && spare.length >= size ? spare : Buffer.allocUnsafe(size);
  spare = null;
  // Every byte of the frame is overwritten below.
  const frame = memory.subarray(0, size);
  frame[0] = FINAL_BINARY;
  frame[1] = MASKED | (isShort ? 126 : 127);
  if (isShort) frame.writeUInt16BE(length, 2);
  else frame.writeBigUInt64BE(BigInt(length), 2);
  frame.writeInt32LE(key, payloadAt - 4);
  frame.set(payload, payloadAt);
  applyMask(frame, payloadAt, frame.length, key);
  stream.write(frame, error => {
    const isLargest = memory.length > (spare?.length ?? 0);
    if (!error && isLargest && memory.length <= MAX_SPARE_BYTES) spare = memory;
  });
}
