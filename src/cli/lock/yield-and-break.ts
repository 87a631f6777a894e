/** `yield` asks the holder to release a lock, and `break` takes the lock away from the holder. */
import { type Command, Option } from "commander";
import { type Holder, HoldfastError, type LockInfo, type Transition } from "holdfast-client";
import { formatDuration, LIMITS, runOf } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { holderName, isInLockDelay } from "../frame/output/holders.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { keySections } from "../frame/output/related-keys.js";
import { printable } from "../frame/output/table.js";
import { defaultAsker } from "../frame/owner.js";
import { action, clusterCommand, graceMs, wholeNumber } from "../frame/program.js";
import { describeEnd } from "./who.js";

/**
 * Converts a key to the form in which the client library returns keys, so that it can be compared
 * with the library's keys.
 */
const keyText = (key: string | Uint8Array): string =>
  typeof key === "string" ? key : Buffer.from(key).toString();

interface AskOptions extends CommonOptions {
  readonly reason?: string;
  readonly owner?: string;
}

interface YieldOptions extends AskOptions {
  readonly grace?: number;
  readonly to?: string;
}

interface BreakOptions extends AskOptions {
  readonly reason: string;
  readonly token?: number;
  readonly key?: string;
  readonly force?: boolean;
}

/** Creates a command whose request tells the lock holder which user sent it. */
const askCommand = (name: string, description: string): Command =>
  clusterCommand(name, description)
    .argument("<name>")
    .option("--owner <text>", "your name, shown to the holder (default user@host)");

/** The name may still be in use by a lock that a program has built from keys. */
async function nobodyHolds(context: Context, name: string): Promise<number> {
  const { client, json, say, printJson } = context;
  if (json) printJson({ name, asked: [] });
  // The advice must not change the command's result.
  const found = await client.call("lock.inspect", { name }).catch(() => null);
  const [keys] = keySections(found?.relatedKeys);
  say(
    keys === undefined
      ? `${printable(name)} is not held`
      : `${keys.heading}, not a held lock; see holdfast who ${nameArgument(name)}`,
  );
  return EXIT.negative;
}

/** The state of a holder shortly after it was asked to release the lock. */
type AskedOne =
  | Holder
  | (Transition & { readonly handedOver: true })
  /** The holder has released the lock and no longer appears in the lock's history. */
  | { readonly key: string; readonly handedOver: true };

/**
 * Returns the current state of each holder in `keys`, which lists the holders that this command
 * asked to release the lock. The lock's list of current holders is not a substitute for `keys`.
 * That list omits holders that have already released the lock, and it may include holders that were
 * asked by another client.
 */
export function askedHolders(
  keys: readonly string[],
  { holders, recent }: Pick<LockInfo, "holders" | "recent">,
): readonly AskedOne[] {
  return keys.map(key => {
    const holder = holders.find(one => one.key === key);
    if (holder !== undefined) return holder;
    const past = recent.find(one => one.key === key);
    return past === undefined ? { key, handedOver: true } : { ...past, handedOver: true };
  });
}

/** Returns text such as "asked cron@web1 (token 7, held for 12 s)". */
export function describeAsked(one: AskedOne): string {
  if (!("token" in one)) return `asked ${printable(one.key)}; it no longer holds the lock`;
  const asked = `asked ${holderName(one)} (token ${one.token}`;
  if (!("handedOver" in one)) return `${asked}, held for ${formatDuration(one.sinceMs)})`;
  if (one.reason === "released") return `${asked}); it has already released the lock`;
  return `${asked}); it no longer holds the lock: ${describeEnd(one)}`;
}

/** Rewords a NOT_IN_LINE error in terms of this command's options. */
function explainYieldError(error: unknown, name: string): unknown {
  if (!(error instanceof HoldfastError) || error.code !== "NOT_IN_LINE") return error;
  const { code, details } = error;
  const line = printable(name);
  const message =
    `${code}: --to: ${printable(String(details.key))} is not waiting for ${line}; ` +
    `holdfast who ${nameArgument(name)} --json shows the keys of waiting requests`;
  return new HoldfastError({ code, message, details, cause: error });
}

/** Asks the holders to release the lock, prints their state, and returns the exit code. */
export async function askToYield(
  context: Context,
  name: string,
  options: YieldOptions,
): Promise<number> {
  const { client, json, print, printJson } = context;
  const { grace, reason, to, owner } = options;
  const { keys } = await client
    .call("lock.yield", {
      name,
      by: owner ?? defaultAsker(),
      ...(grace === undefined ? {} : { graceMs: grace }),
      ...(reason === undefined ? {} : { why: reason }),
      ...(to === undefined ? {} : { toKey: to }),
    })
    .catch(error => {
      throw explainYieldError(error, name);
    });
  if (keys.length === 0) return nobodyHolds(context, name);
  const asked = askedHolders(keys.map(keyText), await client.lock(name).inspect());
  if (asked.some(one => "cannotBeNotified" in one)) context.say(NOT_NOTIFIED);
  if (json) printJson({ name, asked });
  for (const one of json ? [] : asked) print(describeAsked(one));
  return EXIT.done;
}

export function yieldCommand(): Command {
  const command = askCommand(
    "yield",
    "Ask the holders of a lock, or an election's leader, to release it.",
  )
    .addOption(
      new Option("--grace <duration>", "how long you will wait, shown to the holder").argParser(
        graceMs,
      ),
    )
    .option("--reason <text>", "reason shown to the holder and by holdfast who")
    .option(
      "--to <key>",
      "key of the waiting request that gets the lock next (see holdfast who --json)",
    )
    .addHelpText(
      "after",
      "\nThis is only a request, and the holder may keep the lock. To take the lock\naway, " +
        "use holdfast break.\nExit codes: 0 the holders were asked; 1 the lock is free.",
    );
  return action<YieldOptions>(command, ([name = ""], options) =>
    withContext(options, context => askToYield(context, name, options), {
      owner: options.owner ?? defaultAsker(),
    }),
  );
}

function ambiguous(message: string): HoldfastError {
  return new HoldfastError({ code: "AMBIGUOUS_GRANT", message });
}

interface Which {
  readonly token?: number | undefined;
  readonly key?: string | undefined;
}

/**
 * Returns the grant that the options identify, or null if there is none. Throws AMBIGUOUS_GRANT.
 */
function meant({ name, holders }: LockInfo, { token, key }: Which): Holder | null {
  const [first] = holders;
  if (key?.startsWith(`${name}/`) === false) {
    const message = `${printable(key)} does not belong to the lock ${printable(name)}`;
    throw new HoldfastError({ code: "INVALID_PARAMETER", message });
  }
  if (key !== undefined) return holders.find(one => one.key === key) ?? null;
  if (holders.length > 1 && first?.mode === "shared") {
    const readers = `${holders.length} readers hold ${printable(name)} with one token`;
    const each = holders.map(one => `${one.key} (${holderName(one)})`).join(", ");
    throw ambiguous(
      `${readers}; ask them all with holdfast yield, or choose one with --key: ${each}`,
    );
  }
  if (token !== undefined) return holders.find(one => one.token === token) ?? null;
  if (holders.length < 2) return first ?? null;
  const each = holders.map(one => `${one.token} (${holderName(one)})`).join(", ");
  throw ambiguous(`${printable(name)} has several holders; choose one with --token: ${each}`);
}

/** Prints what the command is waiting for, and the maximum duration of the wait. */
function announceWait({ say }: Context, holder: Holder): void {
  const mostMs = Math.min(
    Math.min(holder.ttlMs ?? Number.POSITIVE_INFINITY, LIMITS.graceMaxMs),
    holder.endsInMs ?? Number.POSITIVE_INFINITY,
  );
  const held = formatDuration(holder.sinceMs);
  if (holder.cannotBeNotified !== true)
    say(
      `asked ${holderName(holder)} (token ${holder.token}, held for ${held}) to release the lock`,
    );
  say(
    `the lock will be broken in at most ${formatDuration(mostMs)}, unless its lease expires first`,
  );
  say("(Ctrl-C stops waiting; it does not cancel the break)");
}

const NOT_NOTIFIED =
  "the holder uses etcd's API or wrote its key itself, and cannot be notified; it keeps working until you stop its process";

interface Broken {
  /** The grant as the user identified it, either by token (such as "token 7") or by key. */
  readonly grant: string;
  /** The holder of the lock at the time when the command started. */
  readonly holder: Holder | null;
  readonly past: Transition | undefined;
}

function describe({ grant, holder, past }: Broken): string {
  if (past === undefined) return `${grant} no longer holds the lock`;
  const { owner = "" } = past;
  const whose = owner === "" ? grant : printable(owner);
  const ended = `${whose}: ${describeEnd(past)}, after ${formatDuration(past.heldMs)}`;
  return holder === null
    ? `${ended}; the grant had already ended ${formatDuration(past.sinceMs)} ago`
    : ended;
}

/** Points to `job stop` if the job exists. The advice must not change the command's result. */
async function adviseOfJob({ client, say }: Context, job: string, fact: string): Promise<void> {
  if ((await client.call("job.get", { job, runs: 0 }).catch(() => null)) === null) return;
  const name = printable(job);
  say(
    `${name} ${fact}; to stop its run without a retry, use holdfast job stop ${nameArgument(job)}`,
  );
}

async function breakGrant(context: Context, name: string, options: BreakOptions): Promise<number> {
  const { client, json, print, printJson } = context;
  const lock = client.lock(name);
  const { reason, force = false } = options;
  const holder = meant(await lock.inspect(), options);
  const { key } = options;
  const token = options.token ?? holder?.token;
  if (token === undefined && key === undefined) {
    const exitCode = await nobodyHolds(context, name);
    await adviseOfJob(context, name, "is a scheduled job");
    return exitCode;
  }
  const run = holder === null ? null : runOf(name);
  if (run !== null) await adviseOfJob(context, run.job, "can start a broken run again");
  if (holder?.cannotBeNotified === true) context.say(NOT_NOTIFIED);
  if (holder !== null && !isInLockDelay(holder) && !force) announceWait(context, holder);
  const which = key === undefined ? { token: token ?? 0 } : { key };
  await lock.break({ ...which, reason, force });
  const { recent } = await lock.inspect();
  const past = recent.find(one => (key === undefined ? one.token === token : one.key === key));
  const grant = key === undefined ? `token ${token}` : printable(key);
  const named = { name, ...(token === undefined ? {} : { token }), ...(key && { key }) };
  if (json) printJson({ ...named, held: holder !== null, ...(past && { ended: past }) });
  else print(describe({ grant, holder, past }));
  return holder === null ? EXIT.negative : EXIT.done;
}

export function breakCommand(): Command {
  const command = askCommand(
    "break",
    "Take a lock away from its holder, who first gets time to release it.",
  )
    .option(
      "--token <n>",
      "fencing token of the grant (see holdfast who); optional if there is only one holder",
      wholeNumber,
    )
    .addOption(
      new Option(
        "--key <key>",
        "key of the grant, to select one of several readers (see holdfast who --json)",
      ).conflicts("token"),
    )
    .requiredOption("--reason <text>", "reason shown to the holder and by holdfast who (required)")
    .option("--force", "break the lock immediately, without asking the holder")
    .addHelpText(
      "after",
      "\nThe lock is broken after one TTL of the holder's lease, even if the lease is\n" +
        "renewed. The holder is told to stop one margin earlier, so holdfast lock sends\n" +
        "SIGTERM to its CMD after about four fifths of the TTL.\nHere --key selects a grant, so set HOLDFAST_KEY for " +
        "the private key of --cert.\nExit codes: 0 the grant has ended; 1 it had already " +
        "ended; 4 there are several\nholders and you must choose one.",
    );
  return action<BreakOptions>(command, ([name = ""], options) =>
    withContext(options, context => breakGrant(context, name, options), {
      owner: options.owner ?? defaultAsker(),
    }),
  );
}
