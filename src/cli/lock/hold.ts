/**
 * The code that `lock`, `elect` and `once` share. It defines their options, acquires the lock, and
 * runs CMD while the lock is held.
 */

import { constants } from "node:os";
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  type Held,
  HoldfastError,
  type LockSummary,
  type WaitOptions,
  WaitTimeoutError,
} from "holdfast-client";
import {
  type CommonOptions,
  type Context,
  DEFAULT_TIMEOUT_MS,
  misuseError,
  PATIENCE_MS,
  withContext,
} from "../frame/context.js";
import { HELD_EXIT, heldExitCodeOf } from "../frame/output/exit-codes.js";
import { describeWait } from "../frame/output/holders.js";
import { printable } from "../frame/output/table.js";
import { defaultOwner } from "../frame/owner.js";
import { clusterCommand, durationWithin, ttlMs, waitMs, wholeNumber } from "../frame/program.js";
import { Interruption } from "../frame/signals.js";
import { type KillMode, killModeOption } from "../held/kill-mode.js";
import {
  type Announce,
  announceError,
  announcer,
  explainingLosses,
  type WaitTarget,
  waitReporter,
  watchCluster,
} from "../held/messages.js";
import { type HeldRun, runHeld } from "../held/run.js";
import { prepareToRun } from "../held/runner.js";
import { marginMsOf } from "../held/watchdog-protocol.js";
import { IS_WINDOWS, WINDOWS_HELP } from "../held/windows/system.js";

export const DEFAULT_TTL_MS = 15_000;
const LARGEST_EXIT_CODE = 255;
/** The signals that a process cannot catch. */
const NOT_TO_HANDLE: ReadonlySet<string> = new Set(["SIGKILL", "SIGSTOP"]);

export interface HeldOptions extends CommonOptions {
  readonly ttl?: number;
  readonly owner?: string;
  readonly yieldSignal?: NodeJS.Signals;
  readonly killAfter?: number;
  readonly killMode?: KillMode;
}

export interface QueueingOptions extends HeldOptions {
  readonly wait?: number;
  readonly try?: boolean;
  readonly conflictExitCode?: number;
}

const EXIT_HELP = `
Exit codes: the exit code of CMD (128+signal if it was killed), or
  120  the lock was not acquired
  121  the lock was lost and CMD was stopped
  122  the outcome of the request is unknown; CMD was not started
  123  the cluster is unreachable; CMD was not started
  125  holdfast itself failed
  126  CMD is not executable
  127  CMD was not found
CMD receives the environment variables HOLDFAST_LOCK_NAME, HOLDFAST_LOCK_KEY and
HOLDFAST_FENCING_TOKEN.`;

function isSignal(name: string): name is NodeJS.Signals {
  return Object.hasOwn(constants.signals, name) && !NOT_TO_HANDLE.has(name);
}

/** Parses a signal name such as `SIGUSR1` or `usr1`. */
export function signalName(text: string): NodeJS.Signals {
  const upper = text.toUpperCase();
  const name = upper.startsWith("SIG") ? upper : `SIG${upper}`;
  if (isSignal(name)) return name;
  throw new InvalidArgumentError(
    IS_WINDOWS
      ? "Windows has no such signal; SIGTERM kills CMD there."
      : "it must be a signal that CMD can handle, like SIGUSR1.",
  );
}

/** Creates a command that runs CMD while holding a lock. */
export function heldCommand(name: string, description: string): Command {
  return clusterCommand(name, description, true)
    .addOption(
      new Option(
        "--ttl <duration>",
        "lease TTL from 1s to 24h, after which the lock is released if this machine crashes " +
          "(default 15s)",
      ).argParser(ttlMs),
    )
    .option("--owner <text>", "name of the holder, shown to others (default user@host:pid)")
    .addOption(
      new Option(
        "--yield-signal <signal>",
        "signal to send to CMD (not its children) when another client asks for the lock " +
          "(default: none)",
      ).argParser(signalName),
    )
    .addOption(
      new Option(
        "--kill-after <duration>",
        "time between SIGTERM and SIGKILL for the processes that a failed or interrupted CMD " +
          "leaves behind (default 10s)",
      ).argParser(durationWithin("0", "24h")),
    )
    .addOption(killModeOption())
    .addHelpText("after", EXIT_HELP + WINDOWS_HELP);
}

/** Adds the options for waiting in the lock's queue. */
export function withWaiting(command: Command): Command {
  return command
    .addOption(
      new Option("--wait <duration>", "give up after this time (default: no limit)").argParser(
        waitMs,
      ),
    )
    .addOption(new Option("--try", "do not wait").conflicts("wait"));
}

/** Like `heldCommand`, for a command that waits in the lock's queue. */
export function queueingCommand(name: string, description: string): Command {
  return withWaiting(heldCommand(name, description)).option(
    "-E, --conflict-exit-code <n>",
    "exit code if the lock is not acquired (default 120)",
    wholeNumber,
  );
}

/**
 * Returns how long to wait for the cluster. If `--timeout` is not given, the result is based on the
 * `--wait` time.
 */
export function timeoutOf(options: QueueingOptions): number {
  const { timeout, wait = PATIENCE_MS } = options;
  if (timeout !== undefined) return timeout;
  return options.try === true ? DEFAULT_TIMEOUT_MS : Math.max(DEFAULT_TIMEOUT_MS, wait);
}

/**
 * Returns the time limit for releasing the lock. If `isRecorded` is true, the release also records
 * the outcome of a run. A failed release would lose that outcome, so the limit is at least the
 * claim's TTL. A plain lock uses the normal timeout, because the lock expires after its TTL even if
 * the release fails.
 */
export function giveBackWithinMs({ timeout, ttl }: HeldOptions, isRecorded: boolean): number {
  const usualMs = timeout ?? PATIENCE_MS;
  return isRecorded ? Math.max(usualMs, ttl ?? DEFAULT_TTL_MS) : usualMs;
}

/** The context that a command needs in order to acquire the lock. */
export interface Acquisition extends Context {
  readonly announce: Announce;
  /** Time limit for calls that are made before CMD starts. */
  readonly timeoutMs: number;
  /** Aborted if the process receives a signal before CMD starts. */
  readonly signal: AbortSignal;
}

/**
 * The result of acquiring a lock. It contains the grant, the environment variables for CMD, and the
 * way to release the grant after CMD exits.
 */
export type Taken = Pick<HeldRun, "held" | "environment" | "giveBack">;

/** Acquires the lock. Resolves with an exit code if the lock was not acquired. */
export type Take = (acquisition: Acquisition) => Promise<Taken | number>;

/**
 * Rewords a RULE_MISMATCH error, so that it tells the user which options would match the existing
 * lock.
 */
function explainMismatch(error: unknown, { names, having }: WaitTarget): unknown {
  if (!(error instanceof HoldfastError) || error.code !== "RULE_MISMATCH") return error;
  const { code, details } = error;
  const { permits } = details.rule as LockSummary["rule"];
  const many = having === "held" && names.length === 1 ? `; use --permits ${permits}` : "";
  const rule =
    permits === undefined
      ? "a plain lock; omit --permits"
      : `a semaphore with ${permits} permits${many}`;
  const which = names.length === 1 ? names.join() : `one of ${names.join(", ")}`;
  const message = `${code}: ${printable(which)} is ${rule}`;
  return new HoldfastError({ code, message, details, cause: error });
}

/** Waits for the lock, honouring `--wait` and `--try`. */
export async function waitForLock(
  options: QueueingOptions,
  { client, announce, signal, timeoutMs }: Acquisition,
  target: WaitTarget,
  acquire: (wait: WaitOptions) => Promise<Held>,
): Promise<Taken | number> {
  const waitMs = options.try === true ? 0 : options.wait;
  const reporter = waitReporter(client, announce, target, options.endpoints);
  try {
    const held = await acquire({
      ...(waitMs === undefined ? {} : { waitMs }),
      signal,
      timeoutMs,
      onWaiting: waiting => reporter.onWaiting(waiting),
    });
    return { held };
  } catch (error) {
    if (!(error instanceof WaitTimeoutError)) throw explainMismatch(error, target);
    const { position, holders } = error;
    const place = options.try === true ? "would have been" : "were";
    const { quietForMs } = error.details;
    const quiet = typeof quietForMs === "number" ? { quietForMs } : {};
    const status = { position, holders, ...quiet };
    const message = `not acquired: ${describeWait(status, { having: target.having, place })}`;
    announce("not-acquired", message, status);
    return options.conflictExitCode ?? HELD_EXIT.notAcquired;
  } finally {
    reporter.end();
  }
}

/** Returns an error message if the arguments are invalid, otherwise null. */
function misuse({ command, usage, complaint = null }: HeldCall, options: QueueingOptions) {
  if (complaint !== null) return complaint;
  if (command.length === 0) return `the command to run is missing; put it after --, as in ${usage}`;
  if ((options.conflictExitCode ?? 0) > LARGEST_EXIT_CODE)
    return "-E must be an exit code from 0 to 255";
  return null;
}

/** The arguments of the command. */
export interface HeldCall {
  readonly names: readonly string[];
  /** The words after `--`. */
  readonly command: readonly string[];
  /** An example, printed if CMD is missing. */
  readonly usage: string;
  /** A usage error that the caller has already found, if any. */
  readonly complaint?: string | null;
  /** Whether the cluster records the outcome of CMD. */
  readonly isRecorded?: boolean;
}

async function takeAndRun(
  acquisition: Acquisition,
  take: Take,
  run: Omit<HeldRun, "held" | "environment" | "giveBack">,
): Promise<number> {
  const { announce, interruption } = run;
  let taken: Taken | number;
  try {
    taken = await take(acquisition);
  } catch (error) {
    if (interruption.exitCode !== null) return interruption.exitCode;
    throw error;
  }
  if (typeof taken === "number") return taken;
  const { key, token } = taken.held;
  if (acquisition.json) announce("granted", "granted", { key, token });
  return runHeld({ ...run, ...taken });
}

/** Acquires the lock, runs CMD, and releases the lock. */
export async function runWhileHeld(
  call: HeldCall,
  options: QueueingOptions,
  take: Take,
): Promise<number> {
  const { names, command } = call;
  const { yieldSignal, killAfter: killAfterMs, ttl: ttlMs = DEFAULT_TTL_MS } = options;
  const announce = announcer(names, options.json === true);
  const patienceMs = timeoutOf(options);
  const complaint = misuse(call, options);
  if (complaint !== null) {
    announceError(announce, misuseError(complaint));
    return HELD_EXIT.ownFailure;
  }
  // The watchdog would otherwise start during the hold. `once` and `--try` often run nothing.
  if (call.isRecorded !== true && options.try !== true) prepareToRun();
  const act = async (context: Context): Promise<number> => {
    const interruption = new Interruption();
    const { signal } = interruption;
    const acquisition = { ...context, announce, signal, timeoutMs: patienceMs };
    const signalled = yieldSignal === undefined ? {} : { yieldSignal };
    const patience = {
      timeoutMs: giveBackWithinMs(options, call.isRecorded === true),
      report: () => watchCluster(context.client, announce, options.endpoints),
    };
    try {
      return await takeAndRun(acquisition, take, {
        command,
        ttlMs,
        killAfterMs,
        killMode: options.killMode,
        announce: explainingLosses(announce, context.client),
        interruption,
        patience,
        ...signalled,
      });
    } finally {
      interruption.end();
    }
  };
  return withContext(options, act, {
    ttlMs,
    marginMs: marginMsOf(ttlMs),
    owner: options.owner ?? defaultOwner(),
    patienceMs,
    onWaitingForCluster: client => watchCluster(client, announce, options.endpoints),
    codeOf: heldExitCodeOf,
    usageCode: HELD_EXIT.ownFailure,
    reportError: error => announceError(announce, error),
  });
}
