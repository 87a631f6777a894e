/** `seq` allocates numbers, and shows, sets, deletes and lists sequences. */
import { statSync } from "node:fs";
import type { Command } from "commander";
import { type Client, HoldfastError } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";
import { type CommonOptions, type Context, complain, withContext } from "../context.js";
import { EXIT } from "../output/exit-codes.js";
import { printable, table, textOf } from "../output/table.js";
import { allPages } from "../pages.js";
import { readPem } from "../password.js";
import { action, clusterCommand, durationWithin, wholeNumber } from "../program.js";

interface SeqOptions extends CommonOptions {
  readonly count?: number;
  readonly forKey?: string;
  readonly keep?: number;
  readonly peek?: boolean;
  readonly set?: number;
  readonly afterRestore?: boolean;
  readonly drop?: number;
  readonly list?: boolean;
}

export type ListedSequence = WireResultOf<"sequence.list">["sequences"][number];

export const allSequences = (client: Client): Promise<ListedSequence[]> =>
  allPages(
    async place => {
      const { sequences: items, more } = await client.call("sequence.list", place);
      return { items, more };
    },
    ({ name }) => name,
  );

async function listSequences({ client, json, print, printJson, say }: Context): Promise<number> {
  const sequences = await allSequences(client);
  const hasKeys = sequences.some(({ keyCount }) => keyCount !== undefined);
  const hasHeld = sequences.some(({ isHeld }) => isHeld === true);
  const header = ["SEQUENCE", "NEXT", ...(hasKeys ? ["KEYS"] : []), ...(hasHeld ? ["HELD"] : [])];
  const rows = sequences.map(({ name, nextNumber, keyCount = 0, isHeld }) => [
    textOf(name),
    String(nextNumber),
    ...(hasKeys ? [String(keyCount)] : []),
    ...(hasHeld ? [isHeld === true ? "yes" : "no"] : []),
  ]);
  if (json) printJson(sequences);
  else if (rows.length > 0) print(table(header, rows));
  else say("there are no sequences");
  return EXIT.done;
}

const MOVING_BACK =
  "; after a restore, --after-restore can move it back to one more than the highest number that " +
  "you have stored, but in a start script that flag would repeat numbers";

/**
 * Start scripts set their sequence to a fixed number and ignore the error. After a restore, such a
 * script must not undo the jump, because the sequence would then repeat numbers.
 */
async function setSequence(
  { client, say }: Context,
  name: string,
  nextNumber: number,
  afterRestore: boolean,
): Promise<void> {
  if (afterRestore || (await client.call("sequence.get", { name })).isHeld === true) {
    await client.call("sequence.set", { name, nextNumber, afterRestore: true });
    say(`the next number of ${printable(name)} is ${nextNumber}`);
    return;
  }
  await client.call("sequence.set", { name, nextNumber }).catch((error: unknown) => {
    if (error instanceof HoldfastError && error.code === "SEQUENCE_MISMATCH")
      error.message += MOVING_BACK;
    throw error;
  });
}

function isPrivateKeyFile(path: string): boolean {
  try {
    return statSync(path).isFile() && readPem(path).includes("PRIVATE KEY-----");
  } catch {
    return false;
  }
}

/**
 * Returns the value of `--key` if it is a sequence key. With a client certificate, `--key` names
 * the private key, as in every other command.
 */
function takeKeyOption(command: Command): string | undefined {
  const hasCertificate =
    command.getOptionValueSource("cert") === "cli" || Boolean(process.env.HOLDFAST_CERT);
  if (hasCertificate || command.getOptionValueSource("key") !== "cli") return undefined;
  const key: string = command.getOptionValue("key");
  // A script that passes an unused private key would receive the same number on every call.
  if (isPrivateKeyFile(key)) return undefined;
  delete process.env.HOLDFAST_KEY;
  return key;
}

function problemOf(
  name: string | undefined,
  key: string | undefined,
  { count, peek, set, afterRestore, drop, list, keep }: SeqOptions,
): string | null {
  // Listing requires --list, so that a script that accidentally omits the name fails instead of
  // receiving a table as its result.
  if ((name === undefined) !== (list === true)) return "specify either a sequence name or --list";
  if ([count, peek, set, drop, list].filter(one => one !== undefined).length > 1)
    return "only one of --count, --peek, --set, --drop and --list can be used";
  if (afterRestore === true && set === undefined) return "--after-restore needs --set NUMBER";
  if (key === undefined) return keep === undefined ? null : "--keep needs --for-key KEY";
  if (key === "") return "the key must not be empty";
  // Node replaces invalid bytes in arguments, so different keys would share a number.
  if (key.includes("\ufffd"))
    return "the key is not valid UTF-8; convert it, for example with iconv";
  return (peek ?? set ?? drop ?? list) === undefined
    ? null
    : "a key cannot be used with --peek, --set, --drop or --list";
}

export function seq(): Command {
  const command = clusterCommand("seq", "Print the next number of a sequence.")
    .argument("[name]")
    .option("--count <n>", "allocate this many numbers and print one per line", wholeNumber)
    .option(
      "--for-key <key>",
      "print the same number each time for this key; without a client certificate, --key does the same",
    )
    .option(
      "--keep <duration>",
      "how long the key is remembered (default 30d)",
      durationWithin("1s", "366d"),
    )
    .option("--peek", "print the next number without allocating it")
    .option(
      "--set <n>",
      "set the next number; it can be lowered only while the sequence is held",
      wholeNumber,
    )
    .option("--after-restore", "let --set lower a sequence that is unused since a restore")
    .option("--drop <n>", "delete the sequence if this is its next number", wholeNumber)
    .option("--list", "list all sequences");
  return action<SeqOptions>(command, async ([name], options) => {
    const { count, peek, set, afterRestore = false, drop, keep } = options;
    const key = options.forKey ?? takeKeyOption(command);
    const problem = problemOf(name, key, options);
    if (problem !== null) return complain(problem, options);
    if (name === undefined) return withContext(options, listSequences);
    return withContext(options, async context => {
      const { client, json, print, printJson } = context;
      const sequence = client.sequence(name);
      if (set !== undefined || drop !== undefined) {
        if (set !== undefined) await setSequence(context, name, set, afterRestore);
        else if (drop !== undefined) await sequence.drop(drop);
        if (json) printJson({});
        return EXIT.done;
      }
      if (peek === true) {
        const found = await client.call("sequence.get", { name });
        if (json) printJson(found);
        else print(String(found.nextNumber));
        return EXIT.done;
      }
      const { first, last } = await client.call("sequence.next", {
        name,
        count: count ?? 1,
        ...(key === undefined ? {} : { key }),
        ...(keep === undefined ? {} : { keepMs: keep }),
      });
      if (json) printJson({ first, last });
      else for (let number = first; number <= last; number++) print(String(number));
      return EXIT.done;
    });
  });
}
