/** `undelete` writes deleted keys again, with their values from the change history. */
import { once } from "node:events";
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { plural } from "holdfast-protocol";
import {
  type CommonOptions,
  type Context,
  complain,
  reportError,
  withContext,
} from "../frame/context.js";
import { endpointsOption, prefixOf, rootOption } from "../frame/endpoints.js";
import { EXIT, exitCodeOf } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { action, clusterCommand, wholeNumber } from "../frame/program.js";
import { Interruption } from "../frame/signals.js";
import { deletedSince } from "./deleted-keys.js";
import { type KeyValue, loadKeys, saveKeys } from "./remaining-keys.js";
import { Restoration } from "./restoration.js";

interface UndeleteOptions extends CommonOptions {
  readonly prefix?: boolean;
  readonly all?: boolean;
  readonly revision?: number;
  readonly resume?: string;
}

/** The keys to write, and the numbers of keys that are skipped. */
interface Plan {
  readonly keys: readonly KeyValue[];
  readonly existing: number;
  readonly leased: number;
}

const HELP = `
Each key that existed at the revision returns with the value that it had at its
next deletion. Keys that exist are left unchanged. Keys that had a lease or a
TTL, including locks, are not restored. The revision must be in the history.

After a signal or an error, the remaining keys are saved in a private file,
because the history may no longer contain them. Pass that file to --resume.`;

/** Resolves when the writes have finished or were stopped, with the remaining keys' file if any. */
async function write(
  { client, say }: Context,
  work: Restoration,
  signal: AbortSignal,
): Promise<string | Error | null> {
  const written = work.run(client);
  // Do not wait for the writes in progress after a signal, because SIGKILL may follow.
  await Promise.race([written, once(signal, "abort")]);
  if (work.remaining.size === 0) return null;
  const file = saveKeys(work.remaining);
  if (typeof file === "string" || !signal.aborted) {
    work.stop();
    return file;
  }
  say(`cannot save the remaining keys, so they are restored first: ${file.message}`);
  await written;
  return work.remaining.size === 0 ? null : saveKeys(work.remaining);
}

function adviceOn(work: Restoration, file: string | Error, options: UndeleteOptions): string {
  const rest = plural(work.remaining.size, "remaining key");
  const done = `restored ${plural(work.restored, "key")}`;
  if (typeof file !== "string")
    return (
      `${done}, but cannot save ${rest}: ${file.message}. Repeat the command in a writable ` +
      "directory. If the history no longer contains the keys, copy them from a backup"
    );
  const command = `holdfast undelete --resume ${nameArgument(file, "FILE")}`;
  const where =
    options.resume === undefined ? "a file" : "a new file, so you can delete the old file";
  return `${done}, and saved ${rest} in ${where}; to finish, run:\n  ${command}${endpointsOption(options)}`;
}

/** A namespace lists the key that equals its prefix as the empty key, but cannot write that key. */
function adviceOnEmptyKey(options: UndeleteOptions): string {
  const key = prefixOf(options.endpoints);
  const command = `holdfast undelete ${nameArgument(key, "KEY")} --revision ${options.revision}`;
  return `the key ${key} can be restored only outside the namespace; run:\n  ${command}${rootOption(options)}`;
}

async function restore(context: Context, plan: Plan, options: UndeleteOptions): Promise<number> {
  const { json, print, printJson, say } = context;
  const work = new Restoration(plan.keys);
  const interruption = new Interruption();
  const file = await write(context, work, interruption.signal);
  interruption.end();
  const { restored, failure } = work;
  const { leased } = plan;
  const existing = plan.existing + work.existing;
  if (file !== null) {
    const rest = { remaining: work.remaining.size, file: typeof file === "string" ? file : null };
    const counts = { restored, existing, leased, ...rest };
    const error = failure instanceof HoldfastError ? failure : null;
    if (error !== null) {
      const details = { ...error.details, ...counts };
      reportError(new HoldfastError({ ...error, message: error.message, details }), json);
    } else if (json) printJson(counts);
    say(adviceOn(work, file, options));
    if (interruption.exitCode !== null) return interruption.exitCode;
    if (error === null) throw failure;
    return exitCodeOf(error);
  }
  if (json) printJson({ restored, existing, leased });
  else {
    print(`restored ${plural(restored, "key")}`);
    if (restored + existing + leased === 0 && options.resume === undefined)
      say(`no such key existed at revision ${options.revision}`);
    if (existing > 0) say(`left ${plural(existing, "existing key")} unchanged`);
    if (leased > 0) say(`skipped ${plural(leased, "key")} that had a lease or a TTL`);
    if (options.resume !== undefined) say("no keys remain, so you can delete the file");
  }
  // The interrupted command may have written its last keys without learning the result.
  return restored > 0 || options.resume !== undefined ? EXIT.done : EXIT.negative;
}

async function resume(file: string, options: UndeleteOptions): Promise<number> {
  let keys: KeyValue[];
  try {
    keys = await loadKeys(file);
  } catch (error) {
    return complain(`--resume: ${(error as Error).message}`, options);
  }
  const plan = { keys, existing: 0, leased: 0 };
  return withContext(options, context => restore(context, plan, options));
}

export function undelete(): Command {
  const command = clusterCommand("undelete", "Restore deleted keys from the change history.")
    .argument("[key]")
    .option("--prefix", "restore all keys that begin with KEY")
    .option("--all", "restore all keys")
    .option(
      "--revision <revision>",
      "a revision before the deletion (required, except with --resume)",
      wholeNumber,
    )
    .option("--resume <file>", "restore the keys that an unfinished undelete has saved")
    .addHelpText("after", HELP);
  return action<UndeleteOptions>(command, async ([key = ""], options) => {
    const { revision, all = false, prefix = false } = options;
    if (options.resume !== undefined)
      return key !== "" || all || prefix || revision !== undefined
        ? complain("--resume takes no KEY, --prefix, --all or --revision", options)
        : resume(options.resume, options);
    if (all !== (key === ""))
      return complain("specify either a KEY that is not empty, or --all for every key", options);
    if (revision === undefined || revision === 0)
      return complain("specify --revision, with a revision at which the keys existed", options);
    return withContext(options, async context => {
      const span = prefix || all ? { prefix: key } : { key };
      // Read everything before the first write, which could push the revision out of the history.
      const { deleted, existing } = await deletedSince(context.client, span, revision);
      // Without its lease, a key would never expire, and the key of a lock would block the lock.
      const plain = deleted.filter(({ lease }) => lease === undefined);
      const keys = plain.filter(({ key }) => key.length > 0);
      if (keys.length < plain.length) context.say(adviceOnEmptyKey(options));
      return restore(context, { keys, existing, leased: deleted.length - plain.length }, options);
    });
  });
}
