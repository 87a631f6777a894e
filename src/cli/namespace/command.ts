/** `namespace show` counts the objects of a namespace, and `namespace clear` deletes them. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { plural, type WireResultOf } from "holdfast-protocol";
import { isConfirmed } from "../frame/confirmation.js";
import { type CommonOptions, type Context, complain, withContext } from "../frame/context.js";
import { endpointsOption, namespaceOf, rootOf } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action, clusterCommand, familyCommand } from "../frame/program.js";

type Contents = WireResultOf<"namespace.inspect">;
type Counts = Contents["counts"];
type InUse = Contents["inUse"];

interface ClearOptions extends CommonOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly force?: boolean;
}

const OBJECTS: Readonly<Record<keyof Counts, string>> = {
  keys: "key",
  locks: "lock",
  lockSettings: "lock setting",
  queues: "queue",
  items: "item",
  jobs: "job",
  sequences: "sequence",
  partitionSets: "partition set",
  declarations: "declaration",
  mutes: "mute",
};

const USES: Readonly<Record<keyof InUse, readonly [noun: string, listedBy: string]>> = {
  locks: ["active lock", "holdfast locks"],
  runs: ["running job", "holdfast job list"],
  claims: ["claimed item", "holdfast queue list"],
  workers: ["partition worker", "holdfast partitions list"],
};

const presentIn = <Kind extends string>(counts: Readonly<Record<Kind, number>>): Kind[] =>
  (Object.keys(counts) as Kind[]).filter(kind => counts[kind] > 0);

/** Returns "" if there are no objects. A newer node may count kinds that this table lacks. */
const countsText = (counts: Counts): string =>
  presentIn(counts)
    .map(kind =>
      kind in OBJECTS ? plural(counts[kind], OBJECTS[kind]) : `${counts[kind]} ${kind}`,
    )
    .join(", ");

const isInUse = ({ inUse }: Contents): boolean => presentIn(inUse).length > 0;

function describe(found: Contents, options: CommonOptions): string {
  const { namespace, counts, inUse } = found;
  const objects = countsText(counts);
  const state = objects === "" ? "is empty" : `contains ${objects}`;
  const uses = presentIn(inUse).map(kind => {
    const [noun, listedBy] = USES[kind] ?? [kind, "holdfast why"];
    return `  ${plural(inUse[kind], noun)}; see ${listedBy}${endpointsOption(options)}`;
  });
  const summary = `The namespace ${namespace} at ${rootOf(options.endpoints)} ${state}.`;
  return [summary, ...(isInUse(found) ? ["In use:", ...uses] : [])].join("\n");
}

const NO_NAMESPACE =
  "the endpoints select no namespace; add its path, as in http://127.0.0.1:2379/ns/staging/billing";

function inNamespace(
  options: CommonOptions,
  act: (context: Context, found: Contents) => Promise<number>,
): Promise<number> {
  // The client explains an invalid path, so this check follows its creation.
  const isRoot = namespaceOf(options.endpoints) === "";
  return withContext(
    options,
    async context =>
      isRoot
        ? complain(NO_NAMESPACE, options)
        : act(context, await context.client.call("namespace.inspect", {})),
    { asksNodes: isRoot },
  );
}

function printContents(
  { json, print, printJson }: Context,
  found: Contents,
  options: CommonOptions,
) {
  if (json) printJson(found);
  else print(describe(found, options));
}

function show(): Command {
  const command = clusterCommand("show", "Count the objects in the namespace of the endpoints.");
  return action<CommonOptions>(command, (_, options) =>
    inNamespace(options, async (context, found) => {
      printContents(context, found, options);
      return EXIT.done;
    }),
  );
}

const STOP_OR_FORCE =
  "stop the programs that use it, or add --force to take their locks and work away";

/** Returns whether to delete. Throws if the namespace is in use, or if nobody can be asked. */
async function mayClear(found: Contents, options: ClearOptions): Promise<boolean> {
  const { namespace, inUse } = found;
  const isBlocked = isInUse(found) && options.force !== true;
  if (options.yes === true && !isBlocked) return true;
  // The contents must be visible beside the question, even if standard output is redirected.
  process.stderr.write(`${describe(found, options)}\n`);
  if (isBlocked) {
    const message = `nothing was deleted, because the namespace is in use; ${STOP_OR_FORCE}`;
    throw new HoldfastError({ code: "NAMESPACE_IN_USE", message, details: inUse });
  }
  if (process.stdin.isTTY !== true) {
    const message =
      "there is no terminal to ask for confirmation; add --yes to clear the namespace";
    throw new HoldfastError({ code: "INVALID_PARAMETER", message });
  }
  return isConfirmed(`Delete everything in ${namespace}, including nested namespaces?`);
}

export async function deleteAll(
  context: Context,
  namespace: string,
  force: boolean,
): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const deleted = await client.clearNamespace({ force }).catch((error: unknown) => {
    if (error instanceof HoldfastError)
      error.message = error.message.replace("call clearNamespace", "run the command");
    throw error;
  });
  // The deletion has succeeded, so a failure to count again must not fail the command.
  const after = await client.call("namespace.inspect", {}).catch(() => null);
  if (json) printJson({ namespace, deleted, remaining: after?.counts });
  else print(`deleted ${countsText(deleted) || "nothing"} in the namespace ${namespace}`);
  const remaining = after === null ? "" : countsText(after.counts);
  if (remaining !== "")
    say(
      `running programs have meanwhile created ${remaining}; stop them, and clear the namespace again`,
    );
  return EXIT.done;
}

const CLEAR_HELP = `
The path of the endpoints selects the namespace. The command deletes its keys,
locks, queues, jobs, sequences, partition sets, settings and mutes, also in
nested namespaces. Sequences then start at 1 again.
The deletion takes several steps. If it is interrupted, run the command again.

Example:
  holdfast namespace clear --yes --endpoints http://127.0.0.1:2379/ns/ci/run-42`;

function clear(): Command {
  const command = clusterCommand("clear", "Delete everything in the namespace of the endpoints.")
    .option("--dry-run", "only show the contents; exit with 1 if --force is needed")
    .option("-y, --yes", "do not ask for confirmation")
    .option("--force", "even if locks are held or work is running")
    .addHelpText("after", CLEAR_HELP);
  return action<ClearOptions>(command, (_, options) =>
    inNamespace(options, async (context, found) => {
      const { force = false, dryRun = false } = options;
      if (dryRun) {
        printContents(context, found, options);
        if (force || !isInUse(found)) return EXIT.done;
        context.say(`the namespace would not be cleared, because it is in use; ${STOP_OR_FORCE}`);
        return EXIT.negative;
      }
      if (await mayClear(found, options)) return deleteAll(context, found.namespace, force);
      if (context.json) context.printJson(found);
      context.say("nothing was deleted");
      return EXIT.negative;
    }),
  );
}

export const namespaceCommand = (): Command =>
  familyCommand("namespace", "Count or delete everything in a namespace.", [show(), clear()]);
