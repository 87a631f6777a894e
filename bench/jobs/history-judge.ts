/** Decides whether a run of `job-history` has met its target. */

/** Sizes are in MiB, and each is the maximum over the nodes. Counts are totals since the start. */
export interface Sample {
  readonly seconds: number;
  readonly historyMib: number;
  readonly budgetMib: number;
  readonly stateMib: number;
  readonly liveHeapMib: number;
  readonly residentMib: number;
  readonly runs: number;
  readonly failedClaims: number;
  readonly locks: number;
  readonly failedLocks: number;
}

/** The permitted growth. The heap and the resident memory vary with the garbage collector. */
const FLAT = { stateMib: 1.05, liveHeapMib: 1.15, residentMib: 1.15 } as const;
/** A slow machine may skip a few times, because the previous run is still in progress. */
const MIN_STARTED = 0.95;

export const hasReachedBudget = ({ historyMib, budgetMib }: Sample): boolean =>
  historyMib >= 0.99 * budgetMib;

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;

/** Returns the misses. `dueRuns` is the number of runs that are due between two samples. */
export function missesOf(samples: readonly Sample[], dueRuns: number): string[] {
  const from = samples.findIndex(hasReachedBudget);
  const full = from < 0 ? [] : samples.slice(from);
  const [first, last] = [full[0], full.at(-1)];
  if (first === undefined || last === undefined || full.length < 4)
    return ["the history was not at its budget for long enough to judge"];
  const misses: string[] = [];
  if (last.failedLocks > 0) misses.push(`${last.failedLocks} locks failed`);
  if (last.locks === first.locks) misses.push("no lock was acquired at the budget");
  if (last.failedClaims > 0) misses.push(`workers reported ${last.failedClaims} errors`);
  const started = (last.runs - first.runs) / (dueRuns * (full.length - 1));
  if (started < MIN_STARTED) misses.push(`only ${Math.floor(100 * started)}% of the runs started`);
  const half = Math.floor(full.length / 2);
  // A nearly full heap briefly lowers the budget, and the history then grows back. The state is
  // therefore compared as if the history always filled the budget that it had before.
  const budgetMib = Math.max(...samples.slice(0, from + 1).map(sample => sample.budgetMib));
  const sizes = full.map(sample => ({
    ...sample,
    stateMib: sample.stateMib + Math.max(0, budgetMib - sample.historyMib),
  }));
  for (const name of Object.keys(FLAT) as (keyof typeof FLAT)[]) {
    const values = sizes.map(sample => sample[name]);
    const [early, late] = [median(values.slice(0, half)), median(values.slice(half))];
    if (!(late <= early * FLAT[name])) misses.push(`${name} grew from ${early} to ${late}`);
  }
  return misses;
}
