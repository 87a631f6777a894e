/** Public types of scheduled jobs. See `types.ts` for general conventions. */
import type { WireResultOf } from "holdfast-protocol";
import type { Held } from "../lock/lock-types.js";
import type { CallOptions } from "../types.js";

/** A duration such as `"90s"`, `"5m"` or `"1d"`, or a number of milliseconds. */
export type Duration = string | number;

export interface ScheduleOptions {
  /**
   * A cron expression with five fields, such as `"0 3 * * 1-5"`, or with six fields and seconds
   * first. The cluster evaluates the expression, so it can be used only with {@link Schedule.work}.
   */
  readonly cron?: string;
  /**
   * The length of a tick, at least 1 s. The job runs once per tick. `claim` and `run` claim the
   * current tick, or the tick that contains the given time, so all processes must use the same
   * value.
   */
  readonly every?: Duration;
  /**
   * The time zone of `cron` or `every`, such as `"Europe/Berlin"`. A daily tick begins at local
   * midnight, even across daylight saving changes. Default: UTC.
   */
  readonly tz?: string;
  /**
   * What happens to a run whose claim is lost or released without an outcome. With `reclaim`, the
   * run can be claimed again, so the work may happen twice. With `close`, the run cannot be claimed
   * again, so the work may not happen at all. Default: `reclaim`.
   */
  readonly onAbandon?: "reclaim" | "close";
  /**
   * How long after its scheduled time a run may still start, by the cluster's wall clock. Default:
   * no limit, but a run that is waiting for a worker is missed when the next run is due.
   */
  readonly late?: Duration;
  /** The same as `late`, in milliseconds. */
  readonly lateMs?: number;
  /**
   * For `work`: what happens to a run while the previous run is in progress. The run is skipped,
   * waits for the previous run, or starts concurrently. Default: `skip`.
   */
  readonly overlap?: "skip" | "wait" | "allow";
  /** For `work`: the number of further attempts after a failure, with growing delays. Default: 0. */
  readonly retries?: number;
  /** For `work`: after this time, the run's signal fires and the attempt has failed. */
  readonly maxRun?: Duration;
  /**
   * For `claim` and `run`: also claims runs that failed or were abandoned. Their earlier outcomes
   * are discarded.
   */
  readonly retry?: boolean;
  /** For `claim` and `run`: obeys the pause and the `overlap` of the job's stored definition. */
  readonly asJob?: boolean;
}

export interface JobWorkOptions {
  /** Stops the worker. It claims nothing more, and lets its runs finish within `drain`. */
  readonly signal?: AbortSignal;
  /**
   * How long runs may continue after `signal` has fired. The signals of the remaining runs then
   * fire, and those runs are abandoned. Default: no limit.
   */
  readonly drain?: Duration;
  /** Called once, when the cluster has accepted the definition. */
  onReady?(): void;
  /**
   * Called when an attempt fails or is lost, or when its outcome cannot be recorded. Default: print
   * a warning.
   */
  onError?(error: unknown, run: JobRun): void;
}

/**
 * The runs of one job. Each run is identified by an integer, its slot, which is normally the
 * scheduled time.
 */
export interface Schedule {
  readonly job: string;
  /**
   * Stores the job's definition in the cluster, and calls `fn` for each run that the cluster gives
   * to this worker. Every process makes the same call, and each run happens in one of them:
   *
   *     await hf.schedule("report", { cron: "0 3 * * 1-5", tz: "Europe/Berlin" }).work(report);
   *
   * The run is done when `fn` returns, and has failed when `fn` throws. The worker outlasts
   * outages of any length. Resolves after `signal` has fired and the runs have finished, or when
   * the client is closed. Rejects if the definition is invalid or access is denied.
   */
  work(fn: (run: JobRun) => unknown, options?: JobWorkOptions): Promise<void>;
  /** Stores the definition without starting a worker. Resolves with false if it was unchanged. */
  define(options?: CallOptions): Promise<boolean>;
  /** Returns the definition, next run, workers and recent runs, or null for an unknown job. */
  inspect(options?: CallOptions & { readonly runs?: number }): Promise<JobInfo | null>;
  /** Lists the record of every scheduled time, latest first. */
  runs(options?: CallOptions): AsyncIterable<JobRunInfo>;
  /**
   * Pauses the job on all hosts. Runs in progress continue. Resolves with false if the job was
   * already paused.
   */
  pause(options?: CallOptions & { readonly why?: string }): Promise<boolean>;
  /** Resumes the job, without making up for paused runs. Resolves with false if it was not paused. */
  resume(options?: CallOptions): Promise<boolean>;
  /**
   * Makes a run due now, even if the job is paused. Does not wait for the run. The state is
   * `skipped` if the run would overlap a run in progress.
   */
  runNow(options?: CallOptions): Promise<WireResultOf<"job.run">>;
  /**
   * Deletes the definition and the record of runs, and resolves with the number of forgotten runs.
   * Stop the workers first, because a running worker declares the job again.
   */
  forget(options?: CallOptions): Promise<number>;
  /**
   * Claims the run for `slot`, or for the current tick if `slot` is omitted (see {@link
   * ScheduleOptions.every}). Resolves with null if another client has claimed the run, the run has
   * finished, or it is too late to claim the run.
   */
  claim(slot?: Date | number, options?: CallOptions): Promise<Claim | null>;
  /**
   * Runs `fn` for the current tick in only one of the processes that make this call:
   *
   *     await hf.schedule("nightly", { every: "1d", tz: "Europe/Berlin" }).run(() => report());
   *
   * Call this method from a timer or at startup. It waits for the next tick only if that tick is
   * less than 1 % of `every` (1 s at most) away, because timers can fire slightly early.
   */
  run<T>(fn: (claim: Claim) => T | Promise<T>, options?: CallOptions): Promise<T | null>;
  /**
   * Claims the run for `slot`, runs `fn`, and records the outcome. Resolves with the result of
   * `fn`, or with null if the run could not be claimed. `fn` may also record the outcome itself,
   * with a note.
   *
   * If `fn` throws, the run is marked as failed with the error's message, and the error is
   * rethrown. If the claim had been lost or the `signal` option had fired by then, the run counts
   * as abandoned instead (see `onAbandon`). If the claim was lost and `fn` did not throw, rejects
   * with `LockLostError`.
   */
  run<T>(
    slot: Date | number,
    fn: (claim: Claim) => T | Promise<T>,
    options?: CallOptions,
  ): Promise<T | null>;
}

/** A claimed run of a job. Releasing the claim without an outcome abandons the run. */
export interface Claim extends Held {
  /** Marks the run as done. The run can never be claimed again. */
  done(note?: string, options?: CallOptions): Promise<void>;
  /** Marks the run as failed. The run can be claimed again only with the `retry` option. */
  fail(note?: string, options?: CallOptions): Promise<void>;
}

/** One attempt at a run, as {@link Schedule.work} passes it to the work. */
export interface JobRun extends Claim {
  readonly job: string;
  /** The scheduled time, which identifies the run and is the same for all of its attempts. */
  readonly scheduledAt: Date;
  /** The number of this attempt, starting at 1. Retries and takeovers both count. */
  readonly attempt: number;
  /**
   * Fires when the work must stop: the claim is lost (the reason is a `LockLostError`), `maxRun`
   * has passed (a `TimeoutError`), or the worker's `drain` time is over (an `AbortError`). After that,
   * a return no longer marks the run as done, so work that did finish must call `done`.
   */
  readonly signal: AbortSignal;
}

/** The record of one scheduled time, or of consecutive times that were missed, skipped or paused. */
export type JobRunInfo = WireResultOf<"job.runs">["runs"][number];

/** A job's definition and status. `definition` is absent for a job that only has runs. */
export type JobInfo = Omit<WireResultOf<"job.list">["jobs"][number], "job" | "jobBase64"> & {
  readonly job: string;
};
