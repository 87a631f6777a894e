/** `get` reads one key, and `range` lists many keys. */
import { Option } from "commander";
import type { Entry } from "holdfast-client";
import {
  type CommonOptions,
  type Context,
  DEFAULT_TIMEOUT_MS,
  withContext,
} from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand, waitMs, wholeNumber } from "../frame/program.js";
import { document, entriesTable } from "./entries.js";
import { readEntry, readListing } from "./listing.js";
import { awaitEntry } from "./wait.js";

interface ReadOptions extends CommonOptions {
  readonly keysOnly?: boolean;
  readonly limit?: number;
  readonly serializable?: boolean;
  readonly revision?: number;
}

interface GetOptions extends ReadOptions {
  readonly prefix?: boolean;
  readonly wait?: number;
}

const viewOf = ({ serializable, revision }: ReadOptions) => ({
  ...(serializable === true ? { consistency: "serializable" as const } : {}),
  ...(revision === undefined ? {} : { revision }),
});

async function list(context: Context, prefix: string, options: ReadOptions): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const { keysOnly = false, limit } = options;
  const query = { prefix, keysOnly, ...viewOf(options) };
  const { entries, isMore } = await readListing(client, query, limit);
  if (json) printJson(entries.map(entry => document(entry, keysOnly)));
  else if (entries.length > 0) print(entriesTable(entries, keysOnly));
  if (isMore && !json) say(`only the first ${limit} are shown; raise --limit to see more`);
  return EXIT.done;
}

function printEntry({ json, printJson, say }: Context, key: string, entry: Entry | null): number {
  if (entry === null) {
    if (json) printJson(null);
    else say(`no such key: ${printable(key)}`);
    return EXIT.negative;
  }
  if (json) printJson(document(entry));
  else writeValue(entry);
  return EXIT.done;
}

const getOne = async (context: Context, key: string, options: ReadOptions): Promise<number> =>
  printEntry(context, key, await readEntry(context.client, { key, ...viewOf(options) }));

/** The wait includes the wait for the cluster, which may start at the same time as the script. */
function waitForOne(key: string, limitMs: number, options: CommonOptions): Promise<number> {
  const deadlineMs = performance.now() + limitMs;
  return withContext(
    options,
    async context => printEntry(context, key, await awaitEntry(context.client, key, deadlineMs)),
    { patienceMs: Math.max(limitMs, options.timeout ?? DEFAULT_TIMEOUT_MS) },
  );
}

/** A serializable read needs no quorum, so the command must not wait for one. */
function reading(
  options: ReadOptions,
  act: (context: Context) => Promise<number>,
): Promise<number> {
  const isLocal = options.serializable === true;
  return withContext(options, act, { asksNodes: isLocal, inspects: isLocal });
}

const readOptions = (command: ReturnType<typeof clusterCommand>) =>
  command
    .option("--keys-only", "print keys without their values")
    .option("--limit <n>", "maximum number of keys", wholeNumber)
    .option("--serializable", "read from one node without asking the leader; may be stale")
    .option("--revision <revision>", "read the state at this past revision", wholeNumber);

export function get() {
  const command = readOptions(clusterCommand("get", "Print the value of a key."))
    .argument("<key>")
    .option("--prefix", "list all keys that begin with KEY, like holdfast range")
    .addOption(
      new Option("--wait <duration>", "wait up to this long for the key to exist")
        .argParser(waitMs)
        .conflicts(["prefix", "revision", "serializable"]),
    );
  return action<GetOptions>(command, ([key = ""], options) => {
    if (options.wait !== undefined) return waitForOne(key, options.wait, options);
    const read = options.prefix === true ? list : getOne;
    return reading(options, context => read(context, key, options));
  });
}

/** Writes the bytes unchanged, and adds a final newline only in a terminal. */
function writeValue(entry: Entry): void {
  process.stdout.write(entry.bytes);
  if (process.stdout.isTTY && entry.bytes.at(-1) !== 0x0a) process.stdout.write("\n");
}

export function range() {
  const command = readOptions(clusterCommand("range", "List the keys that begin with a prefix."))
    .alias("ls")
    .alias("list")
    .argument("[prefix]", "key prefix (default: all keys)");
  return action<ReadOptions>(command, ([prefix = ""], options) =>
    reading(options, context => list(context, prefix, options)),
  );
}
