/** Runs the command of a job for one attempt, and passes on its output. */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { JobRun } from "holdfast-client";
import { isoTime } from "../../cron/index.js";
import { printable } from "../frame/output/table.js";
import type { Capture } from "../held/capture.js";
import { type ClaimedRun, runClaimed } from "../held/run-claimed.js";
import type { Process, RunEnd } from "../held/runner.js";
import { forwardLines } from "./output.js";

/** Describes the process to start. */
export type Launch = Omit<Process, "readOutput" | "sharesTerminal"> &
  Required<Pick<Process, "input">>;

export interface CommandEnd extends RunEnd {
  /**
   * Resolves once the output has been passed on. A success must be recorded without this wait,
   * during which the run's time limit could pass.
   */
  readonly outputClosed: Promise<void>;
}

/** Receives the unmasked output of an attempt, even if the job is private. */
export interface OutputWatcher {
  /** Receives both streams, in the order in which their data arrives. */
  add(chunk: Buffer): void;
  /** Called once, after the output. `exitCode` is null if CMD was not started. */
  end(exitCode: number | null): void;
}

interface AttemptDetails {
  /** The scheduled date in the job's zone. */
  readonly date: string;
  readonly capture: Capture;
  readonly watcher?: OutputWatcher | null;
}

/** How long to wait for output after CMD has exited. A background process may keep the pipes. */
const OUTPUT_WITHIN_MS = 1_000;

const environmentOf = (run: JobRun, date: string): Readonly<Record<string, string>> => ({
  HOLDFAST_JOB: run.job,
  HOLDFAST_SCHEDULED_AT: isoTime(run.scheduledAt.getTime()),
  HOLDFAST_SCHEDULED_DATE: date,
  HOLDFAST_SLOT: String(run.scheduledAt.getTime()),
  HOLDFAST_ATTEMPT: String(run.attempt),
  HOLDFAST_LOCK_NAME: run.name,
  HOLDFAST_LOCK_KEY: run.key,
  HOLDFAST_FENCING_TOKEN: String(run.token),
});

/** Resolves and rejects like `runClaimed`. */
export async function runCommand(
  launch: Launch,
  run: JobRun,
  host: Omit<ClaimedRun, "claim" | "what">,
  { date, capture, watcher }: AttemptDetails,
): Promise<CommandEnd | null> {
  const pipes: Socket[] = [];
  const closed: Promise<void>[] = [];
  const readOutput = (stdout: Socket, stderr: Socket): void => {
    const prefix = `[${printable(run.job)}] `;
    capture.watch(stdout, stderr);
    for (const pipe of [stdout, stderr]) pipe.on("data", (chunk: Buffer) => watcher?.add(chunk));
    closed.push(forwardLines(stdout, process.stdout, prefix));
    closed.push(forwardLines(stderr, process.stderr, prefix));
    pipes.push(stdout, stderr);
  };
  const options = {
    ...launch.options,
    env: { ...launch.options.env, ...environmentOf(run, date) },
  };
  const end = await runClaimed(
    { ...launch, options, readOutput },
    { ...host, claim: run, what: "run" },
  ).catch((error: unknown) => {
    watcher?.end(null);
    throw error;
  });
  if (end === null) {
    watcher?.end(null);
    return null;
  }
  await capture.drain();
  const outputClosed = Promise.race([
    Promise.all(closed),
    pause(OUTPUT_WITHIN_MS, null, { ref: false }),
  ]).then(() => {
    for (const pipe of pipes) if (!pipe.destroyed) pipe.unref();
    watcher?.end(end.code);
  });
  return { ...end, outputClosed };
}
