/**
 * Advice for guessed subcommands, and for options that users of etcdctl and flock may type out of
 * habit. docs/reference/cli.md lists the Holdfast equivalents of those tools' commands.
 */

const ETCDCTL = "use etcdctl with the same endpoints for this";
const JSON_OUTPUT = "use --json";
const TIMEOUT = "use --timeout";

const OPTIONS: Readonly<Record<string, string>> = {
  "-w": JSON_OUTPUT,
  "--write-out": JSON_OUTPUT,
  "--print-value-only": "omit it, because get prints only the value",
  "--consistency": "use --serializable",
  "--rev": "use --from with watch; to read an old revision, use etcdctl with the same endpoints",
  "--from-key": ETCDCTL,
  "--prev-kv": ETCDCTL,
  "--ignore-lease": "use --keep-lease",
  "--command-timeout": TIMEOUT,
  "--dial-timeout": TIMEOUT,
  "--insecure-transport": "begin the endpoints with http:// or https:// instead",
  "--insecure-skip-tls-verify": "use --cacert with the CA's certificate",
  "--interactive": "pass the transaction as JSON, in a file or on standard input",
  "-i": "pass the transaction as JSON, in a file or on standard input",
};

/** etcdctl would ignore the path of the endpoints, and use keys outside the namespace. */
const NO_EQUIVALENT = "this option has no equivalent in a namespace";
const NAMESPACE_OPTIONS: Readonly<Record<string, string>> = {
  ...OPTIONS,
  "--rev": "use --from with watch",
  "--from-key": NO_EQUIVALENT,
  "--prev-kv": NO_EQUIVALENT,
};

const TRY = "use --try";
const EXCLUSIVE = "omit it, because locks are exclusive unless you use --shared";
/** Matches the error that results from omitting `--` before the command to run. */
const UNMARKED = /too many arguments for '(once|elect|watch|work)'/;
const BEHIND = "put the command to run after --, as in holdfast lock jobs/42 -- ./job.sh";

/** The commands that store an argument. An unknown option may be a value such as `-Xmx1g`. */
const WRITERS: ReadonlySet<string> = new Set(["put", "append", "push"]);
const DASHED = "to pass a name or value that begins with a dash, put -- before it";

/** Advice for flock's options. It applies to the commands that run CMD. */
const FLOCK_OPTIONS: Readonly<Record<string, string>> = {
  "-n": TRY,
  "--nb": TRY,
  "--nonblock": TRY,
  "-w": "use --wait, as in --wait 30s",
  "-s": "use --shared",
  "-x": EXCLUSIVE,
  "-e": EXCLUSIVE,
  "--exclusive": EXCLUSIVE,
  "-E": "use --conflict-exit-code",
  "-c": "put the command to run after --, as in -- sh -c 'one; two'",
};

/** Advice for a subcommand or an option that a command lacks, by the command's name. */
const GUESSES: ReadonlyMap<string, readonly [error: string, advice: string]> = new Map([
  [
    "auth",
    ["unknown command 'list'", "use holdfast user list, holdfast role list or holdfast token list"],
  ],
  [
    "backup",
    [
      "unknown command 'list'",
      "backups are your own files; to inspect a backup, run holdfast backup show FILE",
    ],
  ],
  [
    "holdfast",
    [
      "unknown command 'runs'",
      "use holdfast job list, holdfast job show JOB or holdfast job forget JOB",
    ],
  ],
  [
    "once",
    [
      "unknown option '--every'",
      "use --cron with one time for each run that you want and the same expression on all hosts, and change all hosts between two runs",
    ],
  ],
  ["clear", ["too many arguments", "the path of the endpoints selects the namespace"]],
  ["pause", ["unknown option '--why'", "use --reason"]],
  ["seq", ["too many arguments", "seq has no subcommands; see holdfast sequence --help"]],
]);

/** Omits the value of an unknown option from commander's message, because it may be a secret. */
export const withoutValue = (message: string): string =>
  message.replace(/(unknown option '[^=']*)=.*'/s, "$1'");

const appended = (message: string, advice: string): string =>
  `${message.trimEnd().replace(/\.$/, "")}: ${advice}\n`;

/** Appends advice to commander's message. `isRunner` is true for commands that run CMD. */
export function withAdvice(
  original: string,
  isRunner: boolean,
  commandName = "",
  isInNamespace = false,
): string {
  const message = withoutValue(original);
  const guess = GUESSES.get(commandName);
  if (guess !== undefined && message.includes(guess[0])) return appended(message, guess[1]);
  const [, option = ""] = /unknown option '(--?[\w-]+)/.exec(message) ?? [];
  const usual = isInNamespace ? NAMESPACE_OPTIONS : OPTIONS;
  const options = isRunner && Object.hasOwn(FLOCK_OPTIONS, option) ? FLOCK_OPTIONS : usual;
  const isUnmarked = UNMARKED.test(message);
  const advice = isUnmarked ? BEHIND : Object.hasOwn(options, option) ? options[option] : undefined;
  if (advice !== undefined) return appended(message, advice);
  const mayBeValue = WRITERS.has(commandName) && message.includes("unknown option");
  return mayBeValue ? `${message.trimEnd()}\n(${DASHED})\n` : message;
}
