/**
 * Limits the size of a response by counting the strings whose length callers control, before each
 * item is built. The first item always fits. Once an item does not fit, no later item does.
 */
export class ByteBudget {
  readonly #limitBytes: number;
  #takenBytes = 0;
  #full = false;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** Returns false if this item, and therefore every later item, does not fit. */
  take(bytes: number): boolean {
    const isFirst = this.#takenBytes === 0;
    if (!isFirst && this.#takenBytes + bytes > this.#limitBytes) this.#full = true;
    if (this.#full) return false;
    this.#takenBytes += bytes;
    return true;
  }
}
