/**
 * Reads that a follower forwards to the leader. Only one batch is in flight at a time, and reads
 * that arrive in the meantime go into the next batch. An unanswered batch is resent at every
 * heartbeat interval. Resending is safe, because the follower uses only the first reply to each
 * batch. The batch is abandoned after an election timeout.
 */
export class Forwarding {
  private waiting: number[] = [];
  private out: readonly number[] = NO_CONTEXTS;
  private ticksOut = 0;

  /**
   * `batch` is the initial batch number and must be random. If the numbers started at the same
   * value after every restart, a late reply to an old request could be mistaken for the reply to a
   * new request.
   */
  constructor(private batch: number) {}

  add(context: number): void {
    this.waiting.push(context);
  }

  /** Returns the number of the batch to send now, or null if there is nothing to send. */
  next(): number | null {
    if (this.out.length > 0 || this.waiting.length === 0) return null;
    this.out = this.waiting;
    this.waiting = [];
    this.batch += 1;
    this.ticksOut = 0;
    return this.batch;
  }

  get isIdle(): boolean {
    return this.out.length === 0 && this.waiting.length === 0;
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

  /**
   * Counts a tick. Returns the number of the batch if it must be resent now, and otherwise null.
   */
  tick(heartbeatTicks: number): number | null {
    if (this.out.length === 0) return null;
    this.ticksOut += 1;
    return this.ticksOut % heartbeatTicks === 0 ? this.batch : null;
  }

  isOverdue(limitTicks: number): boolean {
    return this.out.length > 0 && this.ticksOut >= limitTicks;
  }

  /** Removes and returns the contexts of all unanswered reads, oldest first. */
  abandon(): readonly number[] {
    if (this.out.length === 0 && this.waiting.length === 0) return NO_CONTEXTS;
    const lost = [...this.out, ...this.waiting];
    this.out = NO_CONTEXTS;
    this.waiting = [];
    return lost;
  }
}

const NO_CONTEXTS: readonly number[] = [];
