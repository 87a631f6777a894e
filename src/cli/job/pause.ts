/** `job pause` and `job resume`, for one job or for all jobs with a prefix. */
import type { Command } from "commander";
import type { JobInfo } from "holdfast-client";
import { LIMITS, REMOVED_LINE } from "holdfast-protocol";
import { type CommonOptions, type Context, misuseError } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { defaultAsker } from "../frame/owner.js";
import { durationWithin } from "../frame/program.js";
import { type Act, jobSubcommand, report, statusOf } from "./control.js";
import { describePause, zoneOf } from "./tables.js";
import { zonedTime } from "./times.js";

interface PauseOptions extends CommonOptions {
  readonly for?: number;
  readonly prefix?: boolean;
  readonly reason?: string;
}

interface Outcome {
  readonly changed: boolean;
  readonly untilMs?: number;
  readonly text: string;
}

/** Changes one job after another. A failure stops the command, which is safe to run again. */
async function forPrefix(
  context: Context,
  prefix: string,
  change: (job: JobInfo) => Promise<Outcome>,
): Promise<number> {
  // An unset shell variable must not change every job of the cluster.
  if (prefix === "")
    throw misuseError("the prefix is empty; give the beginning of the jobs' names");
  const results: { readonly job: string; readonly changed: boolean }[] = [];
  for await (const job of context.client.jobs({ prefix, runs: 0 })) {
    if (job.definition === undefined) continue;
    const { text, ...result } = await change(job);
    results.push({ job: job.job, ...result });
    if (!context.json) report(context, job.job, {}, text);
  }
  if (context.json) context.printJson(results);
  if (results.length > 0) return EXIT.done;
  context.say(`no job with a stored schedule has a name that begins with ${printable(prefix)}`);
  return EXIT.negative;
}

const pause: Act<PauseOptions> = async (context, name, options) => {
  const { reason: why } = options;
  const pauseOne = async (job: string): Promise<Outcome> => {
    const params = { job, by: defaultAsker(), ...(why === undefined ? {} : { why }) };
    const end = options.for === undefined ? {} : { forMs: Math.round(options.for) };
    const { changed } = await context.client.call("job.pause", { ...params, ...end });
    if (!changed) return { changed, text: "already paused" };
    // The pause has taken effect, so a failed read must not fail the command.
    const isTimed = options.for !== undefined;
    const status = isTimed ? await statusOf(context.client, job).catch(() => null) : null;
    const untilMs = status?.paused?.untilMs;
    if (untilMs === undefined) return { changed, text: "paused; runs in progress continue" };
    const text = `paused until ${zonedTime(untilMs, zoneOf(status))}; runs in progress continue`;
    return { changed, untilMs, text };
  };
  if (options.prefix === true)
    // An earlier pause keeps its reason and its end.
    return forPrefix(context, name, async ({ job, paused }) =>
      paused === undefined ? pauseOne(job) : { changed: false, text: "already paused" },
    );
  const { text, ...result } = await pauseOne(name);
  return report(context, name, result, text);
};

const resume: Act<PauseOptions> = async (context, name, { prefix, reason }) => {
  const resumeOne = async (job: string): Promise<Outcome> => {
    const { changed } = await context.client.call("job.resume", { job });
    return { changed, text: changed ? "resumed" : "not paused" };
  };
  if (prefix === true)
    return forPrefix(context, name, async job => {
      const { paused } = job;
      if (paused === undefined) return { changed: false, text: "not paused" };
      // The job of a removed line has no worker, so resuming it would only record missed runs.
      const isMeant = reason === undefined ? paused.why !== REMOVED_LINE : paused.why === reason;
      if (isMeant) return resumeOne(job.job);
      return { changed: false, text: `stays paused ${describePause(paused, zoneOf(job))}` };
    });
  if (reason !== undefined) throw misuseError("--reason selects among several jobs; add --prefix");
  const { changed, text } = await resumeOne(name);
  return report(context, name, { changed }, text);
};

const pauseMs = durationWithin("1s", `${Math.floor(LIMITS.holdMaxMs / 86_400_000)}d`);

export const pauseCommand = (): Command =>
  jobSubcommand("pause", "Start no more scheduled runs of a job, on any host.", pause)
    .option("--for <duration>", "resume automatically after this time", pauseMs)
    .option("--reason <text>", "reason, shown to others")
    .option("--prefix", "pause all jobs whose names begin with NAME, unless they are paused");

export const resumeCommand = (): Command =>
  jobSubcommand("resume", "Resume a paused job, without making up for paused runs.", resume)
    .option("--prefix", "resume all jobs whose names begin with NAME, except removed lines")
    .option("--reason <text>", "with --prefix: only the jobs that were paused with this reason");
