/**
 * The commands that work on files instead of a running cluster: `holdfast backup verify`, `backup
 * restore` and `config check`. src/cli/server-program.ts runs this program for them.
 */
import { Command, InvalidArgumentError, Option } from "commander";
import { parseDuration } from "holdfast-protocol";
import { ConfigurationError } from "../configuration-error.js";
import { type Flags, optionOf } from "../flags.js";
import { dropEmpty } from "../variables.js";
import { checkConfig } from "./check-config.js";
import { BackupError } from "./read-backup.js";
import { DISCOVERY_FLAGS, MEMBER_FLAGS, restore } from "./restore.js";
import { verify } from "./verify.js";

/** Must match `src/cli/output/exit-codes.ts`. */
const EXIT = { done: 0, negative: 1, usage: 2, refused: 4 } as const;

function durationMs(text: string): number {
  const ms = parseDuration(text);
  if (ms !== null) return ms;
  throw new InvalidArgumentError('use a duration such as "30s", "5m" or "0".');
}

interface Output {
  readonly json?: boolean;
}

/** Runs `work` and prints its result, or prints the error and sets the exit code. */
async function print({ json = false }: Output, work: () => string | Promise<string>) {
  try {
    process.stdout.write(`${await work()}\n`);
  } catch (error) {
    const isDamaged = error instanceof BackupError;
    const isFile = typeof (error as NodeJS.ErrnoException).syscall === "string";
    if (!isDamaged && !isFile && !(error instanceof ConfigurationError)) throw error;
    const { message } = error as Error;
    const code = isDamaged ? "BACKUP_DAMAGED" : "CONFIGURATION";
    process.stderr.write(`holdfast: ${message}\n`);
    if (json) process.stdout.write(`${JSON.stringify({ error: { code, message } })}\n`);
    process.exitCode = isDamaged ? EXIT.negative : EXIT.refused;
  }
}

const command = (name: string, description: string): Command =>
  new Command(name)
    .description(description)
    .allowExcessArguments(false)
    .exitOverride(error => {
      if (error.exitCode === 0) process.exit(EXIT.done);
      const message = error.message.replace(/^error: /, "");
      if (process.argv.includes("--json"))
        process.stdout.write(
          `${JSON.stringify({ error: { code: "INVALID_PARAMETER", message } })}\n`,
        );
      process.exit(EXIT.usage);
    })
    .showHelpAfterError("(add --help to list the command's options)");

const withJson = (one: Command): Command => one.option("--json", "print the output as JSON");

function verifyCommand(): Command {
  return withJson(
    command("verify", "Verify a backup by reading it completely, as a restore would."),
  )
    .argument("<file>", "the backup file (- for standard input)")
    .action((file: string, options: Output) =>
      print(options, () => verify(file, options.json === true)),
    );
}

interface RestoreFlags extends Omit<Flags, "quietTime">, Output {
  readonly quietTime?: number;
  readonly keepSequences?: boolean;
  readonly alone?: boolean;
}

function restoreCommand(): Command {
  const quiet =
    "how long no locks are granted after the restore (default: the longest lease of any lock " +
    "or item, at least 1m)";
  const one = withJson(
    command("restore", "Restore a backup into the data directory of one member of a new cluster."),
  ).argument("<file>", "the backup file (- for standard input)");
  for (const flag of [...MEMBER_FLAGS, "config-file"]) one.addOption(optionOf(flag));
  for (const flag of DISCOVERY_FLAGS) one.addOption(optionOf(flag).hideHelp());
  return one
    .option("--alone", "restore the backup of a multi-member cluster as a cluster of one")
    .addOption(new Option("--quiet-time <duration>", quiet).argParser(durationMs))
    .option("--keep-sequences", "continue sequences at the numbers in the backup")
    .action((file: string, { json, quietTime, keepSequences, alone, ...flags }: RestoreFlags) =>
      print({ json: json === true }, async () => {
        const options = {
          quietMs: quietTime ?? null,
          keepsSequences: keepSequences === true,
          isAlone: alone === true,
        };
        const restored = await restore(file, flags, options);
        if (json === true) return JSON.stringify(restored);
        const { dataDir, name, clusterId, members, quietMs } = restored;
        return [
          `restored ${dataDir} as member ${name} of the new cluster ${clusterId}`,
          members.length === 1
            ? "it is the only member; start it with holdfast serve and the same flags"
            : `restore the same file for each of ${members.join(", ")}, then start them all`,
          `locks are granted ${quietMs / 1_000} s after the start, once the old cluster's ` +
            "leases have expired",
        ].join("\n");
      }),
    );
}

function checkCommand(): Command {
  return withJson(
    command("check", "Check a node's configuration file and show the resulting settings."),
  )
    .argument("<file>", "the file to pass to holdfast serve --config-file")
    .action((file: string, options: Output) =>
      print(options, () => checkConfig(file, options.json === true)),
    );
}

dropEmpty(process.env);
const holdfast = command("holdfast", "Commands that work on the files of a stopped node.");
const backup = command("backup", "Back up a cluster, and restore it.");
holdfast.addCommand(backup.addCommand(verifyCommand()).addCommand(restoreCommand()));
const config = command("config", "Inspect a node's configuration file.");
holdfast.addCommand(config.addCommand(checkCommand()));
void holdfast.parseAsync(process.argv);
