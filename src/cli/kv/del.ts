/**
 * `del` deletes a key, or all keys with a prefix. The keys of locks are deleted only if --locks is
 * given.
 */
import { HoldfastError } from "holdfast-client";
import { type CommonOptions, type Context, complain, withContext } from "../frame/context.js";
import { endpointsOption } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import { type Deleted, deleteBelow, keyPages } from "./delete-below.js";
import {
  type Conditions,
  confirmGrant,
  explainFailedCondition,
  type GuardOptions,
  guardFrom,
  withGuards,
} from "./guards.js";

interface DelOptions extends GuardOptions {
  readonly prefix?: boolean;
  readonly all?: boolean;
  readonly locks?: boolean;
}

/** The maximum number of names to show. */
const SHOWN = 3;

const HELP = `
Locks, elections and job runs are stored as keys too. --prefix and --all skip
them unless you add --locks, in which case the holders lose their locks and
holdfast lock stops its CMD.
The deletion takes several steps instead of being atomic if there are more than
100,000 keys.
In a namespace, --all deletes only the namespace's keys. To delete its queues,
jobs and other objects too, use holdfast namespace clear.`;

/** The name with which a listing marks the requests for locks outside the namespace. */
const OUTSIDE_LOCK = "";
const KEPT_OUTSIDE =
  "kept the keys of a lock, job or partition set that has the namespace's own name, and so is outside the namespace";

/** Returns an error message if the options conflict, otherwise null. */
function misuse(key: string | undefined, { prefix, all, locks }: DelOptions): string | null {
  if (all === true)
    return key === undefined || key === ""
      ? null
      : "--all deletes every key and cannot be used with KEY";
  if (key === undefined) return "specify a key, or use --all to delete every key";
  if (prefix === true && key === "")
    return (
      "the prefix is empty and would match every key (is a variable unset?); use --all to " +
      "delete every key"
    );
  if (locks === true && prefix !== true) return "--locks requires --prefix or --all";
  return null;
}

/** Scripts delete keys routinely, and cron would mail every hint. */
const showsUndo = ({ json }: Context): boolean => !json && process.stderr.isTTY;

function undoText(
  key: string,
  flag: "" | " --prefix",
  before: number,
  options: CommonOptions,
): string {
  const undo =
    key === ""
      ? `holdfast undelete --all --revision ${before}`
      : `holdfast undelete ${nameArgument(key, "KEY")}${flag} --revision ${before}`;
  return `to undo, run: ${undo}${endpointsOption(options)}`;
}

/** A large deletion can push its own beginning out of the history. */
async function undoTextOfMany(
  { client }: Context,
  prefix: string,
  { before }: Deleted,
  options: CommonOptions,
): Promise<string> {
  const isGone = await client
    .call("kv.range", { prefix, revision: before, limit: 1, keysOnly: true })
    .then(
      () => false,
      (error: { code?: string }) => error.code === "HISTORY_GONE",
    );
  if (isGone)
    return "the change history no longer covers this deletion, so only a backup can undo it";
  return undoText(prefix, " --prefix", before, options);
}

async function deleteOne(
  context: Context,
  key: string,
  options: DelOptions & CommonOptions,
  guard: Conditions,
): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const result = await client.call("kv.delete", { key, ...guard }).catch(error => {
    throw explainFailedCondition(error, key);
  });
  const { deleted, revision, lockKeysKept } = result;
  if (json) printJson({ deleted });
  else if (deleted > 0) print("deleted");
  else if (lockKeysKept !== undefined) say(KEPT_OUTSIDE);
  else say(`no such key: ${printable(key)}`);
  if (deleted > 0 && showsUndo(context)) say(undoText(key, "", revision - 1, options));
  return deleted > 0 ? EXIT.done : EXIT.negative;
}

/** Returns no names if they cannot be read, because the deletion itself has succeeded. */
async function locksBelow({ client }: Context, prefix: string): Promise<string[]> {
  const names = new Set<string>();
  try {
    for await (const { records } of keyPages(client, prefix))
      for (const { lock } of records)
        if (lock !== undefined) names.add(Buffer.from(lock).toString());
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
  return [...names];
}

function keptText(kept: readonly string[]): string {
  if (kept.length === 0) return "kept the keys of locks; use --locks to delete locks too";
  const names = kept.slice(0, SHOWN).map(printable).join(", ");
  const more = kept.length > SHOWN ? `, and ${kept.length - SHOWN} more` : "";
  const locks = kept.length === 1 ? "1 lock" : `${kept.length} locks`;
  return `kept ${locks} (${names}${more}); use --locks to delete locks too`;
}

async function deleteMany(
  context: Context,
  prefix: string,
  options: DelOptions & CommonOptions,
  { heldBy }: Conditions,
): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const result = await deleteBelow(client, {
    prefix,
    locks: options.locks === true,
    guard: heldBy === undefined ? {} : { heldBy },
    onSteps: () => say("deleting in several steps, not atomically"),
  });
  const { deleted, lockKeysKept } = result;
  const endsLocks = options.locks === true;
  const found = lockKeysKept > 0 && !endsLocks ? await locksBelow(context, prefix) : [];
  const inside = found.filter(name => name !== OUTSIDE_LOCK);
  const hasOutside = endsLocks ? lockKeysKept > 0 : inside.length < found.length;
  const isOnlyOutside = hasOutside && inside.length === 0;
  const kept = lockKeysKept === 0 || isOnlyOutside ? null : inside;
  if (json) printJson({ deleted, ...(kept === null ? {} : { locksKept: kept }) });
  else if (deleted > 0) print(deleted === 1 ? "deleted" : `deleted ${deleted} keys`);
  else if (lockKeysKept === 0)
    say(prefix === "" ? "there are no keys" : `no key begins with ${printable(prefix)}`);
  if (kept !== null) say(keptText(kept));
  if (hasOutside) say(KEPT_OUTSIDE);
  if (deleted > 0 && showsUndo(context))
    say(await undoTextOfMany(context, prefix, result, options));
  return deleted > 0 ? EXIT.done : EXIT.negative;
}

export function del() {
  const command = withGuards(clusterCommand("del", "Delete a key."))
    .alias("delete")
    .alias("rm")
    .argument("[key]")
    .option("--prefix", "delete all keys that begin with KEY, except locks")
    .option("--all", "delete all keys, except locks")
    .option("--locks", "with --prefix or --all, delete locks too")
    .addHelpText("after", HELP);
  return action<DelOptions>(command, async ([key], options: DelOptions & CommonOptions) => {
    const guard = guardFrom(options);
    if (guard === null) return EXIT.usage;
    const wrong = misuse(key, options);
    if (wrong !== null) return complain(wrong, options);
    const isMany = options.prefix === true || options.all === true;
    if (isMany && (guard.prevExist === false || guard.prevRevision !== undefined))
      return complain("--if-absent and --if-revision require a single KEY", options);
    return withContext(options, async context => {
      await confirmGrant(context.client, options);
      return (isMany ? deleteMany : deleteOne)(context, key ?? "", options, guard);
    });
  });
}
