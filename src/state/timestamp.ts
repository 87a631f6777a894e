/**
 * A point in time on both clocks of a log entry. All changes of one entry share one object, because
 * numbers this large are heap-allocated and a lock request has four of them.
 */
export class Timestamp {
  /** Cluster time. */
  readonly ms: number;
  /** The leader's wall clock. */
  readonly wallMs: number;

  constructor(ms: number, wallMs: number) {
    this.ms = ms;
    this.wallMs = wallMs;
  }
}

/** The timestamp of something that has not happened yet. */
export const NEVER = new Timestamp(0, 0);
