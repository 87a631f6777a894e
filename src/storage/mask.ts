/**
 * Ensures that no batch contains a sector of zeros, by XORing the records with a mask byte. A zero
 * sector on disk then always means that the sector was never written. batch.ts decides what is
 * masked and records the mask in the header. README.md ("Masks") explains why masking is enough,
 * and docs/internals/adr/0005-no-zero-sector-on-disk.md discusses the alternatives.
 */
import type { Bytes } from "../base/ports.js";
import { SECTOR_BYTES } from "./layout.js";

/** The mask value that leaves the data unchanged. */
export const NO_MASK = 0;
export const LAST_MASK = 255;

/** Whether the concatenated parts have a sector in which every byte is `value`. */
export function hasSectorOf(parts: readonly Uint8Array[], value: number): boolean {
  let offset = 0;
  let differs = false;
  for (const part of parts) {
    let at = 0;
    while (at < part.length) {
      const end = Math.min(part.length, at + SECTOR_BYTES - (offset % SECTOR_BYTES));
      for (let n = at; !differs && n < end; n += 1) differs = part[n] !== value;
      offset += end - at;
      at = end;
      if (offset % SECTOR_BYTES !== 0) continue;
      if (!differs) return true;
      differs = false;
    }
  }
  return false;
}

/**
 * Returns the smallest mask that produces no zero sector. A sector becomes zero only if all of its
 * bytes equal the mask, so each sector rules out at most one mask. Returns `NO_MASK` if no mask
 * works, which can happen only with at least 256 deliberately crafted sectors.
 */
export function freeMask(parts: readonly Uint8Array[]): number {
  for (let mask = 1; mask <= LAST_MASK; mask += 1) if (!hasSectorOf(parts, mask)) return mask;
  return NO_MASK;
}

/** Masks in place; applying the same mask again restores the data. */
export function applyMask(bytes: Uint8Array, from: number, to: number, mask: number): void {
  for (let at = from; at < to; at += 1) bytes[at] = (bytes[at] as number) ^ mask;
}

/** Returns a masked copy, for data that must not be changed in place. */
export function maskedCopy(bytes: Uint8Array, mask: number, memory: Bytes): Uint8Array {
  // Do not use `slice`, because on a Buffer it returns a view of the same memory.
  const copy = memory.allocate(bytes.length);
  copy.set(bytes);
  applyMask(copy, 0, copy.length, mask);
  return copy;
}
