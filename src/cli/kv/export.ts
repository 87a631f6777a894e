/** `export` prints the keys below a directory as JSON, one page at a time. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { plural } from "holdfast-protocol";
import { type Context, complain, withContext } from "../frame/context.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import { reworded } from "./reworded.js";
import { directoryOf, EMPTY_DIRECTORY, readTree } from "./tree.js";
import { memberText } from "./tree-file.js";

const HELP = `
PREFIX is a directory, so app means app/. The keys are sorted, relative to
PREFIX, and read at one revision. Keys with a lease or a TTL, including locks,
are left out. holdfast import loads the output.

Exit codes: 0 keys were exported, 1 there are no keys to export.`;

const CHUNK_LENGTH = 64 * 1024;

/** A node rejects a past revision with the second code if too many keys have changed since. */
const REVISION_LOST = ["HISTORY_GONE", "RESULT_TOO_LARGE"];

/** Waits for the reader, so that the output does not accumulate in memory. */
const write = (text: string): Promise<unknown> =>
  new Promise(resolve => process.stdout.write(text, resolve));

async function exportTree({ client, say }: Context, directory: string): Promise<number> {
  let [exported, leased, chunk] = [0, 0, "{"];
  try {
    for await (const found of readTree(client, directory, { isSnapshot: true })) {
      if (found.isLeased) leased += 1;
      else chunk += `${exported++ === 0 ? "" : ","}\n${memberText(found.key, found.value)}`;
      if (chunk.length < CHUNK_LENGTH) continue;
      await write(chunk);
      chunk = "";
    }
  } catch (error) {
    if (!(error instanceof HoldfastError && REVISION_LOST.includes(error.code))) throw error;
    throw reworded(
      error,
      "the export is incomplete, because the cluster can no longer read the revision at which " +
        "it began; export again to a file, or raise --history-bytes and --history-revisions",
    );
  }
  await write(`${chunk}${exported === 0 ? "" : "\n"}}\n`);
  if (leased > 0) say(`left out ${plural(leased, "key")} with a lease or a TTL`);
  if (exported === 0) say(`there are no keys to export below ${printable(directory)}`);
  return exported > 0 ? EXIT.done : EXIT.negative;
}

export function exportCommand(): Command {
  const command = clusterCommand("export", "Print the keys below a prefix as JSON, for import.")
    .argument("<prefix>")
    .addHelpText("after", HELP);
  return action(command, async ([prefix = ""], options) => {
    if (prefix === "") return complain(EMPTY_DIRECTORY, options);
    return withContext(options, context => exportTree(context, directoryOf(prefix)));
  });
}
