/** Finds the records of a job that give way next. */
import type { Gap } from "../job/job.js";
import { isClaimInProgress } from "../job/runs.js";
import type { ReadonlyState } from "../replicated-state.js";
import { keptRuns } from "./reserve.js";

const NONE = Number.POSITIVE_INFINITY;
const LAST_SLOT = Number.MAX_SAFE_INTEGER;
/**
 * A job can have any number of plain claims in progress. The search for attempts to drop passes
 * over at most this many, so that its cost is bounded.
 */
const MAX_PASSED_CLAIMS = 16;

export interface OldestRecords {
  /** The latest time that the records cover. */
  readonly slot: number;
  readonly hasAttempts: boolean;
  readonly gap: Gap | undefined;
}

/** Returns the records that end first, apart from the attempts of open runs. */
export function oldestRecords(state: ReadonlyState, job: string): OldestRecords | null {
  const attempted = oldestAttempted(state, job);
  let slot = Math.min(state.slots.oldest(job)?.slot ?? NONE, attempted);
  let gap: Gap | undefined;
  // A gap can enclose other records, including the gaps of manual runs.
  state.jobs.gaps.each(job, one => {
    if (one.slot > slot) return false;
    if (one.lastSlot <= slot) [slot, gap] = [one.lastSlot, one];
    return true;
  });
  return slot === NONE ? null : { slot, hasAttempts: slot === attempted, gap };
}

/** Returns the slot of the oldest run that has attempts and is not open. */
function oldestAttempted(state: ReadonlyState, job: string): number {
  let found = NONE;
  let previous = NONE;
  let claims = 0;
  state.jobs.attempts.each(job, ({ slot }) => {
    if (slot === previous) return true;
    previous = slot;
    if (state.jobs.get(job)?.open.some(run => run.slot === slot)) return true;
    if (isClaimInProgress(state, job, slot)) return ++claims <= MAX_PASSED_CLAIMS;
    found = slot;
    return false;
  });
  return found;
}

/** Whether the job has enough runs after this slot. A gap counts as one run. */
export function precedesKeptRuns(state: ReadonlyState, job: string, slot: number): boolean {
  const kept = keptRuns(state);
  const later = new Set<number>();
  const count = (record: { readonly slot: number }): boolean =>
    record.slot > slot && later.add(record.slot).size < kept;
  state.slots.eachBackward(job, null, count);
  state.jobs.gaps.eachBackward(job, LAST_SLOT, count);
  state.jobs.attempts.eachBackward(job, LAST_SLOT, count);
  return later.size >= kept;
}
