/**
 * How fast lease time advances when the leader reads its clock late. There are two causes, which it
 * cannot distinguish:
 *
 * - The node was busy: sorting many records blocks its thread for 0.5 s, again and again. All of
 *   that time must count, or a dead holder's lease of 5 s lasts for minutes on a busy leader.
 * - The node was paused (a suspended machine). Nearly none of it may count, or the leader expires
 *   all leases when it resumes, although their keep-alives are waiting in its sockets.
 *
 * So a gap counts in full up to a fifth of the lease's TTL, at most 1 s; of the rest at most
 * `maxLeaseGapMs` count. If a client sends a keep-alive every third of the TTL, one is answered
 * before its lease expires, however long the leader was paused.
 */

/**
 * For leases with a TTL of at least `fromTtlMs`, this much of a gap counts in full. Longest first.
 */
const PACES = [
  { fromTtlMs: 5_000, fullMs: 1_000 },
  { fromTtlMs: 2_500, fullMs: 500 },
  { fromTtlMs: 0, fullMs: 200 },
] as const;

/** The index of a lease's clock in `PacedClocks`. */
export type Pace = number;

/** The pace at which time advances fastest. */
export const FASTEST: Pace = 0;

export const paceOf = (ttlMs: number): Pace =>
  PACES.findIndex(({ fromTtlMs }) => ttlMs >= fromTtlMs);

/** One clock for each pace. */
export class PacedClocks {
  readonly #nowMs = PACES.map(() => 0);

  nowMs(pace: Pace): number {
    return this.#nowMs[pace] ?? 0;
  }

  /** Advances all clocks after a gap between two ticks. */
  pass(gapMs: number, maxBeyondMs: number): void {
    PACES.forEach(({ fullMs }, pace) => {
      const beyondMs = Math.max(0, gapMs - fullMs);
      this.#nowMs[pace] =
        this.nowMs(pace) + Math.min(gapMs, fullMs) + Math.min(beyondMs, maxBeyondMs);
    });
  }
}
