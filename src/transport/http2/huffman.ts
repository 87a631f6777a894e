/**
 * The Huffman code of HPACK (RFC 7541, appendix B). The code is canonical, which means that codes
 * of equal length are consecutive in symbol order, so the lengths alone define it.
 */

/** The length of each byte's code in bits, as a digit in base 36. */
const LENGTHS =
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca" +
  "d67777777777777777777777878djde6f56565666577666567655677777fbeds" +
  "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn" +
  "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq";
const SHORTEST = 5;
const LONGEST = 30;
/**
 * The number of bits that one table lookup decodes. The codes of nearly all text characters fit
 * within this length.
 */
const QUICK_BITS = 8;

/** Bytes in the order of their codes. */
const SYMBOLS = new Uint8Array(256);
/** For each length, the first unused code, left-aligned in 32 bits. */
const ENDS = new Float64Array(LONGEST + 1);
/** For each length, the offset from a code to its index in `SYMBOLS`. */
const OFFSETS = new Int32Array(LONGEST + 1);
/** Maps the next bits to a code length and a byte, or to 0 if the code is longer. */
const QUICK = new Uint16Array(1 << QUICK_BITS);

let code = 0;
let place = 0;
for (let length = SHORTEST; length <= LONGEST; length += 1) {
  code *= 2;
  OFFSETS[length] = place - code;
  for (let byte = 0; byte < 256; byte += 1) {
    if (Number.parseInt(LENGTHS[byte] ?? "", 36) !== length) continue;
    SYMBOLS[place] = byte;
    const rest = QUICK_BITS - length;
    if (rest >= 0) QUICK.fill((length << 8) | byte, code << rest, (code + 1) << rest);
    place += 1;
    code += 1;
  }
  ENDS[length] = code * 2 ** (32 - length);
}

export const maxDecodedBytes = (encoded: number): number => Math.ceil((encoded * 8) / SHORTEST);

/**
 * Decodes `bytes` from `begin` to `end` into `text`, which must be large enough. Returns the
 * decoded length, or -1 if the input is invalid.
 */
export function decodeHuffman(bytes: Buffer, begin: number, end: number, text: Buffer): number {
  const endBit = end * 8;
  let written = 0;
  let bit = begin * 8;
  // Bits past the end of the input are read as 1, like padding.
  const byteAt = (at: number): number => (at < end ? (bytes[at] as number) : 0xff);
  while (bit < endBit) {
    const at = bit >>> 3;
    const skipped = bit & 7;
    const two = (byteAt(at) << 8) | byteAt(at + 1);
    const quick = QUICK[(two >>> (8 - skipped)) & 0xff] as number;
    let length = quick >>> 8;
    let byte = quick & 0xff;
    if (length === 0) {
      const four = (two << 16) | (byteAt(at + 2) << 8) | byteAt(at + 3);
      const bits = ((four << skipped) | (byteAt(at + 4) >>> (8 - skipped))) >>> 0;
      length = QUICK_BITS + 1;
      while (length <= LONGEST && bits >= (ENDS[length] as number)) length += 1;
      // A run of 1 bits is either padding, which is valid, or the EOS symbol, which is invalid.
      if (length > LONGEST) return endBit - bit < 8 ? written : -1;
      byte = SYMBOLS[(bits >>> (32 - length)) + (OFFSETS[length] as number)] as number;
    }
    bit += length;
    // The code extends past the end of the input, so the padding contains an invalid 0 bit.
    if (bit > endBit) return -1;
    text[written] = byte;
    written += 1;
  }
  return written;
}
