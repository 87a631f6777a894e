/**
 * `once` runs CMD for the latest scheduled time of a job, unless another host has claimed that run.
 * Every host can have the same line in its crontab, and only one of the hosts runs the job.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Command, InvalidArgumentError, Option } from "commander";
import { type Claim, type Client, HoldfastError, zoneNamed } from "holdfast-client";
import { CronError, cronWarnings, isoTime, scheduledDate } from "../../cron/index.js";
import { HELD_EXIT } from "../frame/output/exit-codes.js";
import { describeQuiet } from "../frame/output/holders.js";
import { action, durationMs } from "../frame/program.js";
import type { GiveBack } from "../held/run.js";
import { summaryOf } from "../job/attempt-record.js";
import { findHostZone } from "../job/host-zone.js";
import { cronOption, notPrivateOption } from "../job/options.js";
import {
  type Acquisition,
  type HeldOptions,
  heldCommand,
  runWhileHeld,
  type Take,
} from "../lock/hold.js";
import { moment, whyAtIsOffSchedule, whyAtMisleads } from "./at.js";
import { type CronStart, cronStart, declareExternal, whyNotStarted } from "./external.js";
import { recorded } from "./record.js";

interface OnceOptions extends HeldOptions {
  readonly cron?: string;
  readonly overlap?: "skip" | "allow";
  readonly tz?: string;
  readonly strict?: boolean;
  readonly onAbandon?: "reclaim" | "close";
  readonly late?: number;
  readonly private?: boolean;
  readonly storeCommand?: boolean;
  readonly retry?: boolean;
  readonly at?: number;
  /** The value of `--at` as the user wrote it, if it should be checked. */
  readonly atText?: string | undefined;
}

type GivenOptions = Omit<OnceOptions, "at" | "atText"> & { readonly at?: string };

const HELP = `
Use this command if the system's cron must start the job. Otherwise prefer
holdfast cron or holdfast job work, which also retry a run and take over from a
crashed host.

Pass the expression of the crontab line in --cron. The run is identified by
the latest scheduled time that is at most 5 s ahead of this machine's clock, in
this machine's zone unless --tz is given. The cluster learns the schedule, so it
records missed runs, and skips a run while the previous run is in progress.
holdfast job logs JOB shows the command, but only the system's cron has its output.

If CMD exits with 0, the run is done. With any other code the run has failed,
and it is repeated only with --retry (add --at for an earlier scheduled time;
holdfast job show JOB lists the times). A run is abandoned if CMD is killed,
cannot be started, or is stopped because the claim was lost. --on-abandon
controls whether an abandoned run can be claimed again.

If another host has claimed or finished the run, this command exits silently
with 0. With --strict it prints a message and exits with 120.
CMD receives the scheduled time in HOLDFAST_SCHEDULED_AT (UTC) and HOLDFAST_SLOT
(Unix milliseconds), and its date in the job's zone in HOLDFAST_SCHEDULED_DATE.

Each run has its own lock, JOB/<HOLDFAST_SLOT as 20 digits>. holdfast who JOB
lists the runs in progress, and who, yield and break accept these lock names.`;

/** Parses the name of a time zone. */
function timeZone(text: string): string {
  const isLocal = text.toLowerCase() === "local";
  const zone = isLocal ? findHostZone() : zoneNamed(text);
  if (zone !== null) return zone;
  if (isLocal)
    throw new InvalidArgumentError(
      "this host's time zone matches no zone that Holdfast knows; use a name like Europe/London.",
    );
  throw new InvalidArgumentError("it must be a time zone like Europe/London, UTC, or local.");
}

/** Records the outcome of the run according to CMD's exit code. */
const finished = (claim: Claim): GiveBack => ({
  called: "recording the outcome of the run",
  otherwise: "unless the request took effect, the run counts as abandoned",
  by: async (end, options) => {
    if (end === null || end.killed) return claim.release(options);
    if (end.code === 0) await claim.done(undefined, options);
    else await claim.fail(summaryOf(end), options);
    return { heldToTheEnd: true };
  },
});

function scheduleOf(client: Client, job: string, { onAbandon, late, retry }: OnceOptions) {
  return client.schedule(job, {
    asJob: true,
    ...(onAbandon === undefined ? {} : { onAbandon }),
    ...(late === undefined ? {} : { late }),
    ...(retry === undefined ? {} : { retry }),
  });
}

/**
 * If `error` was caused by a restored cluster that grants no locks yet, returns the remaining quiet
 * time. Otherwise returns null. The quiet time is found in the error's cause, because the client
 * retries until its timeout and then reports the last rejection as the cause.
 */
function quietTimeIn(error: unknown): number | null {
  const refusal = error instanceof HoldfastError ? error.cause : null;
  const { quietForMs } = refusal instanceof HoldfastError ? refusal.details : {};
  return typeof quietForMs === "number" ? quietForMs : null;
}

/**
 * Claims the run. Returns null if another host has already claimed or finished it.
 *
 * A cluster that was restored from a backup grants no locks for a while. In that case this function
 * waits and the run starts late, because no later invocation would make up for a skipped run.
 */
async function claimRun(
  { client, announce, signal, timeoutMs }: Acquisition,
  job: string,
  slot: number,
  options: OnceOptions,
): Promise<Claim | null> {
  for (;;) {
    try {
      return await scheduleOf(client, job, options).claim(slot, { signal, timeoutMs });
    } catch (error) {
      const quietForMs = quietTimeIn(error);
      if (quietForMs === null) throw error;
      announce("waiting", describeQuiet(quietForMs), { slot, quietForMs });
      await sleep(quietForMs, undefined, { signal });
    }
  }
}

function takeCronTime(
  job: string,
  start: CronStart,
  options: OnceOptions,
  command: readonly string[],
): Take {
  const { slot } = start;
  return async acquisition => {
    const { client, announce, json } = acquisition;
    const { at, retry } = options;
    const problem = retry && at !== undefined && (await whyAtIsOffSchedule(client, job, at, start));
    if (problem) {
      announce("not-acquired", `not run: ${problem}`, { slot });
      return HELD_EXIT.ownFailure;
    }
    const warnings = [
      whyAtMisleads(options.atText, slot, start.tz),
      // The system's cron mails any output, so only a person at a terminal gets these.
      ...(process.stderr.isTTY ? cronWarnings(start.cron) : []),
      start.zoneWarning,
      await declareExternal(client, job, start, options),
    ];
    for (const warning of warnings) if (warning !== "") announce("warning", warning, { slot });
    const claim = await claimRun(acquisition, job, slot, options);
    if (claim !== null) {
      const what = {
        written: command,
        isPrivate: options.private,
        isStored: options.storeCommand,
      };
      const giveBack = recorded({ client, job, claim }, what, finished(claim));
      const environment = {
        HOLDFAST_SCHEDULED_AT: isoTime(slot),
        HOLDFAST_SCHEDULED_DATE: scheduledDate(slot, start, [start.tz]),
        HOLDFAST_SLOT: String(slot),
      };
      return { held: claim, environment, giveBack };
    }
    const { message, isNotable } = await whyNotStarted(client, job, slot);
    if (isNotable || json || options.strict === true || options.retry === true)
      announce("not-acquired", `not run: ${message}`, { slot });
    return options.strict === true ? HELD_EXIT.notAcquired : 0;
  };
}

/** Returns the way to claim the run, or a usage error. */
function takeOf(job: string, options: OnceOptions, command: readonly string[]): Take | string {
  const { cron } = options;
  if (cron === undefined) return "the schedule is missing; add --cron";
  try {
    return takeCronTime(job, cronStart(cron, options), options, command);
  } catch (error) {
    if (error instanceof CronError) return error.message;
    throw error;
  }
}

/** `command` holds the arguments after `--`. */
export function onceCommand(command: readonly string[]): Command {
  const once = heldCommand("once", "Run CMD on one of the hosts whose cron starts it.")
    .argument("<job>")
    .usage("JOB --cron EXPRESSION [options] -- CMD [ARG…]")
    .addOption(cronOption("the expression of the crontab line that starts this command"))
    .addOption(
      new Option("--overlap <policy>", "whether runs may overlap (default: skip)").choices([
        "skip",
        "allow",
      ]),
    )
    .addOption(new Option("--tz <zone>", "time zone (default: local)").argParser(timeZone))
    .option("--private", "store no description and no command in the cluster")
    .addOption(notPrivateOption())
    .option("--store-command", "store the command with all of its arguments")
    .option("--strict", "exit with 120 if another host has claimed or finished the run")
    .addOption(
      new Option(
        "--on-abandon <what>",
        "whether an abandoned run can be claimed again or is closed (default: reclaim)",
      ).choices(["reclaim", "close"]),
    )
    .addOption(
      new Option(
        "--late <duration>",
        "skip the run if its scheduled time is more than this long ago",
      ).argParser(durationMs),
    )
    .option("--retry", "repeat the run if it failed or was abandoned")
    .addOption(
      new Option(
        "--at <time>",
        "run the latest scheduled time at or before this time, written with its offset (default: now)",
      ).argParser(moment),
    )
    .addHelpText("after", HELP);
  return action<GivenOptions>(once, ([job = ""], { at, ...given }) => {
    // The system's cron mails any output, so only a repair gets a warning about `--at`.
    const isRepair = given.retry === true || process.stderr.isTTY;
    const written = isRepair ? { atText: at } : {};
    const options = at === undefined ? given : { ...given, ...written, at: Date.parse(at) };
    const usage = "holdfast once report --cron '*/5 * * * *' -- ./report.sh";
    const call = { names: [job], command, usage, isRecorded: true };
    const take = takeOf(job, options, command);
    if (typeof take !== "string") return runWhileHeld(call, options, take);
    return runWhileHeld({ ...call, complaint: take }, options, async () => HELD_EXIT.ownFailure);
  });
}
