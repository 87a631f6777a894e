/**
 * Pauses the jobs whose lines have left the crontab, once no host works on them, and later forgets
 * them. The other hosts may still have the old file, and may stop without ever loading the new one.
 */
import { isDeepStrictEqual } from "node:util";
import type { JobInfo } from "holdfast-client";
import { isoTime } from "../job/times.js";
import { cancelledTime, makeDue, successorsOf } from "./hand-over.js";
import type { NamedLine } from "./keep-names.js";
import { isDerivedName, withoutHash } from "./names.js";
import {
  derivedJobs,
  type Host,
  isRunning,
  isTemporary,
  RECENT_RUNS,
  REMOVED,
  readGivenNames,
  writeGivenNames,
} from "./stored.js";

/** About an hour. A job that keeps its workers for longer has probably moved to another program. */
const WAIT_FOR_CHECKS = 1_200;
/** The leader can report a time after the pause, and a new job accepts old times only later. */
const HAND_OVER_CHECKS = 3;
const FORGET_AFTER_MS = 7 * 86_400_000;

export class RemovedJobs {
  readonly #host: Host;
  readonly #crontab: string;
  /** The jobs that must be paused, with the number of checks for which to wait for their workers. */
  readonly #waiting = new Map<string, number>();
  /** The jobs that this host has just paused, with their status from before the pause. */
  readonly #paused = new Map<string, { readonly before: JobInfo; checksLeft: number }>();
  readonly #warnings = new Set<string>();
  #lines: readonly NamedLine[] = [];
  #mustSearch = false;
  /** The given names as this host last read or wrote them, or null if it may not read them. */
  #storedNames: readonly string[] | null = null;

  constructor(host: Host, crontab: string) {
    this.#host = host;
    this.#crontab = crontab;
  }

  /** Called at the start and after each reload. */
  setLines(lines: readonly NamedLine[]): void {
    for (const { job } of this.#lines) this.#waiting.set(job, WAIT_FOR_CHECKS);
    for (const { job } of lines) this.#waiting.delete(job);
    this.#lines = lines;
    this.#mustSearch = true;
  }

  /**
   * Call this method every few seconds, but only when all lines have their jobs, because those jobs
   * receive the due runs. Calls must not overlap with each other or with `setLines`.
   */
  async check(): Promise<void> {
    if (this.#mustSearch) await this.#search();
    if (this.#waiting.size > 0) await this.#pauseIdle();
    for (const [job, paused] of this.#paused) {
      const handOver = () => this.#handOver(paused.before, paused.checksLeft === 1);
      if (!(await this.#attempt("pass on a due run", handOver))) break;
      paused.checksLeft -= 1;
      if (paused.checksLeft === 0) this.#paused.delete(job);
    }
    if (!this.#mustSearch) await this.#storeNames();
  }

  /**
   * Forgets the removed jobs with derived names, because each deployment can leave more of them. A
   * line's previous version stays for a week, so that its records outlast the deployment.
   */
  async forgetOld(jobs: readonly JobInfo[]): Promise<void> {
    const kindOf = (job: string, schedule?: NamedLine["schedule"]): string =>
      `${withoutHash(job)} ${schedule?.cron} ${schedule?.tz}`;
    const places = new Map<string, number>();
    for (const { job, schedule } of this.#lines)
      places.set(kindOf(job, schedule), (places.get(kindOf(job, schedule)) ?? 0) + 1);
    // This host's clock may be wrong, so the latest time in the cluster's records stands for now.
    const nowMs = jobs.reduce(
      (ms, job) => Math.max(ms, job.paused?.atMs ?? 0, job.lastSuccessAtMs ?? 0),
      0,
    );
    const pausedMs = ({ paused }: JobInfo): number => paused?.atMs ?? 0;
    const removed = jobs.filter(({ job, paused }) => paused?.why === REMOVED && !this.#has(job));
    for (const info of removed.sort((a, b) => pausedMs(b) - pausedMs(a))) {
      const kind = kindOf(info.job, info.definition);
      const free = places.get(kind);
      if (free !== undefined) places.set(kind, Math.max(0, free - 1));
      if (free === 0 || nowMs - pausedMs(info) > FORGET_AFTER_MS)
        await this.#attempt("forget the jobs of removed lines", () => this.#forget(info.job));
    }
  }

  #has(job: string): boolean {
    return this.#lines.some(line => line.job === job);
  }

  #inspect(job: string): Promise<JobInfo | null> {
    const { client, stopping: signal } = this.#host;
    return client.schedule(job).inspect({ runs: RECENT_RUNS, signal });
  }

  /** Returns false if `act` must be retried. A permanent error, such as denied access, is logged. */
  async #attempt(what: string, act: () => Promise<unknown>): Promise<boolean> {
    try {
      await act();
    } catch (error) {
      if (isTemporary(error) || this.#host.stopping.aborted) return false;
      if (!this.#warnings.has(what))
        this.#host.announce("warning", `cannot ${what}: ${(error as Error).message}`);
      this.#warnings.add(what);
    }
    return true;
  }

  /** Finds the jobs whose lines were removed while this process was not running. */
  async #search(): Promise<void> {
    const { client, stopping } = this.#host;
    const add = (job: string): void => {
      if (!this.#has(job)) this.#waiting.set(job, WAIT_FOR_CHECKS);
    };
    const hasListed = await this.#attempt("list the crontab's jobs", async () => {
      for (const { job } of await derivedJobs(this.#host, this.#crontab)) add(job);
    });
    const hasRead = await this.#attempt("look for named lines that were removed", async () => {
      this.#storedNames = await readGivenNames(client, this.#crontab, stopping);
      this.#storedNames.forEach(add);
    });
    this.#mustSearch = !(hasListed && hasRead);
  }

  /** A removed name stays listed until its job is paused, in case this host restarts before then. */
  async #storeNames(): Promise<void> {
    const names = [...this.#lines.map(({ job }) => job), ...this.#waiting.keys()]
      .filter(job => !isDerivedName(job, this.#crontab))
      .sort();
    if (this.#storedNames === null || isDeepStrictEqual(names, this.#storedNames)) return;
    const write = () =>
      writeGivenNames(this.#host.client, this.#crontab, names, this.#host.stopping);
    if (await this.#attempt("store the names of the lines", write)) this.#storedNames = names;
  }

  async #pauseIdle(): Promise<void> {
    const jobs = await derivedJobs(this.#host, this.#crontab, RECENT_RUNS).catch(() => []);
    const listed = new Map(jobs.map(info => [info.job, info]));
    for (const [job, checksLeft] of this.#waiting) {
      let left = 0;
      const pause = async (): Promise<void> => {
        const info = listed.get(job) ?? (await this.#inspect(job));
        if (info?.definition === undefined || info.definition.external || info.paused) return;
        // A pause would cancel the takeover of a run whose host has died.
        if (isRunning(info)) left = info.workers.length === 0 ? checksLeft : checksLeft - 1;
        else if (info.workers.length > 0 || !(await this.#pause(info))) left = checksLeft - 1;
      };
      if (!(await this.#attempt("pause the jobs of removed lines", pause))) return;
      if (left === 0) this.#waiting.delete(job);
      else this.#waiting.set(job, left);
    }
  }

  /** Several hosts may ask for the pause, and only the host that succeeds passes on the due run. */
  async #pause(before: JobInfo): Promise<boolean> {
    const { client, owner, stopping } = this.#host;
    stopping.throwIfAborted();
    const { job } = before;
    const params = { job, by: owner, why: REMOVED, ifNoWorker: true };
    if (!(await client.call("job.pause", params)).changed) return false;
    this.#paused.set(job, { before, checksLeft: HAND_OVER_CHECKS });
    this.#host.announcerOf(job)("removed", `${REMOVED}; the job is now paused`, { paused: true });
    return true;
  }

  /** A shutdown does not cancel these requests, because no other host would pass on the run. */
  async #handOver(before: JobInfo, isLastCheck: boolean): Promise<void> {
    const after = await this.#host.client.schedule(before.job).inspect({ runs: RECENT_RUNS });
    const slot = after === null ? null : cancelledTime(before, after);
    if (slot === null) return;
    const run = `the run for ${isoTime(slot)}`;
    const successors = successorsOf(before, this.#lines);
    if (successors.length === 0 && isLastCheck) {
      const message = `${run} was cancelled, because no remaining line has this schedule`;
      this.#host.announcerOf(before.job)("run-cancelled", message, { slot });
    }
    for (const job of successors) {
      if (!(await makeDue(this.#host.client, job, slot))) continue;
      const message = `${run} is made up, because this line replaces ${before.job}`;
      this.#host.announcerOf(job)("run-made-up", message, { slot, replaces: before.job });
    }
  }

  async #forget(job: string): Promise<void> {
    const info = await this.#inspect(job);
    if (info?.paused?.why !== REMOVED || this.#paused.has(job)) return;
    if (info.workers.length > 0 || isRunning(info)) return;
    const forgotten = this.#host.client.call(
      "job.forget",
      { job },
      { signal: this.#host.stopping },
    );
    // Another host may have been faster.
    await forgotten.catch((error: { readonly code?: string }) => {
      if (error.code !== "NO_SUCH_JOB") throw error;
    });
    this.#host.announcerOf(job)("forgotten", `${REMOVED}; the job and its records are now deleted`);
  }
}
