/**
 * Functions on byte strings, which is how keys and values are represented. A byte string has one
 * code unit (0–255) per byte. The `Bytes` port in ports.ts converts text to byte strings.
 */

/**
 * The smallest byte string that is greater than every string with this prefix, for use as the
 * exclusive end of a range. Returns null if there is none, because the prefix is empty or consists
 * only of 0xff.
 */
export function prefixEnd(prefix: string): string | null {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const unit = prefix.charCodeAt(i);
    if (unit < 0xff) return prefix.slice(0, i) + String.fromCharCode(unit + 1);
  }
  return null;
}
