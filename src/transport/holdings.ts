/**
 * Counts the bytes that the streams of one connection hold in memory. When the total exceeds a
 * limit, the streams that hold the most are evicted. Small calls, such as keep-alives, therefore
 * never fail because of the limit.
 */

/**
 * Amounts below this size are not counted, to keep small calls fast. The uncounted memory stays
 * bounded, because the number of calls has its own limit.
 */
const COUNTED_BYTES = 4 * 1024;

export interface HoldingsOptions<Holder> {
  readonly limitBytes: number;
  /** If true, the largest holder is neither counted nor evicted, so it may have any size. */
  readonly sparesLargest: boolean;
  /** Evicts a holder. The callback must release the holder's memory. */
  readonly evict: (holder: Holder) => void;
}

export class Holdings<Holder> {
  readonly #options: HoldingsOptions<Holder>;
  readonly #bytes = new Map<Holder, number>();
  #totalBytes = 0;

  constructor(options: HoldingsOptions<Holder>) {
    this.#options = options;
  }

  /**
   * Records the current size of `holder`. An increase may evict this holder or any other holder.
   */
  set(holder: Holder, bytes: number): void {
    const counted = bytes < COUNTED_BYTES ? 0 : bytes;
    if (counted === 0 && this.#totalBytes === 0) return;
    const growth = counted - (this.#bytes.get(holder) ?? 0);
    this.#totalBytes += growth;
    if (counted === 0) this.#bytes.delete(holder);
    else this.#bytes.set(holder, counted);
    while (growth > 0 && this.exceeds(this.#options.limitBytes)) {
      const largest = this.#largestBesides(this.#spared()) as Holder;
      this.set(largest, 0);
      this.#options.evict(largest);
    }
  }

  exceeds(limitBytes: number): boolean {
    if (this.#totalBytes <= limitBytes) return false;
    const spared = this.#spared();
    return spared === null || this.#totalBytes - (this.#bytes.get(spared) ?? 0) > limitBytes;
  }

  #spared(): Holder | null {
    return this.#options.sparesLargest ? this.#largestBesides(null) : null;
  }

  #largestBesides(excluded: Holder | null): Holder | null {
    let largest: Holder | null = null;
    let largestBytes = 0;
    for (const [holder, bytes] of this.#bytes) {
      if (bytes < largestBytes || holder === excluded) continue;
      largest = holder;
      largestBytes = bytes;
    }
    return largest;
  }
}
