/**
 * The part that `job work` and `cron` share: it runs commands for the client's job workers, reports
 * each attempt, and shuts down in order.
 */

import { setImmediate as nextIteration } from "node:timers/promises";
import { type Command, Option } from "commander";
import {
  type Client,
  type JobRun,
  RunStoppedError,
  type Schedule,
  type ScheduleOptions,
} from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import { isoTime } from "../../cron/index.js";
import { type CommonOptions, withContext } from "../frame/context.js";
import { defaultOwner } from "../frame/owner.js";
import { durationWithin, ttlMs } from "../frame/program.js";
import { wantsWholeOutput } from "../frame/reader.js";
import { CannotStart, unwatched } from "../held/child.js";
import { needsReport } from "../held/command-failure.js";
import { type Announce, announceError, announcer, watchCluster } from "../held/messages.js";
import { prepareToRun } from "../held/runner.js";
import { marginMsOf } from "../held/watchdog-protocol.js";
import { AttemptRecord, isStartFailure, summaryOf } from "./attempt-record.js";
import { Describer, type JobCommand } from "./describe.js";
import { type CommandEnd, type Launch, type OutputWatcher, runCommand } from "./run-command.js";
import { dateOfRun } from "./run-date.js";
import type { JobSettings } from "./settings.js";
import { reportSkips } from "./skipped.js";

export interface HostOptions extends CommonOptions {
  readonly ttl?: number;
  readonly owner?: string;
  readonly drain?: number;
}

const DEFAULT_TTL_MS = 15_000;

export function withHostOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        "--ttl <duration>",
        "time after which another host takes over a run if this host crashes (default 15s)",
      ).argParser(ttlMs),
    )
    .addOption(
      new Option(
        "--drain <duration>",
        "how long runs may continue after SIGTERM (default: no limit)",
      ).argParser(durationWithin("0", "596h")),
    )
    .option("--owner <text>", "name of this worker, shown to others (default user@host:pid)");
}

/** The message is the run's note, and `summary` is for this host's log. */
class CommandFailed extends Error {
  readonly summary: string;
  constructor(note: string, summary: string) {
    super(note);
    this.summary = summary;
    // The client would otherwise store this stack trace in place of the command's output.
    this.stack = "";
  }
}

const wasStopped = ({ by, why }: RunStoppedError): string =>
  `was stopped${by ? ` by ${by}` : ""}${why ? `: ${why}` : ""}`;

export interface HostedJob {
  readonly job: string;
  readonly schedule: ScheduleOptions & Pick<JobSettings, "killAfter" | "killMode" | "okExit">;
  /** Equal on all hosts that do the same work for the job. */
  readonly fingerprint?: string;
  /** Called for each attempt, so that a reload can change the command of a running worker. */
  launch(): Launch;
  /** Describes the command that `launch` currently starts. */
  command(): JobCommand;
  watchOutput?(run: JobRun): OutputWatcher | null;
  /** Called when the cluster has accepted the definition. */
  onReady(): void;
  /** If true, a command that cannot be found stops the host instead of failing the run. */
  readonly isOnlyJob?: boolean;
}

function scheduleOf(client: Client, job: HostedJob): Schedule {
  const {
    killAfter: _killAfter,
    killMode: _killMode,
    okExit: _okExit,
    ...definition
  } = job.schedule;
  return client.schedule(job.job, definition);
}

export class JobHost {
  readonly client: Client;
  readonly owner: string;
  /** Reports an event that concerns the whole process. */
  readonly announce: Announce;
  readonly #options: HostOptions;
  readonly #stopping = new AbortController();
  /** One controller for each command in progress, which stops that command. */
  readonly #running = new Set<AbortController>();
  readonly #describers = new Map<HostedJob, Describer>();
  #drainTimer: NodeJS.Timeout | undefined;
  /** The reason if the host has stopped because it cannot start commands. */
  failure: CannotStart | null = null;

  constructor(client: Client, owner: string, announce: Announce, options: HostOptions) {
    this.client = client;
    this.owner = owner;
    this.announce = announce;
    this.#options = options;
    prepareToRun();
  }

  /** Fires when the workers must stop claiming runs. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  announcerOf(job: string): Announce {
    return announcer([job], this.#options.json === true);
  }

  /** Begins the shutdown. The commands in progress have the `--drain` time to finish. */
  stop(): void {
    if (this.stopping.aborted) return;
    this.#stopping.abort();
    if (this.#running.size === 0) return;
    const message = "waiting for the runs in progress to finish; a second signal stops them";
    this.announce("draining", message, { runs: this.#running.size });
    const { drain } = this.#options;
    if (drain !== undefined) this.#drainTimer = setTimeout(() => this.stopCommands(), drain);
  }

  /** Stops the commands in progress. Their runs are abandoned, so other hosts can take over. */
  stopCommands(): void {
    for (const controller of this.#running) controller.abort();
  }

  close(): void {
    clearTimeout(this.#drainTimer);
  }

  /**
   * Works on a job until `signal` fires and its runs have finished. The client's own `drain` is not
   * used, because a reload also replaces workers, and a reload must never stop a command.
   */
  work(job: HostedJob, signal: AbortSignal): Promise<void> {
    const { fingerprint } = job;
    const describer = new Describer(this.client, job.job, () => job.command(), signal);
    signal.addEventListener("abort", () => this.#describers.delete(job));
    return scheduleOf(this.client, job).work(run => this.#attempt(job, run), {
      signal,
      ...(fingerprint === undefined ? {} : { fingerprint }),
      onReady: () => {
        this.#describers.set(job, describer);
        describer.send();
        job.onReady();
      },
      onRedeclared: message => this.announcerOf(job.job)("warning", message),
      onError: (error, run) => {
        if (!needsReport(error, run)) return;
        const text = error instanceof Error ? error.message : String(error);
        const cause = error instanceof CommandFailed ? error.summary : text;
        if (error instanceof RunStoppedError) this.#report(run, "run-stopped", wasStopped(error));
        else if (run.remainingMs === 0) this.#report(run, "lost", `did not finish here: ${cause}`);
        else this.#report(run, "run-failed", `failed: ${cause}`);
      },
    });
  }

  /** Stores a job's definition again, and returns whether the cluster had another one. */
  declare(job: HostedJob, signal: AbortSignal): Promise<boolean> {
    return scheduleOf(this.client, job).define({ signal });
  }

  /** Stores a job's description again, after a reload has changed its command. */
  describe(job: HostedJob): void {
    this.#describers.get(job)?.send();
  }

  /** Returns if the run is done or has been given up, and throws if it has failed. */
  async #attempt(job: HostedJob, run: JobRun): Promise<void> {
    const startedMs = performance.now();
    const controller = new AbortController();
    this.#running.add(controller);
    this.#report(run, "run-started", "started");
    const stopReportingSkips = reportSkips(this.client, run, this.announcerOf(run.job));
    this.#describers.get(job)?.refresh();
    const launch = job.launch();
    const record = new AttemptRecord(job.command(), launch.options);
    let end: CommandEnd | null;
    try {
      const date = await dateOfRun(this.client, run, job.schedule, this.announcerOf(run.job));
      end = await runCommand(
        launch,
        run,
        {
          shutdown: controller.signal,
          ttlMs: this.#options.ttl ?? DEFAULT_TTL_MS,
          killAfterMs: job.schedule.killAfter,
          killMode: job.schedule.killMode,
          announce: this.announcerOf(run.job),
        },
        { date, capture: record.capture, watcher: job.watchOutput?.(run) ?? null },
      );
    } catch (error) {
      if (!(error instanceof CannotStart)) throw error;
      if (!(error.isHostFault || job.isOnlyJob)) {
        record.attach(this.client, run);
        throw new CommandFailed(
          record.note("the command cannot be started", error.message),
          error.message,
        );
      }
      this.#running.delete(controller);
      await this.#fail(error);
      end = null;
    } finally {
      this.#running.delete(controller);
      stopReportingSkips();
    }
    if (end?.wasUnwatched) await this.#fail(unwatched());
    if (end !== null) await this.#conclude(job, run, record, { ...end, startedMs });
    else if (!run.signal.aborted) await this.#giveBack(run);
  }

  /** Stores the output of a command that has exited, and decides the attempt's outcome. */
  async #conclude(
    job: HostedJob,
    run: JobRun,
    record: AttemptRecord,
    end: CommandEnd & { readonly startedMs: number },
  ): Promise<void> {
    const isDone = !end.wasStopped && (end.code === 0 || job.schedule.okExit?.includes(end.code));
    // If CMD succeeded just before `job stop`, a failure would invite a repetition of its work.
    const beatsStop = isDone && run.signal.reason instanceof RunStoppedError;
    // The worker knows why else the run had to stop, and reports that.
    if (run.signal.aborted && !beatsStop) return record.attach(this.client, run);
    if (isDone) {
      record.attach(this.client, run);
      if (beatsStop) await run.done();
      const finished = `finished after ${formatDuration(performance.now() - end.startedMs)}`;
      void end.outputClosed.then(() => this.#report(run, "run-done", finished));
      return;
    }
    if (end.wasStopped || end.killed) {
      const how = `the command was ${end.wasStopped ? "stopped" : "killed"} (exit code ${end.code})`;
      this.#report(run, "run-abandoned", `is abandoned: ${how}`);
      const note = end.wasStopped ? how : record.note(summaryOf(end), record.errorsAfter(end));
      record.attach(this.client, run, note);
      return await run[Symbol.asyncDispose]();
    }
    await end.outputClosed;
    record.attach(this.client, run);
    const [summary, errors] = [summaryOf(end), record.errorsAfter(end)];
    const logged = isStartFailure(end.code) && errors !== "" ? `${summary}: ${errors}` : summary;
    throw new CommandFailed(record.note(summary, errors), logged);
  }

  /** Resolves when the workers have stopped claiming, so that they cannot get the same run again. */
  async #fail(error: CannotStart): Promise<void> {
    if (this.failure === null) this.announce("failed", error.message);
    this.failure ??= error;
    this.stop();
    await nextIteration();
  }

  /** Returns a run whose command never started. Unlike a release, this uses up no attempt. */
  async #giveBack(run: JobRun): Promise<void> {
    this.#report(
      run,
      "run-abandoned",
      "is left to other hosts, because the command was not started",
    );
    await this.client.call("slot.finish", { key: run.key, outcome: "unused" }).catch(() => null);
    await run[Symbol.asyncDispose]();
  }

  #report({ job, scheduledAt, attempt, token }: JobRun, event: string, text: string): void {
    const slot = scheduledAt.getTime();
    const which = attempt === 1 ? "the run" : `attempt ${attempt} of the run`;
    this.announcerOf(job)(event, `${which} for ${isoTime(slot)} ${text}`, { slot, attempt, token });
  }
}

/**
 * Runs `act` with a host that stops at the first of `signals`. The host does not wait for a quorum
 * first, because a worker must outlast an outage of any length, also one at its start.
 */
export function withHost(
  name: string,
  options: HostOptions,
  signals: readonly NodeJS.Signals[],
  act: (host: JobHost) => Promise<number>,
  onError?: (error: Error) => void,
): Promise<number> {
  const { ttl = DEFAULT_TTL_MS, owner = defaultOwner() } = options;
  const announce = announcer([name], options.json === true);
  // A log reader that exits must not stop the jobs.
  wantsWholeOutput();
  const hosted = async ({ client }: { readonly client: Client }): Promise<number> => {
    const host = new JobHost(client, owner, announce, options);
    const onSignal = (): void => (host.stopping.aborted ? host.stopCommands() : host.stop());
    for (const signal of signals) process.on(signal, onSignal);
    const stopReports = watchCluster(client, announce, options.endpoints);
    try {
      const exitCode = await act(host);
      return host.failure?.exitCode ?? exitCode;
    } finally {
      stopReports();
      host.close();
      for (const signal of signals) process.off(signal, onSignal);
    }
  };
  return withContext(options, hosted, {
    ttlMs: ttl,
    marginMs: marginMsOf(ttl),
    owner,
    asksNodes: true,
    reportError: error => {
      announceError(announce, error);
      onError?.(error);
    },
  });
}
