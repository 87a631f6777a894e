/**
 * Determines how far lease time advances after a long gap between two clock readings on the leader.
 * A gap has two possible causes, which the leader cannot distinguish:
 *
 * - The node was busy. For example, each sort of many records blocks the node's thread for 0.5 s.
 *   All of that time must count, or a dead holder's 5 s lease would last for minutes on a busy
 *   leader.
 * - The node was paused, for example on a suspended machine. Almost none of that time may count, or
 *   the leader would expire all leases when it resumes, although their keep-alives are waiting in
 *   its sockets.
 *
 * As a compromise, a gap counts in full up to a fifth of the lease's TTL or 1 s, whichever is less.
 * The rest of the gap counts as at most `maxLeaseGapMs`. If a client sends a keep-alive every third
 * of the TTL, a keep-alive is answered before the lease expires, however long the leader was
 * paused.
 */

/**
 * Each row gives the part of a gap that counts in full for leases with a TTL of at least
 * `fromTtlMs`. The longest TTL comes first.
 */
const TTL_CLASSES = [
  { fromTtlMs: 5_000, fullMs: 1_000 },
  { fromTtlMs: 2_500, fullMs: 500 },
  { fromTtlMs: 0, fullMs: 200 },
] as const;

/** The index of a lease's clock in `ClassClocks`. */
export type TtlClass = number;

/** The class for which time advances fastest. */
export const FASTEST: TtlClass = 0;

export const ttlClassOf = (ttlMs: number): TtlClass =>
  TTL_CLASSES.findIndex(({ fromTtlMs }) => ttlMs >= fromTtlMs);

/** One clock for each class of TTLs. */
export class ClassClocks {
  readonly #nowMs = TTL_CLASSES.map(() => 0);

  nowMs(ttlClass: TtlClass): number {
    return this.#nowMs[ttlClass] ?? 0;
  }

  /** Advances all clocks after a gap between two ticks. */
  pass(gapMs: number, maxBeyondMs: number): void {
    TTL_CLASSES.forEach(({ fullMs }, ttlClass) => {
      const beyondMs = Math.max(0, gapMs - fullMs);
      this.#nowMs[ttlClass] =
        this.nowMs(ttlClass) + Math.min(gapMs, fullMs) + Math.min(beyondMs, maxBeyondMs);
    });
  }
}
