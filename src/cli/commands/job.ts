/** `job` lists, inspects and controls scheduled jobs. `work` and `next` are in ../job. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { type CommonOptions, type Context, misuseError, withContext } from "../context.js";
import { defaultAsker } from "../held/owner.js";
import { nextCommand } from "../job/next.js";
import { describeJob, type Job, jobsTable } from "../job/tables.js";
import { isoTime } from "../job/times.js";
import { workCommand } from "../job/work.js";
import { EXIT, exitCodeOf } from "../output/exit-codes.js";
import { printable } from "../output/table.js";
import { action, clusterCommand, familyCommand, wholeNumber } from "../program.js";

interface JobOptions extends CommonOptions {
  readonly force?: boolean;
  readonly limit?: number;
  readonly why?: string;
}

type Act = (context: Context, job: string, options: JobOptions) => Promise<number>;

const LISTED_RUNS = 3;
const DEFAULT_SHOWN_RUNS = 10;

const list: Act = async ({ client, json, print, printJson, say }, prefix) => {
  const jobs: Job[] = [];
  for await (const job of client.jobs({ prefix, runs: LISTED_RUNS })) jobs.push(job);
  if (json) printJson(jobs);
  else if (jobs.length > 0) print(jobsTable(jobs));
  else say(prefix === "" ? "there are no jobs" : `no job's name begins with ${printable(prefix)}`);
  return EXIT.done;
};

const show: Act = async ({ client, json, print, printJson }, job, options) => {
  const { limit = DEFAULT_SHOWN_RUNS } = options;
  const status = await client.call("job.get", { job, runs: 0 });
  const { runs } = limit === 0 ? { runs: [] } : await client.call("job.runs", { job, limit });
  if (json) printJson({ ...status, lastRuns: runs });
  else print(describeJob(status, runs));
  return EXIT.done;
};

/** Prints the result as JSON, or as a sentence about the job. */
function report({ json, print, printJson }: Context, job: string, result: object, text: string) {
  if (json) printJson(result);
  else print(`${printable(job)}: ${text}`);
  return EXIT.done;
}

const pause: Act = async (context, job, { why }) => {
  const params = { job, by: defaultAsker(), ...(why === undefined ? {} : { why }) };
  const result = await context.client.call("job.pause", params);
  const text = result.changed ? "paused; runs in progress continue" : "already paused";
  return report(context, job, result, text);
};

const resume: Act = async (context, job) => {
  const result = await context.client.call("job.resume", { job });
  return report(context, job, result, result.changed ? "resumed" : "not paused");
};

/** Returns null if the user's role does not permit inspecting the job. */
const workerCount = ({ client }: Context, job: string): Promise<number | null> =>
  client.call("job.get", { job, runs: 0 }).then(
    ({ workers }) => workers.length,
    (error: unknown) => {
      if (error instanceof HoldfastError && exitCodeOf(error) === EXIT.refused) return null;
      throw error;
    },
  );

const run: Act = async (context, job) => {
  const result = await context.client.call("job.run", { job });
  if (result.state === "skipped") {
    report(context, job, result, "skipped, because the previous run is still in progress");
    return EXIT.negative;
  }
  report(context, job, result, `the run for ${isoTime(result.slot)} is due`);
  if ((await workerCount(context, job).catch(() => null)) === 0)
    context.say("the job has no worker, so the run cannot start yet");
  return EXIT.done;
};

const forget: Act = async (context, job, { force = false }) => {
  const workers = (await workerCount(context, job)) ?? 0;
  if (workers > 0 && !force)
    throw misuseError(
      `${printable(job)} still has workers, which would declare the job again, without any pause; ` +
        "stop the workers first, or use --force",
    );
  const result = await context.client.call("job.forget", { job });
  report(context, job, result, "deleted the job and its record of runs");
  if (workers > 0)
    context.say("a worker will declare the job again, and the job will not be paused");
  return EXIT.done;
};

function subcommand(name: string, description: string, act: Act, argument = "<name>"): Command {
  return action<JobOptions>(
    clusterCommand(name, description).argument(argument),
    ([job = ""], options) => withContext(options, context => act(context, job, options)),
  );
}

/** `command` holds the arguments after `--`. */
export function jobCommand(command: readonly string[]): Command {
  return familyCommand("job", "Run, inspect and control scheduled jobs.", [
    workCommand(command),
    subcommand("list", "List the jobs with their next run and last outcomes.", list, "[prefix]"),
    subcommand("show", "Show a job's schedule, workers and runs.", show).option(
      "--limit <n>",
      `maximum number of runs (default ${DEFAULT_SHOWN_RUNS})`,
      wholeNumber,
    ),
    subcommand("pause", "Start no more scheduled runs of a job, on any host.", pause).option(
      "--why <text>",
      "reason, shown to others",
    ),
    subcommand("resume", "Resume a paused job, without making up for paused runs.", resume),
    subcommand("run", "Make a run due now, even if the job is paused.", run),
    subcommand("forget", "Delete a job's definition and its record of runs.", forget).option(
      "--force",
      "even if the job has workers, which then declare it again",
    ),
    nextCommand(),
  ]);
}
