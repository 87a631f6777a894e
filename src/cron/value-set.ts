/** The values of one field of an expression, as a bit set. */

/** The number of values per word. Two words hold the 60 seconds or minutes. */
const WORD = 30;

/** Returns the position of the lowest bit that is set. `bits` must not be 0. */
export const lowestBit = (bits: number): number => 31 - Math.clz32(bits & -bits);

/** A set of integers from 0 to 59. */
export class ValueSet {
  #low = 0;
  #high = 0;

  /** Adds every `step`th value from `first` to `last`. */
  addRange(first: number, last: number, step: number): void {
    for (let value = first; value <= last; value += step) {
      if (value < WORD) this.#low |= 1 << value;
      else this.#high |= 1 << (value - WORD);
    }
  }

  /** Returns the least value that is at least `value`, or null if there is none. */
  from(value: number): number | null {
    const low = value < WORD ? this.#low & (-1 << value) : 0;
    if (low !== 0) return lowestBit(low);
    const high = value < 2 * WORD ? this.#high & (-1 << Math.max(0, value - WORD)) : 0;
    return high === 0 ? null : WORD + lowestBit(high);
  }

  /** Returns the 31 values from `first` (0 or 1) as bits, with `first` as the lowest bit. */
  bitsFrom(first: 0 | 1): number {
    return ((this.#low >> first) | (this.#high << (WORD - first))) & 0x7fff_ffff;
  }

  *[Symbol.iterator](): Iterator<number> {
    for (let value = this.from(0); value !== null; value = this.from(value + 1)) yield value;
  }
}
