/**
 * Estimates which share of the old generation's pages its objects can use.
 *
 * The ratio of objects to pages is too low as an estimate, because a collection leaves gaps that
 * new objects fill. V8 adds a page only if an object fits no gap, however, so the ratio is accurate
 * while the pages are growing. The estimate is the best ratio since the last growth began.
 */

export interface OldSpace {
  readonly usedBytes: number;
  readonly pageBytes: number;
}

export class PageUse {
  #share = 1;
  #pageBytes = 0;
  /** True if the pages have grown since the last full collection. */
  #hasGrown = false;

  /** Call this after a minor collection, which moves objects to the old generation. */
  sample({ usedBytes, pageBytes }: OldSpace): number {
    const share = usedBytes / pageBytes;
    const isFirstGrowth = !this.#hasGrown && pageBytes > this.#pageBytes;
    this.#share = isFirstGrowth ? share : Math.max(this.#share, share);
    this.#hasGrown ||= isFirstGrowth;
    this.#pageBytes = pageBytes;
    return this.#share;
  }

  /** Call this after a full collection. */
  collected({ usedBytes, pageBytes }: OldSpace): number {
    this.#share = Math.max(this.#share, usedBytes / pageBytes);
    this.#hasGrown = false;
    this.#pageBytes = pageBytes;
    return this.#share;
  }
}
