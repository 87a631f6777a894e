/** Counts the outcomes of a worker's attempts in the last quarter of an hour, by minute. */
const MINUTES = 15;
const MINUTE_MS = 60_000;

export interface Counts {
  done: number;
  failed: number;
  /** The number of the worker's failed items that other workers have completed. */
  evidence: number;
}

export interface MinuteCounts extends Counts {
  readonly startMs: number;
}

export class RecentCounts {
  /** Only the minutes in which something was counted, the oldest first. */
  #minutes: MinuteCounts[] = [];

  add(nowMs: number, kind: keyof Counts): void {
    let last = this.#minutes.at(-1);
    if (last === undefined || nowMs - last.startMs >= MINUTE_MS) {
      last = { startMs: nowMs - (nowMs % MINUTE_MS), done: 0, failed: 0, evidence: 0 };
      this.#minutes = this.minutes(nowMs).concat(last);
    }
    last[kind]++;
  }

  minutes(nowMs: number): MinuteCounts[] {
    return this.#minutes.filter(({ startMs }) => nowMs - startMs < MINUTES * MINUTE_MS);
  }

  totals(nowMs: number): Counts {
    return sumOf(this.minutes(nowMs));
  }
}

export function sumOf(parts: Iterable<Counts>): Counts {
  const sum = { done: 0, failed: 0, evidence: 0 };
  for (const { done, failed, evidence } of parts) {
    sum.done += done;
    sum.failed += failed;
    sum.evidence += evidence;
  }
  return sum;
}
