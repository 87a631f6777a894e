/** Runs the command of a job for one attempt, and passes on its output. */
import type { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import type { JobRun } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { type ClaimedRun, runClaimed } from "../held/run-claimed.js";
import type { Process, RunEnd } from "../held/runner.js";
import { HELD_EXIT } from "../output/exit-codes.js";
import { printable } from "../output/table.js";
import { forwardLines, Tail } from "./output.js";

/** Describes the process to start. */
export type Launch = Omit<Process, "readOutput" | "sharesTerminal"> &
  Required<Pick<Process, "input">>;

export interface CommandEnd extends RunEnd {
  /** The last lines of standard error, as one line. */
  readonly lastErrors: string;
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
  await Promise.race([Promise.all(closed), pause(OUTPUT_WITHIN_MS, null, { ref: false })]);
  for (const pipe of pipes) if (!pipe.destroyed) pipe.unref();
  // The shell prints the name of a missing command as it is.
  return { ...end, lastErrors: tail.text(MAX_ERROR_BYTES, end.code === HELD_EXIT.notFound) };
}
