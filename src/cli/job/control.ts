/** The part that the commands for controlling a job share. */
import type { Command } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT, exitCodeOf } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import type { Job } from "./tables.js";

/** Returns the exit code. */
export type Act<Options> = (context: Context, job: string, options: Options) => Promise<number>;

export function jobSubcommand<Options extends CommonOptions>(
  name: string,
  description: string,
  act: Act<Options>,
  argument = "<name>",
): Command {
  return action<Options>(
    clusterCommand(name, description).argument(argument),
    ([job = ""], options) => withContext(options, context => act(context, job, options)),
  );
}

/** Prints the result as JSON, or as sentences about the job. */
export function report(context: Context, job: string, result: object, ...texts: string[]): number {
  if (context.json) context.printJson(result);
  else for (const text of texts) context.print(printable(`${job}: ${text}`));
  return EXIT.done;
}

/** Returns null if the job is unknown, or if the user's role does not permit inspecting it. */
export const statusOf = (client: Client, job: string, runs = 0): Promise<Job | null> =>
  client.call("job.get", { job, runs }).catch((error: unknown) => {
    const code = error instanceof HoldfastError ? exitCodeOf(error) : null;
    if (code === EXIT.refused || code === EXIT.negative) return null;
    throw error;
  });

export const workerCount = async (client: Client, job: string): Promise<number | null> =>
  (await statusOf(client, job))?.workers.length ?? null;
