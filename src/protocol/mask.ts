/** The masking of WebSocket payloads (RFC 6455, section 5.3), which `ws` does byte by byte. */

/** Below this length, creating a view of words costs more than it saves. */
const WORDWISE_BYTES = 128;

/** The key in this machine's byte order, rotated to match the first aligned word. */
const KEY_WORD = /* @__PURE__ */ new Int32Array(1);

/**
 * Masks or unmasks `bytes` from `start` to `end` in place. `key` holds the four bytes of the
 * masking key, with the first byte in its lowest bits.
 */
export function applyMask(bytes: Uint8Array, start: number, end: number, key: number): void {
  let at = start;
  if (end - start >= WORDWISE_BYTES) {
    at += -(bytes.byteOffset + start) & 3;
    maskBytes(bytes, start, at, key, 0);
    KEY_WORD[0] = 0;
    maskBytes(new Uint8Array(KEY_WORD.buffer), 0, 4, key, at - start);
    const words = new Int32Array(bytes.buffer, bytes.byteOffset + at, 4 * ((end - at) >>> 4));
    maskWords(words, KEY_WORD[0]);
    at += words.byteLength;
  }
  maskBytes(bytes, at, end, key, at - start);
}

/** `position` is the offset of `start` within the payload. */
function maskBytes(
  bytes: Uint8Array,
  start: number,
  end: number,
  key: number,
  position: number,
): void {
  for (let at = start; at < end; at++)
    bytes[at] = (bytes[at] as number) ^ (key >> (8 * ((position + at - start) & 3)));
}

/** Four words in each step more than double the speed. Their number must be a multiple of four. */
function maskWords(words: Int32Array, word: number): void {
  for (let at = 0, { length } = words; at < length; at += 4) {
    words[at] = (words[at] as number) ^ word;
    words[at + 1] = (words[at + 1] as number) ^ word;
    words[at + 2] = (words[at + 2] as number) ^ word;
    words[at + 3] = (words[at + 3] as number) ^ word;
  }
}
