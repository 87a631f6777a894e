/**
 * The time of a log entry, as both cluster time and wall-clock time. All changes of one entry share
 * one object to save memory: numbers this large are heap-allocated, and a lock request would
 * otherwise hold four such numbers.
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
