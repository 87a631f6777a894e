/** `import` makes the keys below a directory match a file that `export` has written. */
import type { Command } from "commander";
import { HoldfastError } from "holdfast-client";
import { fileText, LIMITS, plural } from "holdfast-protocol";
import { type Context, complain, withContext } from "../frame/context.js";
import { prefixOf } from "../frame/endpoints.js";
import { EXIT } from "../frame/output/exit-codes.js";
import { printable } from "../frame/output/table.js";
import { action, clusterCommand } from "../frame/program.js";
import { confirmGrant, type GuardOptions, guardFrom, withHeldBy } from "./guards.js";
import { batchesOf, type Target, writeBatches } from "./import-batches.js";
import {
  changeText,
  type ImportPlan,
  type KeyChange,
  planImport,
  type Wanted,
} from "./import-plan.js";
import { readInput } from "./input.js";
import { type Bytes, bufferOf, bytesOf, directoryOf, EMPTY_DIRECTORY, readTree } from "./tree.js";
import { parseTree } from "./tree-file.js";

interface ImportOptions extends GuardOptions {
  readonly prune?: boolean;
  readonly dryRun?: boolean;
  readonly batches?: boolean;
}

const HELP = `
{"db/host": "db1",
 "motd": {"lines": ["first line", "second line"]},
 "logo": {"base64": "iVBORw=="}}

PREFIX is a directory, so app means app/. Only keys that differ are written, in
one transaction. Keys with a lease or a TTL, including locks, are never changed
or deleted. The import fails if the file contains such a key.

Exit codes: 0 done, 1 another client changed a key during the import, or
--dry-run found that the import needs --batches.`;

const MAX_FILE_BYTES = 256 * 2 ** 20;

function checkSize(bytes: number): void {
  if (bytes > MAX_FILE_BYTES)
    throw new Error(`the input exceeds the limit of ${MAX_FILE_BYTES / 2 ** 20} MiB`);
}

/** The messages of thrown errors are meant for the user. */
async function valuesFrom(file: string, maxKeyBytes: number): Promise<Map<Bytes, Bytes>> {
  const text = fileText("the input", await readInput(file, { checkSize }));
  const values = text.trim() === "" ? new Map<Bytes, Bytes>() : parseTree(text, maxKeyBytes);
  // A failed export leaves such a file, and --prune would then delete the whole tree.
  if (values.size === 0) throw new Error("the input contains no keys");
  return values;
}

const needsBatches = ({ changes }: ImportPlan): string =>
  `${changes.length} changes do not fit into one transaction, which holds ` +
  `${LIMITS.txnOperations} keys and ${LIMITS.frameBytes / 2 ** 20} MiB; add --batches to import ` +
  "in several transactions, between which readers see a partial import";

function countsOf({ changes, unchanged, extra, leased }: ImportPlan) {
  const count = (kind: KeyChange["kind"]): number =>
    changes.filter(change => change.kind === kind).length;
  const [created, updated, deleted] = [count("create"), count("update"), count("delete")];
  return { created, updated, deleted, unchanged, extra, leased };
}

const changeDocument = (directory: string, { kind, key, before, after }: KeyChange): object => ({
  kind,
  key: bufferOf(bytesOf(directory) + key),
  ...(before !== undefined && { before: bufferOf(before) }),
  ...(after !== undefined && { after: bufferOf(after) }),
});

function printSummary({ print }: Context, plan: ImportPlan, isDryRun: boolean): void {
  const { created, updated, deleted, unchanged, extra, leased } = countsOf(plan);
  const counts = isDryRun
    ? `${created} to create, ${updated} to update, ${deleted} to delete`
    : `${created} created, ${updated} updated, ${deleted} deleted`;
  print(`${counts}, ${unchanged} unchanged`);
  if (extra > 0) print(`the file lacks ${plural(extra, "key")}, which --prune would delete`);
  if (leased > 0) print(`ignored ${plural(leased, "key")} with a lease or a TTL`);
}

function preview(context: Context, directory: string, plan: ImportPlan): void {
  if (context.json) {
    const changes = plan.changes.map(change => changeDocument(directory, change));
    context.printJson({ ...countsOf(plan), changes });
    return;
  }
  for (const change of plan.changes) context.print(changeText(directory, change));
  printSummary(context, plan, true);
}

async function importTree(
  context: Context,
  wanted: Wanted,
  guard: Target["guard"],
  options: ImportOptions,
): Promise<number> {
  const { client } = context;
  const { directory } = wanted;
  await confirmGrant(client, options);
  // The transactions detect changes after the read, so the read needs no single revision.
  const plan = await planImport(readTree(client, directory, { isSnapshot: false }), wanted);
  const batches = batchesOf(directory, plan.changes);
  const isTooLarge = batches.length > 1 && options.batches !== true;
  if (options.dryRun === true) {
    preview(context, directory, plan);
    if (isTooLarge) context.say(needsBatches(plan));
    return isTooLarge ? EXIT.negative : EXIT.done;
  }
  if (isTooLarge) {
    const message = `nothing was imported, because ${needsBatches(plan)}`;
    throw new HoldfastError({ code: "TOO_MANY_KEYS", message });
  }
  const revision = await writeBatches({ client, directory, guard }, batches);
  if (context.json) context.printJson({ ...countsOf(plan), revision });
  else printSummary(context, plan, false);
  return EXIT.done;
}

export function importCommand(): Command {
  const command = withHeldBy(
    clusterCommand("import", "Write the keys of a JSON file below a prefix.")
      .argument("<prefix>")
      .argument("[file]", "the output of holdfast export (default or -: standard input)")
      .option("--dry-run", "only show the differences")
      .option("--prune", "also delete the keys that the file does not contain")
      .option("--batches", "allow several transactions, for more than 128 changes or 4 MiB"),
  ).addHelpText("after", HELP);
  return action<ImportOptions>(command, async ([prefix = "", given], options) => {
    const [directory, prune] = [directoryOf(prefix), options.prune === true];
    // "$UNSET/" would otherwise prune every key of etcd's v2 API.
    if (prefix === "" || (prune && directory === "/")) return complain(EMPTY_DIRECTORY, options);
    if (given === undefined && process.stdin.isTTY)
      return complain("specify a prefix and a file: holdfast import PREFIX FILE", options);
    const guard = guardFrom(options);
    if (guard === null) return EXIT.usage;
    const file = given ?? "-";
    const prefixBytes = Buffer.byteLength(prefixOf(options.endpoints) + directory);
    let values: Map<Bytes, Bytes>;
    try {
      values = await valuesFrom(file, LIMITS.keyBytes - prefixBytes);
    } catch (error) {
      const name = file === "-" ? "standard input" : printable(file);
      return complain(`${name}: ${(error as Error).message} (nothing was imported)`, options);
    }
    const wanted = { directory, values, prune };
    return withContext(options, context => importTree(context, wanted, guard, options));
  });
}
