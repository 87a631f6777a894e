/** Bucket counts of durations. */

export interface Counted {
  readonly boundsMs: readonly number[];
  /** One count for each bucket bound, plus a final count for durations above the highest bound. */
  readonly counts: ArrayLike<number>;
  readonly sumMs: number;
}

/**
 * Counts durations in a preallocated array, so that recording a duration takes only nanoseconds.
 */
export class Durations implements Counted {
  readonly boundsMs: readonly number[];
  readonly counts: Float64Array;
  sumMs = 0;

  constructor(boundsMs: readonly number[]) {
    this.boundsMs = boundsMs;
    this.counts = new Float64Array(boundsMs.length + 1);
  }

  readonly add = (tookMs: number): void => {
    const { boundsMs, counts } = this;
    let at = 0;
    while (at < boundsMs.length && tookMs > (boundsMs[at] ?? 0)) at += 1;
    counts[at] = (counts[at] ?? 0) + 1;
    this.sumMs += tookMs;
  };
}

export const totalOf = ({ counts }: Counted): number =>
  Array.from(counts).reduce((sum, count) => sum + count, 0);
