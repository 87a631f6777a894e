import { MAX_OPEN } from "./rounds.js";

interface Batch {
  readonly number: number;
  readonly contexts: readonly number[];
  /** The value of `Forwarding.ticks` when the batch was first sent. */
  readonly sentAt: number;
}

/**
 * Reads that a follower forwards to the leader, in numbered batches. A batch never gains a read
 * after it was sent, so every copy of a request is newer than the reads that it covers. It is also
 * newer than all earlier batches, which its reply therefore answers too.
 *
 * The newest batch is resent at every heartbeat interval. All reads are abandoned once the oldest
 * batch has been unanswered for an election timeout.
 */
export class Forwarding {
  private waiting: number[] = [];
  /** The batches that were sent and are not answered yet, oldest first. */
  private open: Batch[] = [];
  private ticks = 0;

  /**
   * `newest` is the initial batch number and must be random. If the numbers started at the same
   * value after every restart, a late reply to an old request could be mistaken for the reply to a
   * new request.
   */
  constructor(private newest: number) {}

  add(context: number): void {
    this.waiting.push(context);
  }

  get isIdle(): boolean {
    return this.open.length === 0 && this.waiting.length === 0;
  }

  /** True if reads are waiting and no batch is unanswered. */
  get hasNext(): boolean {
    return this.open.length === 0 && this.waiting.length > 0;
  }

  /** True if reads are waiting behind an unanswered batch, and another batch may be sent. */
  get mayOverlap(): boolean {
    return this.waiting.length > 0 && this.open.length > 0 && this.open.length < MAX_OPEN;
  }

  /** Closes a batch with all waiting reads, and returns its number. The caller must send it. */
  begin(): number {
    this.newest += 1;
    this.open.push({ number: this.newest, contexts: this.waiting, sentAt: this.ticks });
    this.waiting = [];
    return this.newest;
  }

  /**
   * Removes and returns the contexts of `batch` and of all earlier batches, oldest first. Returns
   * nothing unless `batch` is unanswered, because any other number may be an earlier process's.
   */
  answered(batch: number): readonly number[] {
    const count = this.open.findIndex(({ number }) => number === batch) + 1;
    return this.open.splice(0, count).flatMap(({ contexts }) => contexts);
  }

  /** Counts a tick. Returns the number of the batch that must be resent now, or null. */
  tick(heartbeatTicks: number): number | null {
    const newest = this.open.at(-1);
    if (newest === undefined) return null;
    this.ticks += 1;
    return (this.ticks - newest.sentAt) % heartbeatTicks === 0 ? newest.number : null;
  }

  isOverdue(limitTicks: number): boolean {
    const oldest = this.open[0];
    return oldest !== undefined && this.ticks - oldest.sentAt >= limitTicks;
  }

  /** Removes and returns the contexts of all unanswered reads, oldest first. */
  abandon(): readonly number[] {
    if (this.isIdle) return NO_CONTEXTS;
    const lost = [...this.answered(this.newest), ...this.waiting];
    this.waiting = [];
    return lost;
  }
}

const NO_CONTEXTS: readonly number[] = [];
