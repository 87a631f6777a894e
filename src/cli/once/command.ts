/**
 * `once` runs CMD for the current tick of a job, unless another host has claimed that tick. Every
 * host can have the same line in its crontab, and only one of the hosts runs the job.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  type Claim,
  type Client,
  HoldfastError,
  isSkippedByClocks,
  type LockInfo,
  type Transition,
  tickAt,
  tickOfCall,
  zoneNamed,
} from "holdfast-client";
import { formatDuration, runName } from "holdfast-protocol";
import { CronError, cronWarnings, isoTime, scheduledDate } from "../../cron/index.js";
import { DEFAULT_TIMEOUT_MS } from "../frame/context.js";
import { HELD_EXIT } from "../frame/output/exit-codes.js";
import { describeQuiet, holderName } from "../frame/output/holders.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { tickText, willBeMissed } from "../frame/output/ticks.js";
import { action, durationMs, interval, timeoutMs } from "../frame/program.js";
import type { Announce } from "../held/messages.js";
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
  type Taken,
} from "../lock/hold.js";
import { moment, whyAtMisleads } from "./at.js";
import { type Start, USE_CRON, whyTickIsUsed, whyTicksDiffer } from "./every-warnings.js";
import { type CronStart, cronStart, declareExternal, whyNotStarted } from "./external.js";
import { recorded } from "./record.js";

interface OnceOptions extends HeldOptions {
  readonly every?: number;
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

interface EveryOptions extends OnceOptions {
  readonly every: number;
}

/** The number of recent runs that the warnings about `--every` consider. */
const COMPARED_RUNS = 4;

const HELP = `
For a new job, prefer holdfast cron or holdfast job work, which also retry a run
and take over from a crashed host. If the system's cron must start the job, use
--cron. --every is an older form.

With --cron, pass the expression of the crontab line. The run is identified by
the latest scheduled time that is at most 5 s ahead of this machine's clock, in
this machine's zone unless --tz is given. The cluster learns the schedule, so it
records missed runs, and skips a run while the previous run is in progress.
holdfast job logs JOB shows the command, but only the system's cron has its output.

With --every, the scheduled time is this machine's time rounded down to a
multiple of --every. The hosts' clocks must differ by less than that interval.
Intervals are counted in UTC. If the crontab line has a time of day, use --tz,
so that a day starts at midnight in that zone even when daylight saving time
changes. A slow run does not delay the next run. To prevent overlaps, use:
  holdfast once JOB --every 1m -- holdfast lock JOB --try -- CMD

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

/** Explains why the run could not be claimed. */
function describe({ holders, recent }: LockInfo, slot: number, late: number | undefined): string {
  const [holder] = holders;
  if (holder !== undefined)
    return `${holderName(holder)} has been running it for ${formatDuration(holder.sinceMs)}`;
  const past: Transition | undefined = recent[0];
  if (past !== undefined)
    return `${holderName(past)} ran it and finished ${formatDuration(past.sinceMs)} ago`;
  // The cluster's clock decides whether a run is late. This host's clock is used only for the
  // message.
  const agoMs = Date.now() - slot;
  if (late === undefined || agoMs <= late) return "the run has already finished";
  return (
    `it is too late: the interval began ${formatDuration(agoMs)} ago; --late counts from the ` +
    `start of the interval (midnight for 1d), not from the time in the crontab; ${USE_CRON}`
  );
}

/** Returns an explanation if daylight saving time makes all hosts skip the run, otherwise "". */
function whySkipped({ every, tz }: EveryOptions): string {
  const zone = tz === undefined ? findHostZone() : null;
  if (zone === null) return "";
  if (!isSkippedByClocks(Date.now(), every, zone)) return "";
  return (
    "; intervals are counted in UTC, and the clocks were set forward during this interval; " +
    `use --tz ${zone}`
  );
}

/**
 * Warns if a daylight saving change will cause a run to be missed. The warning is printed only in
 * the days before the change, because cron sends an email for every warning.
 */
function warnOfClocks(announce: Announce, { every, tz, at }: EveryOptions): void {
  const zone = tz === undefined && at === undefined ? findHostZone() : null;
  if (zone === null) return;
  if (!willBeMissed(Date.now(), every, zone)) return;
  const message =
    "a run will be missed when the clocks are set forward, because intervals are counted in UTC; " +
    `add --tz ${zone}`;
  announce("clocks", message, { zone });
}

/**
 * Returns a warning if another host has run a tick that lies in the future, and "" otherwise.
 *
 * The cluster remembers up to 1,024 ticks of a job, and treats all earlier ticks as finished.
 * After that many runs of future ticks, the current tick would therefore count as finished, and the
 * job would silently stop running.
 */
async function whyAhead(client: Client, job: string, { every }: EveryOptions): Promise<string> {
  // The warning is only advice, so an error here must not change the exit code. The call can fail
  // because version 0.1.0 lacks the operation, or because the user's role permits running the job
  // but not listing its runs.
  const newest = await client.call("slot.list", { job, limit: 1 }).catch(() => null);
  const { slot = 0, owner = "another host" } = newest?.runs[0] ?? {};
  const tick = tickText(slot);
  if (tick === null || slot <= Date.now() + every) return "";
  return (
    `; ${owner} has already run the future time ${tick}; correct that host's clock, then run ` +
    `holdfast job forget ${nameArgument(job)}`
  );
}

/** Returns no runs on any error, because they are needed only for warnings. */
const recentRuns = (client: Client, job: string) =>
  client.call("job.runs", { job, limit: COMPARED_RUNS }, { timeoutMs: DEFAULT_TIMEOUT_MS }).then(
    ({ runs }) => runs,
    () => [],
  );

/**
 * Reports that the run could not be claimed, and returns the exit code. If this host merely lost
 * the race to another host, nothing is printed and the exit code is 0, so that cron sends no email.
 */
async function reportTaken(
  { client, announce, json }: Acquisition,
  job: string,
  start: Start,
  options: EveryOptions,
): Promise<number> {
  const { slot } = start;
  const { strict, late, retry } = options;
  const info = await client.lock(runName(job, slot)).inspect();
  const isMissed = late !== undefined && info.holders.length === 0 && info.recent.length === 0;
  const used = whyTickIsUsed(start, await recentRuns(client, job), findHostZone() ?? "UTC");
  const problem =
    whySkipped(options) + (await whyAhead(client, job, options)) ||
    (used === "" || retry === true ? "" : `; ${used}; ${USE_CRON}`);
  if (strict === true || retry === true || json || isMissed || problem !== "") {
    const message = `not run: ${describe(info, slot, late)}${problem}`;
    announce("not-acquired", message, { slot, holders: info.holders });
  }
  return strict === true ? HELD_EXIT.notAcquired : 0;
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

function scheduleOf(client: Client, job: string, { cron, onAbandon, late, retry }: OnceOptions) {
  return client.schedule(job, {
    isSlotShared: true,
    ...(cron === undefined ? {} : { asJob: true }),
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

/** Uses `Intl` as `tickAt` does, which accepts more names of zones than the cluster. */
function dateOfTick(slot: number, timeZone = "UTC"): string {
  const fields = { year: "numeric", month: "2-digit", day: "2-digit" } as const;
  const parts = new Intl.DateTimeFormat("en-US", { timeZone, ...fields }).formatToParts(slot);
  return Object.keys(fields)
    .map(name => parts.find(({ type }) => type === name)?.value)
    .join("-");
}

const taken = (claim: Claim, slot: number, date: string): Taken => ({
  held: claim,
  environment: {
    HOLDFAST_SCHEDULED_AT: isoTime(slot),
    HOLDFAST_SCHEDULED_DATE: date,
    HOLDFAST_SLOT: String(slot),
  },
  giveBack: finished(claim),
});

/**
 * The tick is computed before waiting for the cluster. A long wait could otherwise select the next
 * tick, which belongs to the next invocation.
 */
function takeTick(job: string, options: EveryOptions): Take {
  const { at, every: everyMs, tz } = options;
  const atMs = at ?? Date.now();
  const slot = at === undefined ? tickOfCall(atMs, everyMs, tz) : tickAt(at, everyMs, tz);
  const start = { atMs, slot, everyMs, tz };
  return async acquisition => {
    const { client, announce, signal } = acquisition;
    const misleads = whyAtMisleads(options.atText, slot, tz ?? "UTC");
    if (misleads !== "") announce("warning", misleads, { slot });
    const earlyMs = at === undefined && slot > atMs ? slot - Math.max(atMs, Date.now()) : 0;
    if (earlyMs > 0) await sleep(earlyMs, undefined, { signal });
    const claim = await claimRun(acquisition, job, slot, options);
    if (claim === null) return reportTaken(acquisition, job, start, options);
    warnOfClocks(announce, options);
    const differ = whyTicksDiffer(start, await recentRuns(client, job));
    if (differ !== "") announce("warning", `${differ}; ${USE_CRON}`, { slot });
    return taken(claim, slot, dateOfTick(slot, tz));
  };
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
      return { ...taken(claim, slot, scheduledDate(slot, start, [start.tz])), giveBack };
    }
    const { message, isNotable } = await whyNotStarted(client, job, slot);
    if (isNotable || json || options.strict === true || options.retry === true)
      announce("not-acquired", `not run: ${message}`, { slot });
    return options.strict === true ? HELD_EXIT.notAcquired : 0;
  };
}

/** Returns the way to claim the run, or a usage error. */
function takeOf(job: string, options: OnceOptions, command: readonly string[]): Take | string {
  const { cron, every } = options;
  if (every !== undefined) return takeTick(job, { ...options, every });
  if (cron === undefined) return "the schedule is missing; add --cron or --every";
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
    .usage("JOB (--cron EXPRESSION | --every DURATION) [options] -- CMD [ARG…]")
    .addOption(cronOption("the expression of the crontab line that starts this command"))
    .option(
      "--every <duration>",
      "older form: interval between runs, such as 5m",
      interval(timeoutMs),
    )
    .addOption(
      new Option("--overlap <policy>", "with --cron: whether runs may overlap (default: skip)")
        .choices(["skip", "allow"])
        .conflicts("every"),
    )
    .addOption(
      new Option("--tz <zone>", "time zone (default: local for --cron, UTC for --every)").argParser(
        timeZone,
      ),
    )
    .option("--private", "with --cron: store no description and no command in the cluster")
    .addOption(notPrivateOption())
    .option("--store-command", "with --cron: store the command with all of its arguments")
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
    const usage = "holdfast once report --every 5m -- ./report.sh";
    const call = { names: [job], command, usage, isRecorded: true };
    const take = takeOf(job, options, command);
    if (typeof take !== "string") return runWhileHeld(call, options, take);
    return runWhileHeld({ ...call, complaint: take }, options, async () => HELD_EXIT.ownFailure);
  });
}
