/** Runs the command of a job for one attempt, and passes on its output. */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { JobRun } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { type ClaimedRun, runClaimed } from "../held/run-claimed.js";
import type { Process, RunEnd } from "../held/runner.js";
import { problemInMessage } from "../held/script-check.js";
import { HELD_EXIT } from "../output/exit-codes.js";
import { printable } from "../output/table.js";
import { forwardLines, Tail } from "./output.js";

/** Describes the process to start. */
export type Launch = Omit<Process, "readOutput" | "sharesTerminal"> &
  Required<Pick<Process, "input">>;

export interface CommandEnd extends RunEnd {
  /**
   * Resolves, once the output has been passed on, with the end of standard error as one line.
   * A success must be recorded without this wait, during which the run's time limit could pass.
   */
  readonly lastErrors: Promise<string>;
}

/** How long to wait for output after CMD has exited. A background process may keep the pipes. */
const OUTPUT_WITHIN_MS = 1_000;
/** Leaves room in the note for the exit code. */
const MAX_ERROR_BYTES = LIMITS.remarkBytes - 64;

const environmentOf = (run: JobRun): Readonly<Record<string, string>> => ({
  HOLDFAST_JOB: run.job,
  HOLDFAST_SLOT: String(run.scheduledAt.getTime()),
  HOLDFAST_ATTEMPT: String(run.attempt),
  HOLDFAST_LOCK_NAME: run.name,
  HOLDFAST_LOCK_KEY: run.key,
  HOLDFAST_FENCING_TOKEN: String(run.token),
});

/** Whether a shell reports with this exit code that it could not start a program. */
export const isStartFailure = (code: number): boolean =>
  code === HELD_EXIT.notFound || code === HELD_EXIT.notExecutable;

function lastErrorsIn(tail: Tail, code: number, { options }: Launch): string {
  // The shell prints the name of a missing command as it is.
  const text = tail.text(MAX_ERROR_BYTES, code === HELD_EXIT.notFound);
  const problem = isStartFailure(code) && problemInMessage(text.split(" | ").at(-1) ?? "", options);
  return problem || text;
}

/** Resolves and rejects like `runClaimed`. */
export async function runCommand(
  launch: Launch,
  run: JobRun,
  host: Omit<ClaimedRun, "claim" | "what">,
): Promise<CommandEnd | null> {
  const tail = new Tail();
  const pipes: Socket[] = [];
  const closed: Promise<void>[] = [];
  const readOutput = (stdout: Socket, stderr: Socket): void => {
    const prefix = `[${printable(run.job)}] `;
    stderr.on("data", (chunk: Buffer) => tail.add(chunk));
    closed.push(forwardLines(stdout, process.stdout, prefix));
    closed.push(forwardLines(stderr, process.stderr, prefix));
    pipes.push(stdout, stderr);
  };
  const options = { ...launch.options, env: { ...launch.options.env, ...environmentOf(run) } };
  const end = await runClaimed(
    { ...launch, options, readOutput },
    { ...host, claim: run, what: "run" },
  );
  if (end === null) return null;
  const lastErrors = Promise.race([
    Promise.all(closed),
    pause(OUTPUT_WITHIN_MS, null, { ref: false }),
  ]).then(() => {
    for (const pipe of pipes) if (!pipe.destroyed) pipe.unref();
    return lastErrorsIn(tail, end.code, launch);
  });
  return { ...end, lastErrors };
}
