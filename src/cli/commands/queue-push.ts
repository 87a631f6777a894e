/** `queue push`: one item, or one for each line of the input. */
import type { Command } from "commander";
import { type CommonOptions, type Context, complain, withContext } from "../context.js";
import { noteOnValue, readInput } from "../kv/input.js";
import { EXIT } from "../output/exit-codes.js";
import { action, clusterCommand, durationMs } from "../program.js";
import { itemsIn, type Lines } from "./queue-lines.js";

interface PushOptions extends CommonOptions {
  readonly file?: string;
  readonly lines?: boolean;
  readonly group?: string;
  readonly delay?: number;
  readonly dedupe?: string;
  readonly dedupeFor?: number;
}

/** Of one request, in which all items are pushed or none. */
const MOST_ITEMS = 1_000;
const MOST_BYTES = 1_048_576;

/** The items in portions for one request each. */
function* portionsOf(items: readonly Uint8Array[]): Generator<Uint8Array[]> {
  let portion: Uint8Array[] = [];
  let bytes = 0;
  for (const item of items) {
    const isFull = portion.length === MOST_ITEMS || bytes + item.length > MOST_BYTES;
    if (isFull && portion.length > 0) {
      yield portion;
      portion = [];
      bytes = 0;
    }
    portion.push(item);
    bytes += item.length;
  }
  if (portion.length > 0) yield portion;
}

/** How the value or values are to be treated. */
const fieldsOf = ({ group, delay, dedupe, dedupeFor }: PushOptions) => ({
  ...(group === undefined ? {} : { group }),
  ...(delay === undefined ? {} : { delayMs: delay }),
  ...(dedupe === undefined ? {} : { dedupeKey: dedupe }),
  ...(dedupeFor === undefined ? {} : { dedupeMs: dedupeFor }),
});

async function pushLines(
  { client, json, print, printJson, say }: Context,
  name: string,
  lines: Lines,
  options: PushOptions,
): Promise<number> {
  for (const note of lines.notes) say(note);
  let pushed = 0;
  try {
    for (const portion of portionsOf(lines.items)) {
      const items = portion.map(value => ({ value, ...fieldsOf(options) }));
      await client.call("queue.push", { name, items });
      pushed += items.length;
    }
  } catch (error) {
    // To go on there, and not to push them twice.
    say(`${pushed} items were pushed before this failed`);
    throw error;
  }
  if (json) printJson({ pushed });
  else print(`pushed ${pushed}`);
  return EXIT.done;
}

async function pushOne(
  { client, json, print, printJson, say }: Context,
  name: string,
  value: string | Uint8Array,
  options: PushOptions,
): Promise<number> {
  const note = noteOnValue(value);
  if (note !== null) say(note);
  const pushed = await client.call("queue.push", { name, value, ...fieldsOf(options) });
  if (!("id" in pushed)) throw new Error("one item was pushed, and another answer came");
  if (json) printJson(pushed);
  else print(String(pushed.id));
  if (pushed.duplicate === true && !json) say("it was pushed before");
  return EXIT.done;
}

export function push(): Command {
  const command = clusterCommand("push", "Add an item, or many.")
    .argument("<name>")
    .argument("[value]", "absent or -: from standard input")
    .option("--file <path>", "the value is what is in this file")
    .option(
      "--lines",
      "each line of the file or of standard input is an item, except blank lines and comments between JSON lines",
    )
    .option("--group <text>", "items of one group are processed one after another")
    .option("--delay <duration>", "deliver it after this time at the earliest", durationMs)
    .option("--dedupe <key>", "add nothing if this key was pushed within --dedupe-for")
    .option(
      "--dedupe-for <duration>",
      "how long the key is remembered, at least until a worker has the item; 0: only until then (default 10m)",
      durationMs,
    );
  return action<PushOptions>(command, async ([name = "", text], options) => {
    const { file, lines = false, dedupe, dedupeFor } = options;
    const isInput = text === undefined || text === "-";
    if (text !== undefined && file !== undefined)
      return complain("a VALUE and --file exclude each other", options);
    if (lines && (!isInput || dedupe !== undefined))
      return complain("--lines excludes a VALUE and --dedupe", options);
    if (dedupeFor !== undefined && dedupe === undefined)
      return complain("--dedupe-for needs --dedupe KEY", options);
    let value: string | Uint8Array;
    let split: Lines | null;
    try {
      value = isInput ? await readInput(file) : text;
      split = lines && typeof value !== "string" ? itemsIn(value) : null;
    } catch (error) {
      return complain(`--file: ${error instanceof Error ? error.message : error}`, options);
    }
    return withContext(options, context =>
      split !== null
        ? pushLines(context, name, split, options)
        : pushOne(context, name, value, options),
    );
  });
}
