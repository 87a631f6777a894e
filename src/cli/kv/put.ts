/** `put` writes a key. The value comes from an argument, a file or standard input. */
import { existsSync } from "node:fs";
import { Option } from "commander";
import { complain, say, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { nameArgument } from "../output/name-argument.js";
import { printable } from "../output/table.js";
import { action, clusterCommand, ttlMs } from "../program.js";
import { explainFailedCondition, type GuardOptions, guardFrom, withGuards } from "./guards.js";
import { noteOnValue, readInput } from "./input.js";

interface PutOptions extends GuardOptions {
  readonly file?: string;
  readonly lease?: string;
  readonly ttl?: number;
}

/** Returns an error message if the options conflict, otherwise null. */
function misuse(text: string | undefined, { file, lease, ttl }: PutOptions): string | null {
  if (text !== undefined && file !== undefined) return "VALUE and --file cannot be used together";
  if (lease !== undefined && ttl !== undefined) return "--lease and --ttl cannot be used together";
  return null;
}

/**
 * Prints a hint if the value looks like `@FILE`, which is curl's syntax for reading a file. For
 * `put`, `@FILE` is a valid literal value, so it is not rejected.
 */
function hintAtFile(key: string, text: string): void {
  const file = text.slice(1);
  if (!text.startsWith("@") || !existsSync(file)) return;
  say(`storing the literal text ${printable(text)}; to store the contents of the file, run:`);
  say(`  holdfast put ${nameArgument(key, "KEY")} --file ${nameArgument(file, "FILE")}`);
}

async function valueFrom(text: string | undefined, file?: string): Promise<string | Uint8Array> {
  if (text !== undefined && text !== "-") return text;
  if (file === undefined && process.stdin.isTTY) say("type the value, then press Ctrl-D");
  return readInput(file);
}

export function put() {
  const command = withGuards(clusterCommand("put", "Write a key."))
    .alias("set")
    .argument("<key>")
    .argument("[value]", "the value (default or -: read from standard input)")
    .option("--file <path>", "read the value from this file")
    .addOption(
      new Option("--ttl <duration>", "delete the key after this time (1s to 24h)").argParser(ttlMs),
    )
    .option("--lease <lease>", "delete the key when this lease expires or is revoked");
  return action<PutOptions>(command, async ([key = "", text], options) => {
    const guard = guardFrom(options);
    if (guard === null) return EXIT.usage;
    const wrong = misuse(text, options);
    if (wrong !== null) return complain(wrong, options);
    if (text !== undefined) hintAtFile(key, text);
    let value: string | Uint8Array;
    try {
      value = await valueFrom(text, options.file);
    } catch (error) {
      return complain(`--file: ${error instanceof Error ? error.message : error}`, options);
    }
    const note = noteOnValue(value);
    if (note !== null) say(note);
    return withContext(options, async ({ client, json, print, printJson }) => {
      const { ttl, lease } = options;
      const end = {
        ...(ttl === undefined ? {} : { ttlMs: ttl }),
        ...(lease === undefined ? {} : { lease }),
      };
      const { revision, created } = await client
        .call("kv.put", { key, value, ...end, ...guard })
        .catch(error => {
          throw explainFailedCondition(error, key);
        });
      if (json) printJson({ key, revision, created });
      else print(`${created ? "created" : "updated"} at revision ${revision}`);
      return EXIT.done;
    });
  });
}
