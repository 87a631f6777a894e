/**
 * Rearranges the command-line arguments before commander parses them. Users may put the common
 * options anywhere, and the arguments after `--` may be a command to run.
 */
import { COMMAND_FAMILIES } from "holdfast-protocol";

/** The options that all commands share. The value says whether the option takes an argument. */
export const COMMON_OPTIONS: ReadonlyMap<string, boolean> = new Map([
  ["--endpoints", true],
  ["--timeout", true],
  ["--user", true],
  ["--password", true],
  ["--auth-token", true],
  ["--cacert", true],
  ["--cert", true],
  ["--key", true],
  ["--json", false],
]);
/** The options of `watch` that take a value. */
const WATCH_VALUES: ReadonlySet<string> = new Set([
  ...[...COMMON_OPTIONS].flatMap(([option, hasValue]) => (hasValue ? [option] : [])),
  "--from",
]);
/**
 * The commands that run a child command, which follows `--`. For all other commands, `--` only
 * marks the end of the options.
 */
const RUNNERS: ReadonlySet<string | undefined> = new Set(["lock", "elect", "once", "notify"]);

function hasSubcommands(name: string): boolean {
  const family = COMMAND_FAMILIES.get(name);
  return family !== undefined && family.takesKind !== true;
}

/**
 * Moves any options that precede the command name to after the name, so that `--endpoints URL
 * member list` works as it does in etcdctl.
 */
export function withOptionsLast(argv: readonly string[]): readonly string[] {
  const path: string[] = [];
  const options: string[] = [];
  let at = 0;
  for (; at < argv.length; at += 1) {
    const word = argv[at] ?? "";
    const hasValue = COMMON_OPTIONS.get(word.replace(/=.*$/s, ""));
    if (hasValue !== undefined) {
      options.push(word);
      if (!hasValue || word.includes("=")) continue;
      at += 1;
      options.push(...argv.slice(at, at + 1));
    } else if (word.startsWith("-")) break;
    else {
      path.push(word);
      if (path.length > 1 || !hasSubcommands(word)) {
        at += 1;
        break;
      }
    }
  }
  const rest = argv.slice(at);
  return path.length === 0 ? [...rest, ...options] : [...path, ...options, ...rest];
}

/**
 * Returns whether the arguments of `watch` already include KEY. If they do, the arguments after
 * `--` are a command to run. Otherwise `--` introduces a key that looks like an option.
 */
function hasKey(words: readonly string[]): boolean {
  for (let at = 1; at < words.length; at += 1) {
    const word = words[at] ?? "";
    if (WATCH_VALUES.has(word)) at += 1;
    else if (!word.startsWith("-")) return true;
  }
  return false;
}

export interface CommandLine {
  /** The arguments that commander parses. */
  readonly own: readonly string[];
  /** The command to run. */
  readonly afterDashes: readonly string[];
}

export function split(argv: readonly string[]): CommandLine {
  const dashes = argv.indexOf("--");
  const own = argv.slice(0, dashes);
  const isRunner =
    RUNNERS.has(argv[0]) ||
    (COMMAND_FAMILIES.get(argv[0] ?? "")?.hasWorker === true && argv[1] === "work") ||
    (argv[0] === "watch" && hasKey(own));
  if (dashes < 0 || !isRunner) return { own: argv, afterDashes: [] };
  return { own, afterDashes: argv.slice(dashes + 1) };
}
