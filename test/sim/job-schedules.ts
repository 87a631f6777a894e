/**
 * The schedules that simulated jobs use. Each states its times as arithmetic, so that the checks do
 * not depend on the product's evaluation of cron expressions.
 */

export interface Timing {
  readonly options: { readonly every: number } | { readonly cron: string };
  /** Whether a run is scheduled at this second since the Unix epoch. */
  readonly includes: (second: number) => boolean;
}

const every = (seconds: number): Timing => ({
  options: { every: seconds * 1_000 },
  includes: second => second % seconds === 0,
});

const TIMINGS: readonly Timing[] = [
  every(1),
  every(2),
  every(3),
  // This expression matches every day, but its `L` makes the node ask the other members first.
  { options: { cron: "*/2 * * 1-31,L * *" }, includes: second => second % 2 === 0 },
  { options: { cron: "1-59/3 * * * * *" }, includes: second => second % 3 === 1 },
  { options: { cron: "0-58/2,1-59/4 * * * * *" }, includes: second => second % 4 !== 3 },
];

/** The names of all jobs with a definition begin with this prefix. */
export const JOB_PREFIX = "defined/";

/**
 * The schedules that each job may have. The first job keeps its schedule, so its times are known
 * even if clocks jump while its definition changes.
 */
export const JOBS: Readonly<Record<string, readonly Timing[]>> = {
  [`${JOB_PREFIX}steady`]: [every(1)],
  [`${JOB_PREFIX}changing`]: TIMINGS,
};

export function timingOf(stored: { readonly cron: string; readonly everyMs: number }): Timing {
  const timing = TIMINGS.find(({ options }) =>
    "cron" in options ? options.cron === stored.cron : options.every === stored.everyMs,
  );
  if (timing === undefined) throw new Error(`unknown schedule ${JSON.stringify(stored)}`);
  return timing;
}
