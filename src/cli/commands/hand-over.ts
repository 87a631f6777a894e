/** `yield` and `break`: ask the holder to release a lock, or end its grant. */

import { type Command, Option } from "commander";
import { type Holder, HoldfastError, type LockInfo, type Transition } from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import { type CommonOptions, type Context, withContext } from "../context.js";
import { defaultAsker } from "../held/owner.js";
import { EXIT } from "../output/exit-codes.js";
import { holderName, isInLockDelay } from "../output/holders.js";
import { printable } from "../output/table.js";
import { action, clusterCommand, graceMs, wholeNumber } from "../program.js";
import { describeEnd } from "./who.js";

/** A key in the form in which the client shows keys, to compare both. */
const keyText = (key: string | Uint8Array): string =>
  typeof key === "string" ? key : new TextDecoder().decode(key);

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

/** A command whose user is named to others. */
const askCommand = (name: string, description: string): Command =>
  clusterCommand(name, description)
    .argument("<name>")
    .option("--owner <text>", "your name, shown to the holder (default user@host)");

function nobodyHolds({ json, say, printJson }: Context, name: string): number {
  if (json) printJson({ name, asked: [] });
  say(`${printable(name)} is not held`);
  return EXIT.negative;
}

/** A holder that was asked, a moment later. */
type AskedOne =
  | Holder
  | (Transition & { readonly handedOver: true })
  /** It has released the lock, and its end is no longer remembered. */
  | { readonly key: string; readonly handedOver: true };

/**
 * Exactly those in `keys`: some may have released since, and other clients may have asked others.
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

/** "asked cron@web1 (token 7, held for 12 s)" */
export function describeAsked(one: AskedOne): string {
  if (!("token" in one)) return `asked ${printable(one.key)}; it no longer holds the lock`;
  const asked = `asked ${holderName(one)} (token ${one.token}`;
  if (!("handedOver" in one)) return `${asked}, held for ${formatDuration(one.sinceMs)})`;
  if (one.reason === "released") return `${asked}); it has released the lock already`;
  return `${asked}); it no longer holds the lock: ${describeEnd(one)}`;
}

/** Explains that a key does not wait for the lock, in the terms of this command. */
function explainYieldError(error: unknown, name: string): unknown {
  if (!(error instanceof HoldfastError) || error.code !== "NOT_IN_LINE") return error;
  const { code, details } = error;
  const line = printable(name);
  const message =
    `${code}: --to: ${printable(String(details.key))} is not waiting for ${line}; ` +
    `holdfast who ${line} --json shows the keys of waiting requests`;
  return new HoldfastError({ code, message, details, cause: error });
}

/** Returns the exit code. */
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
  if (json) printJson({ name, asked });
  for (const one of json ? [] : asked) print(describeAsked(one));
  return EXIT.done;
}

export function yieldCommand(): Command {
  const command = askCommand("yield", "Ask the holders of a lock, or a leader, to release it.")
    .addOption(
      new Option("--grace <duration>", "how long you will wait, shown to the holder").argParser(
        graceMs,
      ),
    )
    .option("--reason <text>", "shown to the holder, and by holdfast who")
    .option(
      "--to <key>",
      "key of a waiting request (holdfast who --json shows it) that gets the lock next",
    )
    .addHelpText(
      "after",
      "\nThis is a request: the holder keeps the lock until it releases it. To end its grant use break." +
        "\nExit codes: 0 asked; 1 the lock is free.",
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

/** The grant that the options identify; null: the lock is free. Throws AMBIGUOUS_GRANT. */
function meant({ name, holders }: LockInfo, { token, key }: Which): Holder | null {
  const [first] = holders;
  if (key?.startsWith(`${name}/`) === false) {
    const message = `${printable(key)} belongs to another lock than ${printable(name)}`;
    throw new HoldfastError({ code: "INVALID_PARAMETER", message });
  }
  if (key !== undefined) return holders.find(one => one.key === key) ?? null;
  if (holders.length > 1 && first?.mode === "shared") {
    const readers = `${holders.length} readers hold ${printable(name)} with one token`;
    const each = holders.map(one => `${one.key} (${holderName(one)})`).join(", ");
    throw ambiguous(`${readers}: ask them all with yield, or choose one with --key: ${each}`);
  }
  if (token !== undefined) return holders.find(one => one.token === token) ?? null;
  if (holders.length < 2) return first ?? null;
  const each = holders.map(one => `${one.token} (${holderName(one)})`).join(", ");
  throw ambiguous(`${printable(name)} has several holders: choose one with --token: ${each}`);
}

/** Prints what the command waits for, and for how long at most. */
async function announceWait({ client, say }: Context, holder: Holder): Promise<void> {
  const { lease } = holder;
  const { remainingMs } = lease === undefined ? {} : await client.leases.get(lease);
  const mostMs = Math.min(
    remainingMs ?? Number.POSITIVE_INFINITY,
    holder.endsInMs ?? Number.POSITIVE_INFINITY,
  );
  const atMost = Number.isFinite(mostMs) ? `, in at most ${formatDuration(mostMs)}` : "";
  const held = formatDuration(holder.sinceMs);
  say(`asked ${holderName(holder)} (token ${holder.token}, held for ${held}) to release it`);
  say(`it is broken when the rest of its lease is over${atMost}`);
  say("(Ctrl-C stops waiting; it does not cancel the break)");
}

interface Broken {
  /** As given by the user: "token 7", or its key. */
  readonly grant: string;
  /** The holder when the command began. */
  readonly holder: Holder | null;
  readonly past: Transition | undefined;
}

function describe({ grant, holder, past }: Broken): string {
  if (past === undefined) return `${grant} no longer holds it`;
  const { owner = "" } = past;
  const whose = owner === "" ? grant : printable(owner);
  const ended = `${whose}: ${describeEnd(past)}, after ${formatDuration(past.heldMs)}`;
  return holder === null ? `${ended}; it had ended ${formatDuration(past.sinceMs)} ago` : ended;
}

async function breakGrant(context: Context, name: string, options: BreakOptions): Promise<number> {
  const { client, json, print, printJson } = context;
  const lock = client.lock(name);
  const { reason, force = false } = options;
  const holder = meant(await lock.inspect(), options);
  const { key } = options;
  const token = options.token ?? holder?.token;
  if (token === undefined && key === undefined) return nobodyHolds(context, name);
  if (holder !== null && !isInLockDelay(holder) && !force) await announceWait(context, holder);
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
    "End a grant. Its holder is asked first, and gets time to finish.",
  )
    .option(
      "--token <n>",
      "token of the grant (holdfast who shows it); not needed if there is one holder",
      wholeNumber,
    )
    .addOption(
      new Option(
        "--key <key>",
        "key of the grant (holdfast who --json shows it), to choose one of several readers",
      ).conflicts("token"),
    )
    .requiredOption("--reason <text>", "shown to the holder, and by holdfast who (required)")
    .option("--force", "at once, without asking the holder")
    .addHelpText(
      "after",
      "\nThe file with the key of --cert is named in HOLDFAST_KEY here." +
        "\nThe holder gets the remaining time of its lease. Renewing the lease does not extend that." +
        "\nExit codes: 0 the grant has ended; 1 it had ended before; 4 several holders: choose one.",
    );
  return action<BreakOptions>(command, ([name = ""], options) =>
    withContext(options, context => breakGrant(context, name, options), {
      owner: options.owner ?? defaultAsker(),
    }),
  );
}
