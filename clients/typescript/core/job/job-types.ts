/** Public types of scheduled jobs. See `types.ts` for general conventions. */
import type { WireResultOf } from "holdfast-protocol";
import type { Held } from "../lock/lock-types.js";
import type { CallOptions } from "../types.js";

/** A duration such as `"90s"`, `"5m"` or `"1d"`, or a number of milliseconds. */
export type Duration = string | number;

/** A point in time, as a `Date` or in milliseconds since 1970. */
export type Time = Date | number;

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
   * For `work`: a label of up to 256 bytes, which lists, findings and notifications show beside the
   * job's name. If neither this option nor `private` is given, the stored label stays.
   */
  readonly description?: string;
  /**
   * For `work`: stores neither the stack trace nor the message of an error that the function
   * throws, and deletes the job's stored output. Pass `false` to undo this for the job.
   */
  readonly private?: boolean;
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
  /**
   * Receives the warning that the worker has declared a forgotten job again, instead of the log.
   *
   * @internal
   */
  onRedeclared?(message: string): void;
  /**
   * Up to 64 bytes that identify what the worker does, such as a hash of its configuration.
   * `holdfast why` reports workers of one job whose fingerprints differ for a long time.
   */
  readonly fingerprint?: string;
}

export interface PauseOptions extends CallOptions {
  /** Resumes the job automatically after this time. Default: the pause has no end. */
  readonly for?: Duration;
  readonly reason?: string;
}

export interface LogsOptions extends CallOptions {
  /** The run's scheduled time. Default: the run whose attempt ended last. */
  readonly at?: Time;
  /** Selects the run with the latest failed or abandoned attempt instead. */
  readonly failed?: boolean;
}

export interface BackfillOptions extends CallOptions {
  /** The range includes both `from` and `to`. */
  readonly from: Time;
  /** Default: now. */
  readonly to?: Time;
  /** Lists the times without requesting them. */
  readonly dryRun?: boolean;
}

export interface StopOptions extends CallOptions {
  /** Stops only the run for this scheduled time, or cancels the request for that time. */
  readonly at?: Time;
  /** Recorded in the run's note. */
  readonly reason?: string;
  /** How long the worker has until its claim is broken. Default: the TTL of the worker's lease. */
  readonly grace?: Duration;
}

/** `added` counts the times that the call has requested, and `pending` all times that wait. */
export type Repeated = Pick<WireResultOf<"job.request">, "added" | "pending">;

/**
 * The times that a backfill covers, oldest first, and how many it has requested. `more`, `restored`
 * and `olderSchedule` say that times were left out because too many would wait, because they may
 * have run before a restore, or because they belong to an earlier schedule.
 */
export type Backfill = Pick<
  WireResultOf<"job.preview">,
  "times" | "more" | "restored" | "olderSchedule"
> & { readonly added: number };

/**
 * The scheduled times whose workers were told to stop (`stopping`) or that were waiting and are now
 * closed (`stopped`), and the number of `cancelled` requests.
 */
export type Stopped = WireResultOf<"job.stop">;

/** A run with the output of its attempts. `run` is absent if there is no such run. */
export type JobLogs = Omit<WireResultOf<"job.output">, "job" | "jobBase64"> & {
  readonly job: string;
};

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
  /** Returns a run with the output of its attempts, such as the stack trace of a failure. */
  logs(options?: LogsOptions): Promise<JobLogs>;
  /**
   * Pauses the job on all hosts. Runs in progress continue. If the job is already paused, the call
   * replaces the end of the pause, and resolves with false if that changes nothing.
   */
  pause(options?: PauseOptions): Promise<boolean>;
  /** Resumes the job, without making up for paused runs. Resolves with false if it was not paused. */
  resume(options?: CallOptions): Promise<boolean>;
  /**
   * Makes a run due now, even if the job is paused. Does not wait for the run. The state is
   * `skipped` if the run would overlap a run in progress.
   */
  runNow(options?: CallOptions): Promise<WireResultOf<"job.run">>;
  /**
   * Runs a past scheduled time again, with its original `scheduledAt`. Does not wait for the run.
   * Requested times run one at a time, oldest first, even during a pause. A single time that is
   * done is rejected with `SLOT_CLOSED`. In a list, times that are done or in progress are left
   * out.
   */
  repeat(times: Time | readonly Time[], options?: CallOptions): Promise<Repeated>;
  /** Repeats every failed, abandoned, missed or skipped time in a range. Does not wait for them. */
  backfill(options: BackfillOptions): Promise<Backfill>;
  /**
   * Stops the runs in progress, and those that wait for a retry or takeover. Does not wait for the
   * workers. A stopped run has failed unless it is done first, and is not retried or taken over.
   */
  stop(options?: StopOptions): Promise<Stopped>;
  /** Cancels the requested times that have not started, and resolves with their number. */
  cancelRequests(options?: CallOptions): Promise<number>;
  /**
   * Deletes the definition and the record of runs, and resolves with the number of forgotten runs.
   * Stop the workers first, because a running worker declares the job again and logs a warning.
   */
  forget(options?: CallOptions): Promise<number>;
  /**
   * Claims the run for `slot`, or for the current tick if `slot` is omitted (see {@link
   * ScheduleOptions.every}). Resolves with null if another client has claimed the run, the run has
   * finished, or it is too late to claim the run. Without `every`, `slot` must be the same in all
   * processes, and a time with a fraction of a second is rejected with `INVALID_PARAMETER`.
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
  /**
   * The scheduled time, which identifies the run and is the same for all of its attempts. Convert
   * it to the job's time zone before taking a day or a month from it.
   */
  readonly scheduledAt: Date;
  /**
   * The date in the job's zone, if the node has sent it.
   *
   * @internal
   */
  readonly scheduledDate?: string | undefined;
  /** The number of this attempt, starting at 1. Retries and takeovers both count. */
  readonly attempt: number;
  /**
   * Fires when the work must stop: the claim is lost (the reason is a `LockLostError`), `maxRun`
   * has passed (a `TimeoutError`), an operator has stopped the run (a `RunStoppedError`), or the
   * worker's `drain` time is over (an `AbortError`). After that, a return no longer marks the run
   * as done, so work that did finish must call `done`.
   */
  readonly signal: AbortSignal;
}

/** The record of one scheduled time, or of consecutive times that were missed, skipped or paused. */
export type JobRunInfo = WireResultOf<"job.runs">["runs"][number];

/** A job's definition and status. `definition` is absent for a job that only has runs. */
export type JobInfo = Omit<WireResultOf<"job.list">["jobs"][number], "job" | "jobBase64"> & {
  readonly job: string;
};
