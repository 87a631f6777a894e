/** Declares the commands that need no running node, with their options and their output. */

import { Command, InvalidArgumentError, Option } from "commander";
import { monthsAdvice, parseDuration } from "holdfast-protocol";
import { ConfigurationError } from "../configuration-error.js";
import { environmentName, type Flags, fieldOf, optionOf } from "../flags.js";
import type { Variables } from "../variables.js";
import { settingIn } from "../variables.js";
import { checkConfig } from "./check-config.js";
import { CommandError, EXIT } from "./failure.js";
import { checkAgainstEtcd, type FromEtcdFlags, fromEtcd } from "./from-etcd/index.js";
import { DISCOVERY_FLAGS, MEMBER_FLAGS, RECOVERY_FLAGS, restore } from "./restore.js";
import { restoreReport } from "./restore-report.js";
import { verify } from "./verify.js";

function durationMs(text: string): number {
  const ms = parseDuration(text);
  if (ms !== null) return ms;
  throw new InvalidArgumentError(`use a duration such as "30s", "5m" or "0"${monthsAdvice(text)}.`);
}

interface Output {
  readonly json?: boolean;
}

/** Runs `work` and prints its result, or prints the error and sets the exit code. */
async function print({ json = false }: Output, work: () => string | Promise<string>) {
  try {
    process.stdout.write(`${await work()}\n`);
  } catch (error) {
    const { code, message, details, exitCode } = expected(error);
    say(message);
    if (json) process.stdout.write(`${JSON.stringify({ error: { code, message, details } })}\n`);
    process.exitCode = exitCode;
  }
}

const say = (message: string): void => void process.stderr.write(`holdfast: ${message}\n`);

/**
 * Handles a failed write to stdout. A reader that has closed the pipe, as `head` does, leaves the
 * exit code unchanged. See docs/internals/adr/0008-exit-code-for-failed-output.md.
 */
export function onOutputError(error: NodeJS.ErrnoException): void {
  if (error.code === "EPIPE") return;
  say(`cannot write the output: ${error.message}`);
  process.exitCode = EXIT.notWritten;
}

/** Rethrows an error that indicates a bug. */
function expected(error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  const isFile = typeof (error as NodeJS.ErrnoException).syscall === "string";
  if (!isFile && !(error instanceof ConfigurationError)) throw error;
  return new CommandError("CONFIGURATION", (error as Error).message);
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

const BACKUP_FILE = "the backup file, which may be gzipped (- for standard input)";

function verifyCommand(): Command {
  return withJson(
    command("verify", "Verify a backup by reading it completely, as a restore would."),
  )
    .argument("<file>", BACKUP_FILE)
    .action((file: string, options: Output) =>
      print(options, () => verify(file, options.json === true)),
    );
}

interface RestoreFlags extends Omit<Flags, "quietTime">, Output {
  readonly holdSequences?: boolean;
  readonly quietTime?: number;
  readonly keepSequences?: boolean;
  readonly alone?: boolean;
}

/** Returns the recovery settings of `serve` that are set in the environment. */
const recoveryVariables = (): Flags =>
  Object.fromEntries(
    RECOVERY_FLAGS.map(flag => [
      fieldOf(flag),
      settingIn(process.env, environmentName(flag)),
    ]).filter(([, value]) => value !== ""),
  );

function restoreCommand(): Command {
  const quiet =
    "how long no locks are granted after the restore (default: the longest recorded TTL of " +
    "a lock or item, at least 1m)";
  const hold =
    "issue no number from a sequence until it is set (default, except with --keep-sequences " +
    "and for a copy of etcd)";
  const one = withJson(
    command("restore", "Restore a backup into the data directory of one member of a new cluster."),
  ).argument("<file>", BACKUP_FILE);
  for (const flag of [...MEMBER_FLAGS, "config-file"]) one.addOption(optionOf(flag));
  for (const flag of DISCOVERY_FLAGS) one.addOption(optionOf(flag).hideHelp());
  return one
    .option("--alone", "restore the backup of a multi-member cluster as a cluster of one")
    .addOption(new Option("--quiet-time <duration>", quiet).argParser(durationMs))
    .option("--keep-sequences", "continue sequences as in the backup, which can repeat numbers")
    .option("--hold-sequences", hold)
    .option("--no-hold-sequences", "let sequences jump to 16 digits, and newer ones restart at 1")
    .action((file: string, given: RestoreFlags) => {
      const { json = false, quietTime, keepSequences, holdSequences, alone, ...flags } = given;
      return print({ json }, async () => {
        const restored = await restore(
          file,
          { ...recoveryVariables(), ...flags },
          {
            quietMs: quietTime ?? null,
            keepsSequences: keepSequences === true,
            holdsSequences: holdSequences,
            isAlone: alone === true,
            inheritsMembers: one.getOptionValueSource("initialCluster") !== "cli",
            warn: (message: string) => say(`warning: ${message}`),
          },
        );
        return json ? JSON.stringify(restored) : restoreReport(restored);
      });
    });
}

/** An option that, as in etcdctl, can also be set with an `ETCDCTL_*` variable. */
function etcdctlOption(flags: string, description: string): Option {
  const option = new Option(flags, description);
  const variable = `ETCDCTL_${option.name().toUpperCase().replaceAll("-", "_")}`;
  const value = settingIn(process.env, variable);
  if (value === "") delete process.env[variable];
  else process.env[variable] = value;
  return option.env(variable);
}

const MAX_TIMEOUT_MS = 86_400_000;

function timeoutMs(text: string): number {
  const ms = parseDuration(text) ?? 0;
  if (ms > 0 && ms <= MAX_TIMEOUT_MS) return ms;
  throw new InvalidArgumentError('use a duration such as "30s" or "5m", of at most a day.');
}

function fromEtcdCommand(): Command {
  const one = withJson(
    command("from-etcd", "Copy the keys and leases of a running etcd cluster into a backup."),
  )
    .argument("<url>", "etcd's client URL, or the URLs of several members separated by commas")
    .argument("<file>", "the backup file to create")
    .option("--overwrite", "replace the file if it exists")
    .option("--skip-unstorable", "leave out keys that Holdfast cannot store, instead of failing")
    .addOption(
      new Option(
        "--check",
        "write nothing; exit with 1 if etcd has changed since the file was copied from it",
      ).conflicts(["overwrite", "skipUnstorable"]),
    );
  const options = [
    etcdctlOption("--cacert <file>", "the CA certificates with which to verify etcd"),
    etcdctlOption("--cert <file>", "the client certificate"),
    etcdctlOption("--key <file>", "the client certificate's private key"),
    etcdctlOption("--insecure-skip-tls-verify", "do not verify etcd's certificate"),
    etcdctlOption("--user <name[:password]>", "the etcd user, who must be able to read all keys"),
    etcdctlOption("--password <password>", "the user's password (default: prompt for it)"),
    etcdctlOption("--dial-timeout <duration>", "the time limit for connecting")
      .argParser(timeoutMs)
      .default(5_000, "5s"),
    etcdctlOption("--command-timeout <duration>", "how long etcd may be silent during a request")
      .argParser(timeoutMs)
      .default(15_000, "15s"),
  ];
  for (const option of options) one.addOption(option);
  return one.action((url: string, file: string, given: FromEtcdFlags & { check?: boolean }) =>
    print(given, async () => {
      // Commander treats any value of a switch's variable as true, even "false".
      const isVariable = one.getOptionValueSource("insecureSkipTlsVerify") === "env";
      const insecureSkipTlsVerify = process.env.ETCDCTL_INSECURE_SKIP_TLS_VERIFY ?? "";
      const flags = isVariable ? { ...given, insecureSkipTlsVerify } : given;
      if (given.check !== true) return fromEtcd(url, file, flags, say);
      const { text, exitCode } = await checkAgainstEtcd(url, file, flags);
      process.exitCode = exitCode;
      return text;
    }),
  );
}

function checkCommand(variables: Variables): Command {
  return withJson(
    command("check", "Check a node's configuration file and show the resulting settings."),
  )
    .argument("<file>", "the file to pass to holdfast serve --config-file")
    .action((file: string, options: Output) =>
      print(options, () => checkConfig(file, options.json === true, variables)),
    );
}

/** `variables` includes the empty variables, which a check must judge as `serve` does. */
export function offlineCommands(variables: Variables = process.env): Command {
  const holdfast = command("holdfast", "Commands that work on the files of a stopped node.");
  const backup = command("backup", "Back up a cluster, and restore it.");
  for (const one of [verifyCommand(), restoreCommand(), fromEtcdCommand()]) backup.addCommand(one);
  const config = command("config", "Inspect a node's configuration file.");
  return holdfast.addCommand(backup).addCommand(config.addCommand(checkCommand(variables)));
}
