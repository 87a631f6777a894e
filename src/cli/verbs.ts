/**
 * `list` and `show` for the commands that cannot declare these verbs as subcommands, because their
 * first argument is a user's name or a kind, or because another program parses their arguments.
 * Every such command line would otherwise be rejected, so a lock can still be called "list".
 */
import { COMMON_OPTIONS } from "./command-line.js";

export interface Verb {
  readonly command: string;
  readonly verb: string;
  /** The words that replace the command and the verb. */
  readonly means: readonly string[];
  /** The largest number of arguments that may follow the verb. */
  readonly maxArguments: number;
}

export const VERBS: readonly Verb[] = [
  ...["lock", "elect"].flatMap(command => [
    { command, verb: "list", means: ["locks"], maxArguments: 1 },
    { command, verb: "show", means: ["who"], maxArguments: 1 },
  ]),
  ...["list", "show"].flatMap(verb => [
    { command: "expect", verb, means: ["expect", "--list"], maxArguments: 0 },
    { command: "mute", verb, means: ["unmute", "--list"], maxArguments: 0 },
    { command: "config", verb, means: ["config", "check"], maxArguments: 1 },
  ]),
  { command: "backup", verb: "show", means: ["backup", "verify"], maxArguments: 1 },
];

/**
 * Returns the positions of the arguments after the command's name. Returns null if `argv` contains
 * `--` or an option of the command itself, which shows that the caller means that command.
 */
function argumentPositions(argv: readonly string[]): number[] | null {
  const positions: number[] = [];
  for (let at = 1; at < argv.length; at += 1) {
    const word = argv[at] ?? "";
    const hasValue = COMMON_OPTIONS.get(word.replace(/=.*$/s, ""));
    if (hasValue === true && !word.includes("=")) at += 1;
    else if (hasValue !== undefined || word === "--help" || word === "-h") continue;
    else if (word.startsWith("-") && word !== "-") return null;
    else positions.push(at);
  }
  return argv.includes("--") ? null : positions;
}

/** Translates `lock show NAME` to `who NAME`, and so on. `argv` starts with the command's name. */
export function withVerbTranslated(argv: readonly string[]): readonly string[] {
  // The server has its own parser, which alone knows its flags.
  if (argv.join(" ") === "help serve") return ["serve", "--help"];
  const [verbAt, ...others] = argumentPositions(argv) ?? [];
  if (verbAt === undefined) return argv;
  const typed = argv[verbAt] === "ls" ? "list" : argv[verbAt];
  const found = VERBS.find(({ command, verb }) => command === argv[0] && verb === typed);
  if (found === undefined || others.length > found.maxArguments) return argv;
  return [...found.means, ...argv.slice(1, verbAt), ...argv.slice(verbAt + 1)];
}
