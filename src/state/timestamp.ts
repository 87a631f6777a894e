/**
 * The time of a log entry, as both cluster time and wall-clock time. All changes of one entry share
 * one object to save memory. V8 allocates each number of this size separately on the heap, and
 * without the shared object every lock request would hold four such numbers.
 */
export class Timestamp {
  /** Cluster time. */
  readonly ms: number;
  /** The cluster's wall clock. */
  readonly wallMs: number;

  constructor(ms: number, wallMs: number) {
    this.ms = ms;
    this.wallMs = wallMs;
  }
}

/** The timestamp of something that has not happened yet. */
export const NEVER = new Timestamp(0, 0);
