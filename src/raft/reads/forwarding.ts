/**
 * Reads that a follower forwards to the leader. One batch is in flight at a time, and later reads
 * are collected for the next. A batch is resent at every heartbeat interval, which is harmless, and
 * abandoned after an election timeout.
 */
export class Forwarding {
  private waiting: number[] = [];
  private out: readonly number[] = NO_CONTEXTS;
  private ticksOut = 0;

  /**
   * `batch` starts at a random number, so that replies to an earlier process of this node do not
   * match.
   */
  constructor(private batch: number) {}

  add(context: number): void {
    this.waiting.push(context);
  }

  /** The number of the batch to be sent now, or null. */
  next(): number | null {
    if (this.out.length > 0 || this.waiting.length === 0) return null;
    this.out = this.waiting;
    this.waiting = [];
    this.batch += 1;
    this.ticksOut = 0;
    return this.batch;
  }

  get hasNext(): boolean {
    return this.out.length === 0 && this.waiting.length > 0;
  }

  /** Returns the contexts of the answered batch, or nothing if the reply is to an older batch. */
  answered(batch: number): readonly number[] {
    if (batch !== this.batch) return NO_CONTEXTS;
    const contexts = this.out;
    this.out = NO_CONTEXTS;
    return contexts;
  }

  /** Counts a tick. Returns the batch to be sent again now, or null. */
  tick(heartbeatTicks: number): number | null {
    if (this.out.length === 0) return null;
    this.ticksOut += 1;
    return this.ticksOut % heartbeatTicks === 0 ? this.batch : null;
  }

  isOverdue(limitTicks: number): boolean {
    return this.out.length > 0 && this.ticksOut >= limitTicks;
  }

  /** Everything unanswered, oldest first. */
  abandon(): readonly number[] {
    if (this.out.length === 0 && this.waiting.length === 0) return NO_CONTEXTS;
    const lost = [...this.out, ...this.waiting];
    this.out = NO_CONTEXTS;
    this.waiting = [];
    return lost;
  }
}

const NO_CONTEXTS: readonly number[] = [];
