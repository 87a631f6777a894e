/**
 * `once`: runs CMD for the present tick of a job, unless another host has. Every host may have the
 * same line in its crontab; one of them runs the job.
 */

import { setTimeout as pause } from "node:timers/promises";
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  type Claim,
  type Client,
  HoldfastError,
  isSkippedByClocks,
  type LockInfo,
  type Transition,
  tickAt,
  zoneNamed,
} from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import type { Announce } from "../held/messages.js";
import type { GiveBack } from "../held/run.js";
import { HELD_EXIT } from "../output/exit-codes.js";
import { describeQuiet, holderName } from "../output/holders.js";
import { runName, tickText, willBeMissed } from "../output/ticks.js";
import { action, durationMs, timeoutMs } from "../program.js";
import { type Acquisition, type HeldOptions, heldCommand, runWhileHeld } from "./held.js";

interface OnceOptions extends HeldOptions {
  readonly every: number;
  readonly tz?: string;
  readonly strict?: boolean;
  readonly onAbandon?: "reclaim" | "close";
  readonly late?: number;
  readonly retry?: boolean;
  readonly at?: number;
}

const HELP = `
The run is named by the time at which its tick began: this machine's time, rounded down to a
multiple of --every. Hosts' clocks must agree to less than that. Ticks are counted in UTC. For a
crontab line with a time of day use --tz: a daily tick then begins at midnight in that zone, also
when the clocks are changed.
When CMD exits with 0 the run is done. With any other code it has failed, and is run again only if
you ask for it: --retry, with --at for an earlier tick (holdfast runs JOB lists them). A run whose
CMD was killed, could not be started or was stopped because the claim was lost is abandoned, and
--on-abandon says what becomes of it.
When another host has the run, or it is over, this ends with 0 and says nothing (--strict: with
120, and says so). CMD also finds HOLDFAST_SLOT in its environment, the tick in milliseconds since
1970.
A run that takes longer than a tick does not hold back the next one. To have one at a time:
holdfast once JOB --every 1m -- holdfast lock JOB --try -- CMD
Each run has a lock of its own, JOB/<the tick in 20 digits>: holdfast who JOB lists the runs that
are held now, and who, yield and break take such a name.`;

/** For commander: a time zone by its name. */
function timeZone(text: string): string {
  const zone = zoneNamed(text);
  if (zone !== null) return zone;
  throw new InvalidArgumentError("it must be a time zone like Europe/London, UTC, or local.");
}

/** For commander: a moment, in milliseconds since 1970. */
function moment(text: string): number {
  const ms = Date.parse(text);
  if (ms >= 0) return ms;
  throw new InvalidArgumentError("it must be a time like 2026-03-01T12:05:00Z.");
}

/** Explains why the run could not be claimed. */
function describe({ holders, recent }: LockInfo, slot: number, late: number | undefined): string {
  const [holder] = holders;
  if (holder !== undefined)
    return `${holderName(holder)} has been running it for ${formatDuration(holder.sinceMs)}`;
  const past: Transition | undefined = recent[0];
  if (past !== undefined)
    return `${holderName(past)} ran it, until ${formatDuration(past.sinceMs)} ago`;
  // The cluster's clock decides; this host's, which named the run, is used for the message.
  const agoMs = Date.now() - slot;
  if (late === undefined || agoMs <= late) return "it is over";
  return `it is too late: the tick began ${formatDuration(agoMs)} ago`;
}

/** If a clock change skips the job's run on all hosts, the message explains it; else "". */
function whySkipped({ every, tz }: OnceOptions): string {
  const zone = zoneNamed("local");
  if (tz !== undefined || zone === null) return "";
  if (!isSkippedByClocks(Date.now(), every, zone)) return "";
  return `; ticks are counted in UTC, and clocks were set forward since this one began: use --tz ${zone}`;
}

/** cron mails this some days before the job would miss its run, and not all the year. */
function warnOfClocks(announce: Announce, { every, tz, at }: OnceOptions): void {
  const zone = zoneNamed("local");
  if (tz !== undefined || at !== undefined || zone === null) return;
  if (!willBeMissed(Date.now(), every, zone)) return;
  const message = `clocks will be set forward, and a run will be missed: ticks are counted in UTC, add --tz ${zone}`;
  announce("clocks", message, { zone });
}

/**
 * If another host runs ticks that have not begun yet, the message says so; else "". When it has run
 * 1,024 of them, all ticks before them count as over, and the job would silently stop.
 */
async function whyAhead(client: Client, job: string, { every }: OnceOptions): Promise<string> {
  // Only advice: an error here must not change how the command ends. Nodes of 0.1.0 have no such
  // operation, and a role may allow to run the job but not to list its runs.
  const newest = await client.call("slot.list", { job, limit: 1 }).catch(() => null);
  const { slot = 0, owner = "another host" } = newest?.runs[0] ?? {};
  const tick = tickText(slot);
  if (tick === null || slot <= Date.now() + every) return "";
  return `; ${owner} has run the tick of ${tick} already: set its clock, then use holdfast runs ${job} --forget`;
}

/**
 * Returns the exit code. 0 for hosts that were merely not the first, so that cron sends no mail.
 */
async function reportTaken(
  { client, announce, json }: Acquisition,
  job: string,
  slot: number,
  options: OnceOptions,
): Promise<number> {
  const { strict, late, retry } = options;
  const info = await client.lock(runName(job, slot)).inspect();
  const isMissed = late !== undefined && info.holders.length === 0 && info.recent.length === 0;
  const problem = whySkipped(options) + (await whyAhead(client, job, options));
  if (strict === true || retry === true || json || isMissed || problem !== "") {
    const message = `not run: ${describe(info, slot, late)}${problem}`;
    announce("not-acquired", message, { slot, holders: info.holders });
  }
  return strict === true ? HELD_EXIT.notAcquired : 0;
}

/** The outcome of the run, from CMD's exit code. */
const finished = (claim: Claim): GiveBack => ({
  called: "recording the outcome of the run",
  otherwise: "unless it was recorded nevertheless, the run counts as abandoned",
  by: async (end, options) => {
    if (end === null || end.killed) return claim.release(options);
    if (end.code === 0) await claim.done(undefined, options);
    else await claim.fail(`CMD's exit code was ${end.code}`, options);
    return { heldToTheEnd: true };
  },
});

function scheduleOf(client: Client, job: string, { onAbandon, late, retry }: OnceOptions) {
  return client.schedule(job, {
    ...(onAbandon === undefined ? {} : { onAbandon }),
    ...(late === undefined ? {} : { lateMs: late }),
    ...(retry === undefined ? {} : { retry }),
  });
}

/** The client repeats the request until its time is over, and then shows the last refusal. */
function quietTimeIn(error: unknown): number | null {
  const refusal = error instanceof HoldfastError ? error.cause : null;
  const { quietForMs } = refusal instanceof HoldfastError ? refusal.details : {};
  return typeof quietForMs === "number" ? quietForMs : null;
}

/**
 * null: another host has the run, or it is over. A cluster that was restored from a backup grants
 * nothing for a while: the run then begins late, since no later command would make up for it.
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
      await pause(quietForMs, undefined, { signal });
    }
  }
}

/** `command`: the words after `--`. */
export function onceCommand(command: readonly string[]): Command {
  const once = heldCommand("once", "Run CMD once per tick of a job, on one of many hosts.")
    .argument("<job>")
    .usage("JOB --every DURATION [options] -- CMD [ARG…]")
    .addOption(
      new Option("--every <duration>", "how long a tick is, like 5m (required)")
        .argParser(timeoutMs)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        "--tz <zone>",
        "count ticks in the local time of this zone (default UTC)",
      ).argParser(timeZone),
    )
    .option("--strict", "exit with 120 when another host has the run, or it is over")
    .addOption(
      new Option(
        "--on-abandon <what>",
        "whether an abandoned run can be claimed again, or is over (default: reclaim)",
      ).choices(["reclaim", "close"]),
    )
    .addOption(
      new Option(
        "--late <duration>",
        "do not run if the tick began longer ago than this",
      ).argParser(durationMs),
    )
    .option("--retry", "run it again if it failed or was abandoned")
    .addOption(
      new Option(
        "--at <time>",
        "the tick of this time, like 2026-03-01T12:05:00Z (default: now)",
      ).argParser(moment),
    )
    .addHelpText("after", HELP);
  return action<OnceOptions>(once, ([job = ""], options) => {
    const usage = "holdfast once report --every 5m -- ./report.sh";
    // Computed before waiting for the cluster: the next tick has a command of its own.
    const slot = tickAt(options.at ?? Date.now(), options.every, options.tz);
    return runWhileHeld(
      { names: [job], command, usage, isRecorded: true },
      options,
      async acquisition => {
        const claim = await claimRun(acquisition, job, slot, options);
        if (claim === null) return reportTaken(acquisition, job, slot, options);
        warnOfClocks(acquisition.announce, options);
        const environment = { HOLDFAST_SLOT: String(slot) };
        return { held: claim, environment, giveBack: finished(claim) };
      },
    );
  });
}
