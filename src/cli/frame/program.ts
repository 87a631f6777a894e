/**
 * Configures commander with the options that all commands share, the usage errors and their exit
 * codes.
 */
import { Command, type CommanderError, Help, InvalidArgumentError, Option } from "commander";
import { monthsAdvice, parseDuration, withoutInvisible } from "holdfast-protocol";
import { type CommonOptions, errorDocument, misuseError, say } from "./context.js";
import { namespaceOf } from "./endpoints.js";
import { withAdvice, withoutValue } from "./other-options.js";
import { EXIT, HELD_EXIT } from "./output/exit-codes.js";
import { columnsOf, wrap } from "./output/terminal.js";

/** `command` holds the arguments after `--`, for commands that run another command. */
export type MakeCommand = (command: readonly string[]) => Command;

/** Parses a duration into milliseconds. */
export function durationMs(text: string): number {
  const ms = parseDuration(text);
  if (ms !== null) return ms;
  const isBare = /^\d+(?:\.\d+)?$/.test(text);
  throw new InvalidArgumentError(
    isBare
      ? `it needs a unit: "${text}s" or "${text}ms".`
      : `use a duration such as "500ms", "30s" or "5m"${monthsAdvice(text)}.`,
  );
}

/**
 * Returns a parser for a duration between two limits. The limits are given as text so that error
 * messages can quote them.
 */
export const durationWithin =
  (least: string, most: string) =>
  (text: string): number => {
    const ms = durationMs(text);
    if (ms >= durationMs(least) && ms <= durationMs(most)) return ms;
    throw new InvalidArgumentError(`it must be between ${least} and ${most}.`);
  };

/** Parsers for a lease's TTL and for the grace period in which a holder should release a lock. */
export const ttlMs = durationWithin("1s", "24h");
export const graceMs = durationWithin("0", "24h");
/** The longest wait is 2^31 milliseconds, rounded down to whole hours. */
export const waitMs = durationWithin("0", "596h");

/** Parses a timeout, which must be greater than 0. */
export function timeoutMs(text: string): number {
  const ms = durationMs(text);
  if (ms === 0) throw new InvalidArgumentError("it must be more than 0.");
  return ms;
}

/** Adds advice for calendar periods to the parser of a job's interval. */
export const interval =
  (parse: (text: string) => number) =>
  (text: string): number => {
    if (parseDuration(text) !== null || /^[\d.]+$/.test(text)) return parse(text);
    throw new InvalidArgumentError(
      `use a duration such as "30s", "5m" or "1d"${monthsAdvice(text)}; ` +
        "for months, years or a day of the week, use --cron.",
    );
  };

/** Checks that there is at least one endpoint. The client validates the individual endpoints. */
export function endpoints(text: string): string {
  const visible = withoutInvisible(text);
  if (visible.split(",").some(one => one.trim() !== "")) return visible;
  throw new InvalidArgumentError("specify at least one node, such as 127.0.0.1:2379.");
}

/** etcdctl pads a lease's ID with zeros, which the protocol does not allow. */
export const leaseId = (text: string): string => text.toLowerCase().replace(/^0+(?=.)/, "");

/** Parses a non-negative integer. */
export function wholeNumber(text: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new InvalidArgumentError("it must be a whole number.");
  }
  return value;
}

/**
 * Returns whether --json was given. This is checked before parsing, because parsing itself may
 * fail.
 */
function isJsonAsked(): boolean {
  const dashes = process.argv.indexOf("--");
  return process.argv.slice(2, dashes < 0 ? undefined : dashes).includes("--json");
}

/** Prints a usage error as JSON, on the stream where programs expect errors. */
function writeMisuse({ code, message }: CommanderError, isRunner: boolean): void {
  const stated = withoutValue(message).replace(/^error: /, "");
  const text = code === "commander.help" ? "a command is missing" : stated;
  const document = errorDocument(misuseError(text));
  if (!isRunner) process.stdout.write(`${JSON.stringify(document)}\n`);
  else process.stderr.write(`${JSON.stringify({ event: "failed", message: text, ...document })}\n`);
}

/**
 * Makes usage errors of `command` exit with the right code. `isRunner` is true for a command that
 * runs CMD. The stdout of such a command belongs to CMD, so with --json its errors are written to
 * stderr as JSON lines.
 */
export function withUsageCode(command: Command, isRunner = false): Command {
  const isJson = isJsonAsked();
  command.configureOutput({
    outputError(message, write) {
      const isInNamespace = namespaceOf(command.opts<CommonOptions>().endpoints) !== "";
      const advised = withAdvice(message, isRunner, command.name(), isInNamespace);
      write(wrap(advised, columnsOf(process.stderr)));
    },
  });
  if (isJson && isRunner) command.configureOutput({ writeErr: () => {} });
  return command.exitOverride(error => {
    if (error.exitCode === 0) process.exit(EXIT.done);
    if (isJson) writeMisuse(error, isRunner);
    process.exit(isRunner ? HELD_EXIT.ownFailure : EXIT.usage);
  });
}

/** Creates a command that only groups subcommands, such as `lease`. */
export function familyCommand(
  name: string,
  description: string,
  members: readonly Command[],
): Command {
  const family = withUsageCode(new Command(name)).description(description);
  family.showHelpAfterError(`(holdfast ${name} --help lists the commands)`);
  for (const member of members) family.addCommand(member);
  return family;
}

const PROOFS = [
  ["user", "name", "HOLDFAST_USER", "user name, or NAME:PASSWORD"],
  ["password", "text", "HOLDFAST_PASSWORD", "password (default: prompt for it)"],
  ["auth-token", "token", "HOLDFAST_AUTH_TOKEN", "API token to use instead of --user"],
  ["cacert", "file", "HOLDFAST_CACERT", "CA certificates for verifying the nodes"],
  ["cert", "file", "HOLDFAST_CERT", "client certificate to present to the nodes"],
  ["key", "file", "HOLDFAST_KEY", "private key for --cert (default: read from the --cert file)"],
] as const;

/**
 * Exits if `--key` would be ignored. It looks like a filter, so `queue purge --key K` would delete
 * more than the user intends. A command with `--for-key` gives `--key` that meaning instead.
 */
function rejectUnusedKey(command: Command): void {
  if (command.getOptionValueSource("key") !== "cli") return;
  const { key, cert, forKey } = command.opts<{ key: string; cert?: string; forKey?: string }>();
  if (forKey === undefined && command.options.some(({ long }) => long === "--for-key")) return;
  // A script that also runs without TLS may pass two empty variables.
  if (key === "" ? command.getOptionValueSource("cert") === "cli" : cert) return;
  const advice =
    command.parent?.name() === "queue"
      ? "for an item's key, use queue push --dedupe, queue find or queue cancel"
      : "remove --key, or pass --cert too";
  command.error(`error: --key is the private key for --cert, and selects nothing; ${advice}`);
}

/**
 * Adds the credential options, which set environment variables. The client library reads those
 * variables, so the credentials apply to every node that a command connects to. In `break`, `--key`
 * already names a lock request, so that command takes the TLS key only from the environment
 * variable.
 */
function withProofs(command: Command): Command {
  const proofs = PROOFS.filter(([flag]) => flag !== "key" || command.name() !== "break");
  for (const [flag, value, variable, says] of proofs)
    command.addOption(new Option(`--${flag} <${value}>`, says).env(variable));
  return command.hook("preAction", () => {
    if (proofs.some(([flag]) => flag === "key")) rejectUnusedKey(command);
    for (const [flag, , variable] of proofs) {
      const name = flag === "auth-token" ? "authToken" : flag;
      const given: unknown = command.getOptionValue(name);
      if (typeof given === "string") process.env[variable] = given;
    }
    // An explicit --user takes precedence over a token in the environment.
    if (command.getOptionValueSource("user") !== "cli") return;
    process.env.HOLDFAST_AUTH_TOKEN_FILE = "";
    if (command.getOptionValueSource("authToken") !== "cli") process.env.HOLDFAST_AUTH_TOKEN = "";
  });
}

/**
 * CMD would otherwise use the names that it is given, such as its lock's, outside the namespace. A
 * variable that is set stays, because all instances of CMD must take their locks in one namespace.
 */
function passOnNamespace(command: Command): void {
  const { endpoints } = command.opts<CommonOptions>();
  const namespace = namespaceOf(endpoints);
  if (namespace !== "") process.env.HOLDFAST_ENDPOINTS ||= endpoints;
  if (process.argv.includes("--") && namespace !== namespaceOf(process.env.HOLDFAST_ENDPOINTS))
    say("warning: --endpoints selects another namespace than HOLDFAST_ENDPOINTS, which CMD uses");
}

/** The heading in the help for the options that all cluster commands share. */
const SHARED = "Common options:";

/** Shows a command's own options first. */
class CommandHelp extends Help {
  override groupItems<T extends Command | Option>(
    all: T[],
    visible: T[],
    groupOf: (item: T) => string,
  ): Map<string, T[]> {
    const groups = super.groupItems(all, visible, groupOf);
    const shared = groups.get(SHARED);
    if (shared === undefined) return groups;
    groups.delete(SHARED);
    return groups.set(SHARED, shared);
  }
}

/** Creates a command that connects to a cluster. */
export function clusterCommand(name: string, description: string, isRunner = false): Command {
  const timeout = isRunner
    ? "how long to wait for the cluster before CMD runs (default: --wait, or 30s)"
    : "time limit for each request, including retries (default 5s)";
  const command = withUsageCode(new Command(name), isRunner);
  command.createHelp = () => Object.assign(new CommandHelp(), command.configureHelp());
  command.optionsGroup(SHARED);
  withProofs(command)
    .description(description)
    .addOption(
      new Option(
        "--endpoints <urls>",
        "comma-separated URLs of the nodes; /ns/NAME selects a namespace",
      )
        .argParser(endpoints)
        .env("HOLDFAST_ENDPOINTS"),
    )
    .hook("preAction", passOnNamespace)
    .option("--json", "print the output as JSON")
    .addOption(new Option("--timeout <duration>", timeout).argParser(timeoutMs))
    .showHelpAfterError("(add --help to list the command's options)");
  return command.optionsGroup("Options:");
}

/** Replaces the help text of `--timeout`, for a command that has its own default. */
export function describeTimeout(command: Command, description: string): void {
  for (const option of command.options)
    if (option.long === "--timeout") option.description = description;
}

export function warn(message: string): void {
  if (isJsonAsked()) process.stderr.write(`${JSON.stringify({ event: "warning", message })}\n`);
  else say(message);
}

/** Returns a listener that warns of a rate that replaces another. */
function rateWarnings(): (value: string) => void {
  let earlier: string | undefined;
  return value => {
    if (earlier !== undefined)
      warn(`--rate "${value}" replaces --rate "${earlier}", because only one rate can apply`);
    earlier = value;
  };
}

/**
 * Sets a command's action, which returns the exit code. The system's cron mails any output, so a
 * command that is not a service warns about a valid option only in a terminal.
 */
export function action<Options extends CommonOptions>(
  command: Command,
  act: (args: readonly string[], options: Options) => Promise<number>,
  { isService = false } = {},
): Command {
  if (isService || process.stderr.isTTY)
    for (const option of command.options)
      if (option.flags === "--rate <n/duration>") command.on("option:rate", rateWarnings());
  return command.action(async () => {
    process.exitCode = await act(command.args, command.opts<Options>());
  });
}
