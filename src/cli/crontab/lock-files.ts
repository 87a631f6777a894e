/** Rejects lines that rely on one `flock` file, because they can run on different hosts. */
import { posix } from "node:path";
import { baseName, commandsOf, fileOpenedAs } from "../job/shell-words.js";
import { type ClusterLock, readLockCall } from "./lock-call.js";
import { CrontabError, type CrontabJob, placeOf } from "./parse.js";

/** How many levels of `sh -c` are read. */
const MAX_DEPTH = 4;
/** A longer value is not expanded, so that nested assignments cannot multiply it. */
const MAX_VALUE_LENGTH = 512;
const MAX_LISTED_LINES = 5;

const VARIABLE = /\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g;
const ASSIGNMENT = /^(\w+)=(.*)$/s;
/** These programs only mention `flock`, or run it on one fixed host or in a container. */
const NOT_LOCAL = /^(?:echo|printf|logger|p?grep|ssh|kubectl|docker|podman)$/;
/** The options of shells, `su` and `flock` whose value is shell text. */
const SCRIPT_OPTION = /^(?:-[a-z]*c|--command)$/;
const OPTION_WITH_VALUE = /^(?:-[a-zA-Z]*[wE]|--(?:timeout|wait|conflict-exit-code|start|length))$/;
/** Captures the letter of the mode that an option selects. `e` is another spelling of `x`. */
const MODE_OPTION = /^(?:-[a-zA-Z]*([sxeu])|--(?=(?:shared|exclusive|unlock)$)(.))/;
/** Such a path or lock name is different for each job or each run. */
const OWN_NAME = /\$\$|\$\{?(?:HOLDFAST_|RANDOM)|mktemp/;
/** A lock with such a name excludes nothing on another host. */
const HOST_NAME = /\$\{?HOST(?:NAME)?\b|(?:\$\(|`).*(?:hostname|uname)/;
/** These commands only prepare a script's work, report it or give it up. */
const NO_WORK = /^(?:cd|echo|exit|export|flock|logger|set|source|true|umask|[.:{}]|)$/;

interface LockFile {
  readonly path: string;
  readonly isShared: boolean;
  /** Whether `flock` locks a descriptor, which stays locked for the following commands. */
  readonly isDescriptor: boolean;
}

/** One call of `flock`, with the Holdfast locks that protect the same command. */
interface GuardedFile extends LockFile {
  readonly guards: readonly ClusterLock[];
}

interface Use extends GuardedFile {
  readonly job: CrontabJob;
}

/** The locks of a script or of one command, including those of nested scripts. */
interface Locks {
  readonly files: GuardedFile[];
  readonly locks: ClusterLock[];
}

/** What a line's shell knows at some point. A variable with an unknown value stands for itself. */
interface Shell {
  readonly variables: Map<string, string>;
  directory: string;
}

function expanded(word: string, { variables }: Shell): string {
  return word.replace(/^~(?=\/|$)/, "$HOME").replace(VARIABLE, (text, plain, braced, fallback) => {
    const value = variables.get(plain ?? braced);
    if (value === undefined && fallback !== undefined) return text;
    return value === undefined || value.length > MAX_VALUE_LENGTH ? `$${plain ?? braced}` : value;
  });
}

/** Assumes that the host does not set the remaining variables that have a default value. */
const withDefaults = (word: string): string =>
  word.replace(VARIABLE, (text, _plain, _braced, fallback) => fallback ?? text);

const pathOf = (word: string, { directory }: Shell): string =>
  /^[/~$]/.test(word) ? posix.normalize(word) : posix.join(directory, word);

/** Reads the arguments of `flock`. `text` is the script that may open a descriptor for it. */
function lockFileOf(args: readonly string[], text: string, shell: Shell): LockFile[] {
  let at = 0;
  while (args[at]?.startsWith("-")) at += OPTION_WITH_VALUE.test(args[at] ?? "") ? 2 : 1;
  const [operand = "", ...command] = args.slice(at);
  const isDescriptor = command.length === 0;
  const opened = (): string => withDefaults(expanded(fileOpenedAs(operand, text) ?? "", shell));
  const file = isDescriptor ? opened() : operand;
  // As in flock, the last mode applies.
  const modes = args.slice(0, at).flatMap(arg => MODE_OPTION.exec(arg)?.slice(1).join("") ?? []);
  const mode = modes.at(-1);
  if (file === "" || OWN_NAME.test(file) || mode === "u") return [];
  return [{ path: pathOf(file, shell), isShared: mode === "s", isDescriptor }];
}

function wordsOf(written: readonly string[], shell: Shell): string[] {
  return written.flatMap(word => {
    const value = expanded(word, shell);
    // A variable can contain the program with its options, as in FLOCK=flock -n.
    return /^\$\{?\w+\}?$/.test(word) && /(?:^|[\s/])(?:flock|holdfast)\s/.test(value)
      ? value.split(/\s+/)
      : [value];
  });
}

/** Reads one simple command of the script `text`. */
function locksOfCommand(words: string[], text: string, shell: Shell, depth: number): Locks {
  const assumed = words.map(withDefaults);
  const files: LockFile[] = [];
  const own: ClusterLock[] = [];
  const nested: Locks[] = [];
  let isLocal = true;
  for (let at = 0; at < words.length; at += 1) {
    const word = assumed[at] ?? "";
    const [, name, value = ""] = ASSIGNMENT.exec(words[at] ?? "") ?? [];
    const endpoints = shell.variables.get("HOLDFAST_ENDPOINTS");
    const call = name === undefined ? readLockCall(words, at, endpoints) : null;
    if (call !== null) {
      own.push(...call.locks.filter(({ name }) => !OWN_NAME.test(name) && !HOST_NAME.test(name)));
      at = call.dashesAt;
    } else if (!isLocal) continue;
    else if (name !== undefined) shell.variables.set(name, value);
    else if (NOT_LOCAL.test(baseName(word))) isLocal = false;
    else if (word === "cd")
      shell.directory = pathOf(assumed[at + 1] || expanded("~", shell), shell);
    else if (SCRIPT_OPTION.test(word))
      nested.push(locksOfScript(words[at + 1] ?? "", { ...shell }, depth + 1));
    else if (baseName(word) === "flock")
      files.push(...lockFileOf(assumed.slice(at + 1), text, shell));
  }
  const locks = [...own, ...nested.flatMap(script => script.locks)];
  // A nested script has closed its descriptors when the next command starts.
  const inner = nested
    .flatMap(script => script.files)
    .map(file => ({ ...file, isDescriptor: false, guards: [...own, ...file.guards] }));
  return { files: [...files.map(file => ({ ...file, guards: locks })), ...inner], locks };
}

function isWork(words: readonly string[]): boolean {
  const program = words.find(word => !ASSIGNMENT.test(word) && word !== "exec") ?? "";
  return !NO_WORK.test(baseName(program));
}

function locksOfScript(text: string, shell: Shell, depth: number): Locks {
  const commands = (depth > MAX_DEPTH ? [] : commandsOf(text)).map(written => {
    const words = wordsOf(written, shell);
    return { ...locksOfCommand(words, text, shell, depth), isWork: isWork(words) };
  });
  // A lock covers the script only if all of the script's work runs under it.
  const [first, ...others] = commands.filter(one => one.isWork || one.locks.length > 0);
  const locks = (first?.locks ?? []).filter(({ name, mode }) =>
    others.every(one => one.locks.some(lock => lock.name === name && lock.mode === mode)),
  );
  const files = commands.flatMap(command => command.files);
  return {
    files: files.map(file => (file.isDescriptor ? { ...file, guards: locks } : file)),
    locks,
  };
}

function usesOf(job: CrontabJob): Use[] {
  const { command, environment, user } = job;
  const account = user === undefined ? {} : { USER: user, LOGNAME: user };
  const known = { HOME: `~${user ?? ""}`, ...account, ...environment };
  const shell = { variables: new Map(Object.entries(known)), directory: known.HOME };
  return locksOfScript(command, shell, 0).files.map(file => ({ ...file, job }));
}

function listOf(jobs: readonly CrontabJob[]): string {
  const places = jobs.slice(0, MAX_LISTED_LINES).map(placeOf);
  const last = jobs.length > places.length ? `${jobs.length - places.length} more` : places.pop();
  return `${places.join(", ")} and ${last}`;
}

/** Returns the cause and its remedy if no Holdfast lock excludes the two commands, or else null. */
function whyNotExcluded(one: Use, other: Use): string | null {
  const unguarded = [one, other].find(({ guards }) => guards.length === 0);
  if (unguarded !== undefined)
    return (
      `in ${placeOf(unguarded.job)}, flock's command runs under no common lock, so use ` +
      "holdfast lock NAME -- CMD with the same NAME in each line, with --try in place of " +
      "flock's -n; with access control, another user's line also needs credentials"
    );
  let cause =
    `their holdfast locks have different names, "${one.guards[0]?.name}" and ` +
    `"${other.guards[0]?.name}", so use the same NAME and namespace in each line`;
  for (const { name, mode } of one.guards)
    for (const theirs of other.guards.filter(lock => lock.name === name)) {
      if (mode === "semaphore" || theirs.mode === "semaphore")
        cause = `--permits lets both hold the lock "${name}" at once, so remove --permits`;
      else if (mode === "shared" && theirs.mode === "shared")
        cause = `both hold the lock "${name}" with --shared, so remove --shared where flock is exclusive`;
      else return null;
    }
  return cause;
}

function checkFile(path: string, uses: readonly Use[]): void {
  for (const [at, one] of uses.entries())
    for (const other of uses.slice(at + 1)) {
      if (one.job === other.job || (one.isShared && other.isShared)) continue;
      const cause = whyNotExcluded(one, other);
      if (cause === null) continue;
      // A line without a lock is advised to take one, and all users of the file need that lock.
      const listed = one.guards.length > 0 && other.guards.length > 0 ? [one, other] : uses;
      throw new CrontabError(
        `${listOf([...new Set(listed.map(({ job }) => job))])} share the flock file ${path}, ` +
          `which may not exclude them on different hosts; ${cause}`,
      );
    }
}

/**
 * Throws a `CrontabError` for the first two lines that only a file excludes from each other. A line
 * may keep its `flock` beside `holdfast lock`, to exclude programs outside the crontab.
 */
export function checkLockFiles(jobs: readonly CrontabJob[]): void {
  const byPath = new Map<string, Use[]>();
  for (const use of jobs.flatMap(usesOf)) {
    const uses = byPath.get(use.path) ?? [];
    uses.push(use);
    byPath.set(use.path, uses);
  }
  for (const [path, uses] of byPath) checkFile(path, uses);
}
