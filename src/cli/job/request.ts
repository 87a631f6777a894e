/** `job run` starts a run now, repeats one scheduled time, or backfills a range of times. */

import { type Command, Option } from "commander";
import { HoldfastError } from "holdfast-client";
import {
  LIMITS,
  plural,
  REMOVED_LINE,
  REMOVED_LINE_ADVICE,
  type WireResultOf,
} from "holdfast-protocol";
import { isConfirmed } from "../frame/confirmation.js";
import {
  type CommonOptions,
  type Context,
  complain,
  misuseError,
  withContext,
} from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable, table } from "../frame/output/table.js";
import { defaultAsker } from "../frame/owner.js";
import { action, clusterCommand } from "../frame/program.js";
import { report, statusOf } from "./control.js";
import { scheduledTime } from "./scheduled-time.js";
import { type Job, zoneOf } from "./tables.js";
import { argumentFor, spanOf, type WrittenTime, writtenTime, zonedTime } from "./times.js";

interface RunOptions extends CommonOptions {
  readonly at?: WrittenTime;
  readonly from?: WrittenTime;
  readonly to?: WrittenTime;
  readonly yes?: boolean;
}

const HELP = `
Without a time, the run is a new run for the current time. With --at or --from,
the job's workers receive the original scheduled times, one at a time and oldest
first. A time that is done is never repeated. The command does not wait for the
runs; holdfast job show lists them, and job stop --requested cancels the rest.
A script that reads neither HOLDFAST_SCHEDULED_DATE nor HOLDFAST_SCHEDULED_AT
does today's work in each run.

A time without an offset is in the job's zone. A date alone means that day's run
in --at, the start of the day in --from, and the end of the day in --to.
  holdfast job run report --at 2027-03-27T03:00
  holdfast job run report --from 2027-03-20 --to 2027-03-27

Exit codes: 0 the runs are requested; 1 the run was skipped, the range has no
such times, or you answered no; 4 the time cannot be run again.`;

function warnOfNoWorker({ say }: Context, status: Job | null): void {
  if (status?.workers.length === 0) say("the job has no worker, so the run cannot start yet");
}

/** Warns about a removed crontab line. The request is still valid, because the line may return. */
async function checkedStatus({ client, say }: Context, job: string, runs = 0): Promise<Job | null> {
  const status = await statusOf(client, job, runs);
  if (status?.paused?.why === REMOVED_LINE && status.workers.length === 0)
    say(printable(`${job}: ${REMOVED_LINE_ADVICE}`));
  return status;
}

async function runNow(context: Context, job: string): Promise<number> {
  const status = await checkedStatus(context, job, 1);
  const zone = zoneOf(status);
  const result = await context.client.call("job.run", { job });
  if (result.state === "skipped") {
    report(context, job, result, "skipped, because the previous run is still in progress");
    return EXIT.negative;
  }
  report(context, job, result, `the run for ${zonedTime(result.slot, zone)} is due`);
  warnOfNoWorker(context, status);
  const { slot = 0, lastSlot = slot, state = "" } = status?.lastRuns[0] ?? {};
  if (["failed", "abandoned", "missed"].includes(state) && status?.definition?.external !== true)
    context.say(
      "this is a new run for the current time; if the job bases its work on the scheduled time, " +
        `repeat the ${state} run with ` +
        `holdfast job run ${nameArgument(job)} --at ${argumentFor(lastSlot, zone)}`,
    );
  return EXIT.done;
}

const UTC_TIME = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;

/** Returns why a time was rejected, in the job's zone, or null for any other error. */
function whyRejected({ code, message, details }: HoldfastError, slot: number, zone: string) {
  const time = argumentFor(slot, zone);
  if (code === "SLOT_TAKEN") return `the run for ${time} is in progress`;
  if (code === "SLOT_CLOSED")
    return details.outcome === "done"
      ? `the run for ${time} is done, and a time that is done is never repeated`
      : `${time} is older than the job's records, so it may have been done`;
  if (details.nearest === undefined) return null;
  return message
    .replace(/^.*?INVALID_PARAMETER: /, "")
    .replace(UTC_TIME, text => argumentFor(Date.parse(text), zone));
}

async function repeat(context: Context, job: string, at: WrittenTime): Promise<number> {
  const { client } = context;
  const status = await checkedStatus(context, job);
  const zone = zoneOf(status);
  const slot = await scheduledTime(client, job, status, at);
  const result = await client
    .call("job.request", { job, slot, by: defaultAsker() })
    .catch((error: unknown) => {
      const cause = error instanceof HoldfastError ? whyRejected(error, slot, zone) : null;
      if (!(error instanceof HoldfastError) || cause === null) throw error;
      const { code, details } = error;
      const isNewJob = details.nearest !== undefined && slot < (status?.changedAtMs ?? 0);
      const remedy = isNewJob ? "; omit --at to start a run for the current time" : "";
      throw new HoldfastError({ code, details, message: printable(`${job}: ${cause}${remedy}`) });
    });
  const state = result.added > 0 ? "is requested" : "was already requested";
  const others = result.pending > 1 ? `; ${result.pending} requested times are waiting` : "";
  const text = `the run for ${zonedTime(slot, zone)} ${state}${others}`;
  report(context, job, { slot, ...result }, text);
  warnOfNoWorker(context, status);
  return EXIT.done;
}

function describeOmitted({ say }: Context, preview: WireResultOf<"job.preview">): void {
  if (preview.restored)
    say(
      "times that were affected by a restore are left out, because they may have run; " +
        "request each such time with --at",
    );
  if (preview.olderSchedule) say("missed and skipped times of an earlier schedule are left out");
  if (preview.more)
    say(
      `later times are left out, because at most ${LIMITS.jobRequests} times can wait; ` +
        "run this command again when these runs have finished",
    );
}

/** Requests exactly the listed times, so that a run that fails meanwhile is not added unseen. */
async function backfill(context: Context, job: string, from: WrittenTime, options: RunOptions) {
  const { client, json, print, printJson, say } = context;
  const status = await checkedStatus(context, job);
  const zone = zoneOf(status);
  const { fromMs } = spanOf(from, zone);
  const end = options.to === undefined ? null : { toMs: spanOf(options.to, zone).toMs };
  if (end !== null && end.toMs < fromMs) throw misuseError("--to is earlier than --from");
  const preview = await client.call("job.preview", { job, fromMs, ...end });
  const { times } = preview;
  const decline = (text: string): number => {
    say(text);
    if (json) printJson({ ...preview, added: 0, pending: status?.requests?.pending ?? 0 });
    return EXIT.negative;
  };
  const rows = times.map(({ slot, state }) => [zonedTime(slot, zone), state]);
  const list = table(["SCHEDULED", "OUTCOME"], rows);
  const asks = options.yes !== true && process.stdin.isTTY === true;
  // The list must be visible beside the question, even if standard output is redirected.
  if (times.length > 0 && asks)
    process.stderr.write(`${list}
`);
  else if (times.length > 0 && !json) print(list);
  describeOmitted(context, preview);
  if (times.length === 0)
    return decline("no failed, abandoned, missed or skipped time in this range is left to request");
  const amount = plural(times.length, "scheduled time");
  say(
    "the job must base its work on the scheduled time (HOLDFAST_SCHEDULED_DATE or HOLDFAST_SCHEDULED_AT); " +
      `otherwise it does today's work ${plural(times.length, "more time")}`,
  );
  if (options.yes !== true && !asks) {
    const message = `there is no terminal to ask for confirmation; add --yes to request ${amount}`;
    throw new HoldfastError({ code: "INVALID_PARAMETER", message, details: { times } });
  }
  if (asks && !(await isConfirmed(`Run ${printable(job)} for ${amount}?`)))
    return decline("nothing was requested");
  const slots = times.map(({ slot }) => slot);
  const result = await client.call("job.request", { job, slots, by: defaultAsker() });
  const text = `requested ${plural(result.added, "run")}, one at a time and oldest first`;
  report(context, job, { ...preview, ...result }, text);
  warnOfNoWorker(context, status);
  return EXIT.done;
}

export function requestCommand(): Command {
  const command = clusterCommand("run", "Start a run now, or run past scheduled times again.")
    .argument("<name>")
    .addOption(
      new Option("--at <time>", "run this scheduled time again")
        .argParser(writtenTime)
        .conflicts(["from", "to"]),
    )
    .option(
      "--from <time>",
      "run every failed, abandoned, missed or skipped time since this time",
      writtenTime,
    )
    .option("--to <time>", "the end of the range, inclusive (default: now)", writtenTime)
    .option("-y, --yes", "with --from: do not ask for confirmation")
    .addHelpText("after", HELP);
  return action<RunOptions>(command, async ([job = ""], options) => {
    const { at, from, to } = options;
    if (to !== undefined && from === undefined) return complain("--to needs --from", options);
    return withContext(options, context => {
      if (from !== undefined) return backfill(context, job, from, options);
      if (at !== undefined) return repeat(context, job, at);
      return runNow(context, job);
    });
  });
}
