/**
 * Tracks the web UI's long polls (`features/live/operations.ts`) and sets how often they check for
 * changes.
 */

interface LongPoll {
  tick(nowMs: number): void;
}

const MAX_LONG_POLLS = 2_000;
/**
 * The interval between checks grows with the number of polls, so that the total cost of the checks
 * stays constant.
 */
const FASTEST_MS = 300;
const PER_POLL_MS = 10;
/** A poll responds after this time at the latest, even if nothing has changed. */
const REFRESH_MS = 2_500;

export class LongPolls {
  readonly #longPolls = new Set<LongPoll>();
  readonly max = MAX_LONG_POLLS;
  readonly refreshMs = REFRESH_MS;

  get everyMs(): number {
    return Math.max(FASTEST_MS, this.#longPolls.size * PER_POLL_MS);
  }

  /** Returns false if there are too many polls. */
  enter(poll: LongPoll): boolean {
    if (this.#longPolls.size >= MAX_LONG_POLLS) return false;
    this.#longPolls.add(poll);
    return true;
  }

  leave(poll: LongPoll): void {
    this.#longPolls.delete(poll);
  }

  tick(nowMs: number): void {
    for (const poll of this.#longPolls) poll.tick(nowMs);
  }
}
