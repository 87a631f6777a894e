/** Keeps one worker running for each job of a crontab, across reloads of the file. */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { HoldfastError, type JobInfo, type ScheduleOptions } from "holdfast-client";
import type { JobHost } from "../job/host.js";
import { announceReady, inspectJob } from "../job/ready.js";
import type { Launch } from "../job/run-command.js";
import { EXIT, exitCodeOf } from "../output/exit-codes.js";
import { keepNames, type StoredJob } from "./keep-names.js";
import { isDerivedName } from "./names.js";

export interface Line {
  readonly job: string;
  readonly hasGivenName: boolean;
  readonly schedule: ScheduleOptions;
  readonly launch: Launch;
}

interface Worker {
  line: Line;
  readonly stop: AbortController;
  /** Resolves when the worker has stopped and its runs have finished. */
  readonly finished: Promise<void>;
}

/** Marks a pause as automatic, so that only such a pause ends when the line comes back. */
const REMOVED = "its line was removed from the crontab";
const LIST_RETRY_MS = 1_000;
/** A worker is listed only from its first claim, which follows its declaration within this time. */
const LISTED_WITHIN_MS = 3_000;

const isTemporary = (error: unknown): boolean =>
  error instanceof HoldfastError && (error.retryable || exitCodeOf(error) === EXIT.unreachable);

/** `wasReady` is true if the worker had already declared its job and begun to work. */
type OnFailure = (job: string, error: unknown, wasReady: boolean) => void;

const storedJobOf = ({ job, definition, paused }: JobInfo): StoredJob[] =>
  definition === undefined
    ? []
    : [{ job, schedule: definition, isRemoved: paused?.why === REMOVED }];

export class CrontabWorkers {
  readonly #host: JobHost;
  readonly #onFailure: OnFailure;
  readonly #workers = new Map<string, Worker>();
  /** Everything that the shutdown waits for, including the workers that a reload has replaced. */
  readonly #tasks = new Set<Promise<void>>();

  /** `onFailure` is called if a worker stops with a permanent error, such as denied access. */
  constructor(host: JobHost, onFailure: OnFailure) {
    this.#host = host;
    this.#onFailure = onFailure;
  }

  /**
   * Returns `lines` under the names of the jobs that they already have. Waits for an unavailable
   * cluster until the host stops, because a guessed name could run a line twice.
   */
  async withStoredNames(crontab: string, lines: readonly Line[]): Promise<readonly Line[]> {
    const signal = this.#host.stopping;
    if (lines.every(({ hasGivenName }) => hasGivenName)) return lines;
    while (!signal.aborted) {
      try {
        return keepNames(lines, (await this.#jobsOf(crontab)).flatMap(storedJobOf));
      } catch (error) {
        if (!isTemporary(error)) break;
        await delay(LIST_RETRY_MS, null, { signal }).catch(() => null);
      }
    }
    // The role may not permit listing jobs. The running workers still know their own names.
    const running = [...this.#workers.values()].map(({ line }) => ({ ...line, isRemoved: false }));
    return keepNames(lines, running);
  }

  /**
   * Switches to `lines`. A worker whose schedule is unchanged keeps running, and so does not
   * declare its job again. Commands in progress always continue.
   */
  apply(lines: readonly Line[]): void {
    const wanted = new Set(lines.map(({ job }) => job));
    for (const [job, worker] of this.#workers) {
      if (wanted.has(job)) continue;
      this.#workers.delete(job);
      worker.stop.abort();
      this.#track(worker.finished.then(() => this.#pauseRemoved(job)));
    }
    for (const line of lines) {
      const worker = this.#workers.get(line.job);
      if (worker !== undefined) worker.line = { ...worker.line, launch: line.launch };
      if (isDeepStrictEqual(worker?.line.schedule, line.schedule)) continue;
      worker?.stop.abort();
      this.#start(line);
    }
  }

  /**
   * Pauses the jobs whose lines were removed while this process was not running. Only a derived
   * name shows which crontab a job came from, so jobs with a chosen name are left alone.
   */
  async pauseLeftovers(crontab: string): Promise<void> {
    // If the jobs cannot be listed, a job that stays unpaused is reported as having no worker.
    const jobs = await this.#jobsOf(crontab).catch(() => []);
    for (const { job, definition, paused, workers } of jobs) {
      const needsWorker = definition !== undefined && definition.external !== true;
      if (needsWorker && paused === undefined && workers.length === 0)
        await this.#pauseRemoved(job);
    }
  }

  /**
   * Resumes this host's jobs that another host has paused as removed. That can happen while this
   * host is starting or disconnected, because it then does not count as a worker.
   */
  async resumeOwn(crontab: string): Promise<void> {
    const jobs = await this.#jobsOf(crontab).catch(() => []);
    const listed = new Map(jobs.map(info => [info.job, info]));
    for (const job of [...this.#workers.keys()]) await this.#checkPause(job, listed.get(job));
  }

  async #checkPause(job: string, listed?: JobInfo): Promise<void> {
    const info = listed ?? (await inspectJob(this.#host, job));
    if (info?.paused?.why === REMOVED && this.#workers.has(job)) await this.#resumeIfRemoved(job);
  }

  async #jobsOf(crontab: string): Promise<JobInfo[]> {
    const jobs: JobInfo[] = [];
    const { client, stopping: signal } = this.#host;
    for await (const info of client.jobs({ prefix: `${crontab}/`, runs: 0, signal }))
      if (isDerivedName(info.job, crontab)) jobs.push(info);
    return jobs;
  }

  /** Stops all workers, and resolves when their runs have finished. */
  async stop(): Promise<void> {
    for (const { stop } of this.#workers.values()) stop.abort();
    await Promise.all(this.#tasks);
  }

  #start(line: Line): void {
    const { job, schedule } = line;
    const stop = new AbortController();
    let wasReady = false;
    const hosted = {
      job,
      schedule,
      launch: () => worker.line.launch,
      onReady: () => {
        wasReady = true;
        void this.#resumeIfRemoved(job);
        // Another host can still pause the job as removed until this worker is listed.
        void delay(LISTED_WITHIN_MS, null, { signal: stop.signal, ref: false }).then(
          () => this.#checkPause(job),
          () => null,
        );
      },
    };
    const finished = this.#host.work(hosted, stop.signal).catch((error: unknown) => {
      // The next reload then starts a new worker.
      if (this.#workers.get(job) === worker) this.#workers.delete(job);
      this.#onFailure(job, error, wasReady);
    });
    const worker: Worker = { line, stop, finished };
    this.#workers.set(job, worker);
    this.#track(finished);
  }

  #track(task: Promise<void>): void {
    this.#tasks.add(task);
    void task.then(() => this.#tasks.delete(task));
  }

  /** Every host asks for the pause, and the request of the last host takes effect. */
  async #pauseRemoved(job: string): Promise<void> {
    if (this.#workers.has(job)) return;
    const { client, owner } = this.#host;
    const announce = this.#host.announcerOf(job);
    try {
      const params = { job, by: owner, why: REMOVED, ifNoWorker: true };
      const { changed } = await client.call("job.pause", params);
      const result = changed ? "the job is now paused" : "this host no longer runs the job";
      announce("removed", `${REMOVED}; ${result}`, { paused: changed });
    } catch (error) {
      const message = `${REMOVED}, but the job could not be paused: ${(error as Error).message}`;
      announce("removed", message, { paused: false });
    }
  }

  async #resumeIfRemoved(job: string): Promise<void> {
    let info = await inspectJob(this.#host, job);
    if (info?.paused?.why === REMOVED) {
      // If this fails, the message below says that the job is still paused.
      await this.#host.client.call("job.resume", { job }).catch(() => null);
      info = await inspectJob(this.#host, job);
    }
    announceReady(this.#host, job, info);
  }
}
