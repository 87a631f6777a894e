/** `queue push` adds one item to a queue, or one item for each line of the input. */
import { type Command, Option } from "commander";
import { type CommonOptions, type Context, complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { action, clusterCommand, durationMs } from "../frame/program.js";
import { reportInputError, valueFrom } from "../kv/input.js";
import { type Lines, readLines } from "./lines.js";
import { type Labels, label, wallTimeMs } from "./values.js";

const DEDUPE_MODES = {
  "until-finished": "untilFinished",
  latest: "latest",
  replace: "replace",
} as const;

interface PushOptions extends CommonOptions {
  readonly file?: string;
  readonly lines?: boolean;
  readonly group?: string;
  readonly label?: Labels;
  readonly delay?: number;
  readonly maxDelay?: number;
  readonly at?: number;
  readonly dedupe?: string;
  readonly dedupeFor?: number;
  readonly dedupeMode?: keyof typeof DEDUPE_MODES;
}

/** The limits of one push request. A request pushes either all of its items or none of them. */
const MAX_ITEMS = 1_000;
const MAX_BYTES = 1_048_576;

/** Splits the items into batches that each fit in one request. Each item carries `extraBytes`. */
function* portionsOf(items: readonly Uint8Array[], extraBytes: number): Generator<Uint8Array[]> {
  let portion: Uint8Array[] = [];
  let bytes = 0;
  for (const item of items) {
    const isFull = portion.length === MAX_ITEMS || bytes + item.length > MAX_BYTES;
    if (isFull && portion.length > 0) {
      yield portion;
      portion = [];
      bytes = 0;
    }
    portion.push(item);
    bytes += item.length + extraBytes;
  }
  if (portion.length > 0) yield portion;
}

/** The request fields that apply to every pushed value. */
const fieldsOf = ({
  group,
  label: labels,
  delay,
  maxDelay,
  at,
  dedupe,
  dedupeFor,
  dedupeMode,
}: PushOptions) => ({
  ...(group === undefined ? {} : { group }),
  ...(labels === undefined ? {} : { labels }),
  ...(delay === undefined ? {} : { delayMs: delay }),
  ...(maxDelay === undefined ? {} : { maxDelayMs: maxDelay }),
  ...(at === undefined ? {} : { atMs: at }),
  ...(dedupe === undefined ? {} : { dedupeKey: dedupe }),
  ...(dedupeFor === undefined ? {} : { dedupeMs: dedupeFor }),
  ...(dedupeMode === undefined ? {} : { dedupeMode: DEDUPE_MODES[dedupeMode] }),
});

async function pushLines(
  { client, json, print, printJson, say }: Context,
  name: string,
  lines: Lines,
  options: PushOptions,
): Promise<number> {
  for (const note of lines.notes) say(note);
  const labelBytes =
    options.label === undefined ? 0 : Buffer.byteLength(JSON.stringify(options.label));
  let pushed = 0;
  try {
    for (const portion of portionsOf(lines.items, labelBytes)) {
      const items = portion.map(value => ({ value, ...fieldsOf(options) }));
      await client.call("queue.push", { name, items });
      pushed += items.length;
    }
  } catch (error) {
    // Tell the user where to resume, so that no item is pushed twice.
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
  const pushed = await client.call("queue.push", { name, value, ...fieldsOf(options) });
  if (!("id" in pushed)) throw new Error("unexpected response to pushing a single item");
  if (json) printJson(pushed);
  else print(String(pushed.id));
  if (pushed.duplicate === true && !json) say("the item is a duplicate and was not added again");
  return EXIT.done;
}

export function push(): Command {
  const command = clusterCommand("push", "Add one or more items to a queue.")
    .argument("<name>")
    .argument("[value]", "the value (default or -: read from standard input)")
    .option("--file <path>", "read the value from this file, which may be empty")
    .option(
      "--lines",
      "push each line of the input as an item, except blank lines and comments " +
        "between JSON lines",
    )
    .option("--group <text>", "items in the same group are processed one at a time, in order")
    .option("--label <name=value>", "attach a label to the item; can be repeated", label)
    .option("--delay <duration>", "do not deliver the item until this time has passed", durationMs)
    .option(
      "--at <time>",
      "do not deliver the item before this time, such as 2027-03-01T09:00+01:00",
      wallTimeMs,
    )
    .option(
      "--dedupe <key>",
      "without --dedupe-mode, add nothing if this key was pushed within --dedupe-for",
    )
    .option(
      "--dedupe-for <duration>",
      "how long the key is remembered; it is always kept until a worker claims the item " +
        "(default 10m, or 0 with --dedupe-mode)",
      durationMs,
    )
    .addOption(
      new Option(
        "--dedupe-mode <mode>",
        "keep the key until the item has finished; latest runs the key with its newest value, " +
          "and replace deletes the key's waiting item and adds a new item",
      ).choices(Object.keys(DEDUPE_MODES)),
    )
    .option(
      "--max-delay <duration>",
      "with the mode latest, how long further pushes can postpone the item " +
        "(default 10 times --delay)",
      durationMs,
    );
  return action<PushOptions>(command, async ([name = "", text], options) => {
    const { file, lines = false, dedupe, dedupeFor } = options;
    const isInput = text === undefined || text === "-";
    if (text !== undefined && file !== undefined)
      return complain("VALUE and --file cannot be used together", options);
    if (lines && (!isInput || dedupe !== undefined))
      return complain("--lines cannot be used with VALUE or --dedupe", options);
    if (options.at !== undefined && options.delay !== undefined)
      return complain("--at and --delay cannot be used together", options);
    if (dedupeFor !== undefined && dedupe === undefined)
      return complain("--dedupe-for needs --dedupe KEY", options);
    if (options.dedupeMode !== undefined && !dedupe)
      return complain("--dedupe-mode needs --dedupe KEY, with a key that is not empty", options);
    if (options.maxDelay !== undefined && options.dedupeMode !== "latest")
      return complain("--max-delay needs --dedupe-mode latest", options);
    if (dedupeFor && options.dedupeMode === "latest")
      return complain("--dedupe-for does not apply to the mode latest; use --delay", options);
    if (lines) {
      const split = await readLines(file).catch(error => reportInputError(error, options));
      if (typeof split === "number") return split;
      return withContext(options, context => pushLines(context, name, split, options));
    }
    const value = await valueFrom(text, options);
    if (typeof value === "number") return value;
    return withContext(options, context => pushOne(context, name, value, options));
  });
}
