/** Encodes a number so that string order equals numeric order. */
export function eightBytes(number: number): string {
  const high = Math.floor(number / 0x1_0000_0000);
  const low = number >>> 0;
  return String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}
