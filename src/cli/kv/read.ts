/** `get` reads one key, and `range` lists many keys. */
import type { Entry } from "holdfast-client";
import { type CommonOptions, type Context, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { printable } from "../output/table.js";
import { action, clusterCommand, wholeNumber } from "../program.js";
import { document, entriesTable } from "./entries.js";

interface ListOptions extends CommonOptions {
  readonly keysOnly?: boolean;
  readonly limit?: number;
}

interface GetOptions extends ListOptions {
  readonly serializable?: boolean;
  readonly prefix?: boolean;
}

async function list(context: Context, prefix: string, options: ListOptions): Promise<number> {
  const { client, json, print, printJson, say } = context;
  const { keysOnly = false, limit = Number.POSITIVE_INFINITY } = options;
  const found: Entry[] = [];
  let isMore = false;
  for await (const entry of client.kv.list({ prefix, keysOnly })) {
    isMore = found.length >= limit;
    if (isMore) break;
    found.push(entry);
  }
  if (json) printJson(found.map(entry => document(entry, keysOnly)));
  else if (found.length > 0) print(entriesTable(found, keysOnly));
  if (isMore && !json) say(`only the first ${limit} are shown; raise --limit to see more`);
  return EXIT.done;
}

const listOptions = (command: ReturnType<typeof clusterCommand>) =>
  command
    .option("--keys-only", "print keys without their values")
    .option("--limit <n>", "maximum number of keys", wholeNumber);

export function get() {
  const command = listOptions(clusterCommand("get", "Print the value of a key."))
    .argument("<key>")
    .option("--prefix", "list all keys that begin with KEY, like holdfast range")
    .option("--serializable", "read from one node without asking the leader; may be stale");
  return action<GetOptions>(command, ([key = ""], options) => {
    if (options.prefix === true)
      return withContext(options, context => list(context, key, options));
    const asksNodes = options.serializable === true;
    const consistency = asksNodes ? "serializable" : "linearizable";
    const act = async ({ client, json, printJson, say }: Context): Promise<number> => {
      const entry = await client.kv.get(key, { consistency });
      if (entry === null) {
        if (json) printJson(null);
        else say(`no such key: ${printable(key)}`);
        return EXIT.negative;
      }
      if (json) printJson(document(entry));
      else writeValue(entry);
      return EXIT.done;
    };
    return withContext(options, act, { asksNodes, inspects: asksNodes });
  });
}

/** Writes the bytes unchanged, and adds a final newline only in a terminal. */
function writeValue(entry: Entry): void {
  process.stdout.write(entry.bytes);
  if (process.stdout.isTTY && entry.bytes.at(-1) !== 0x0a) process.stdout.write("\n");
}

export function range() {
  const command = listOptions(clusterCommand("range", "List the keys that begin with a prefix."))
    .alias("ls")
    .alias("list")
    .argument("[prefix]", "key prefix (default: all keys)");
  return action<ListOptions>(command, ([prefix = ""], options) =>
    withContext(options, context => list(context, prefix, options)),
  );
}
