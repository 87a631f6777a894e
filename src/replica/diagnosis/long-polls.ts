/** The calls of pages that wait for a change (`operations/live.ts`), and how often they look. */

interface LongPoll {
  tick(nowMs: number): void;
}

const MAX_LONG_POLLS = 2_000;
/** With many pages each one looks less often, so that all together cost the same. */
const FASTEST_MS = 300;
const PER_POLL_MS = 10;
/** After so long a page is refreshed in any case. A client gives up a silent node after 4 s. */
const REFRESH_MS = 2_500;

export class LongPolls {
  readonly #longPolls = new Set<LongPoll>();
  readonly max = MAX_LONG_POLLS;
  readonly refreshMs = REFRESH_MS;

  get everyMs(): number {
    return Math.max(FASTEST_MS, this.#longPolls.size * PER_POLL_MS);
  }

  /** False: there are too many. */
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
