/**
 * Derives a short label from a command, such as `artisan schedule:run`. Every operator can see the
 * label, so it contains only the program's name and arguments that look like subcommands or files.
 * Unlike a derived job name, a label may change between releases.
 */
import { isSecretName } from "holdfast-protocol";
import { afterOptions, baseName, commandsOf } from "./shell-words.js";

const MAX_WORDS = 3;
/** Limits the recursion for a command that consists of wrappers. */
const MAX_DEPTH = 16;

const ASSIGNMENT = /^\w+=/;
const PROGRAM = /^\w[\w.+-]{0,47}$/;
/** Generated secrets contain digits or capitals, which a subcommand rarely does. */
const ARGUMENT = /^(?:[a-z][a-z_:.-]{0,39}|\w[\w-]{0,39}\.(?:php|py|rb|pl|[cm]?[jt]s|sh|sql|jar))$/;
/** Any other argument with a slash may be a URL, with or without a scheme. */
const LOCAL_PATH = /^(?:\.{0,2}|~)\/[^/:][^:]*$/;

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "));
/** The commands that usually only prepare or guard the real work. */
const PREPARING = words(
  "cd export source . set unset umask ulimit sleep test [ [[ command mkdir if echo printf date " +
    "exit return true false trap wait for while until",
);
/** Even a plain argument of these programs is a URL, whose host name may be a secret. */
const FETCHING = words("curl wget http https");
const KEYWORDS = words("{ } ! then else fi do done");
const SHELL = /^(?:ba|da|z|k|a)?sh$/;
const INTERPRETER = /^(?:python|php|node|nodejs|ruby|perl|java|tsx|ts-node|Rscript)[\d.]*$/;

/** The programs that run another program, each with its options that take a value. */
const WRAPPERS = new Map(
  Object.entries({
    env: "-u -C",
    exec: "",
    nohup: "",
    time: "-f -o",
    chronic: "",
    setsid: "",
    npx: "-p",
    nice: "-n",
    ionice: "-c -n",
    sudo: "-u -g -p",
    timeout: "-s -k",
    flock: "-w -E",
    "bundle exec": "",
    "poetry run": "",
    "pipenv run": "",
    "uv run": "--with --project",
  }).map(([name, options]) => [name, words(options)]),
);
/** These wrappers take one argument before the program. */
const WITH_OPERAND = words("timeout flock");
const INTERPRETER_OPTIONS = words("-d -I -W -X -o -eo -euo -r --require --import -cp -classpath");

function plainLabel([path = "", ...args]: readonly string[]): string {
  const label = [baseName(path)];
  if (!PROGRAM.test(baseName(path))) return "";
  for (const arg of FETCHING.has(baseName(path)) ? [] : args) {
    const word = LOCAL_PATH.test(arg) ? baseName(arg) : arg;
    if (label.length === MAX_WORDS || !ARGUMENT.test(word)) break;
    label.push(word);
    if (isSecretName(word)) break;
  }
  return label.join(" ");
}

function interpreted(program: string, args: readonly string[], depth: number): string {
  const rest = afterOptions(args, INTERPRETER_OPTIONS);
  const options = args.slice(0, args.length - rest.length);
  if (SHELL.test(program) && options.some(option => /^-[a-z]*c/.test(option)))
    return labelOfText(rest[0] ?? "", depth + 1) || program;
  const isInline =
    !SHELL.test(program) &&
    options.some(option => /^(?:-[a-z]?[ceEp]|--eval|--print)$/.test(option));
  return (isInline ? "" : plainLabel(rest)) || program;
}

function labelOfWords(all: readonly string[], depth: number): string {
  const start = all.findIndex(word => !ASSIGNMENT.test(word) && !KEYWORDS.has(word));
  if (start < 0 || depth > MAX_DEPTH) return "";
  const [path = "", ...args] = all.slice(start);
  const program = baseName(path);
  if (PREPARING.has(program)) return "";
  if (SHELL.test(program) || INTERPRETER.test(program)) return interpreted(program, args, depth);
  const ofPair = WRAPPERS.get(`${program} ${args[0]}`);
  const withValue = ofPair ?? WRAPPERS.get(program);
  if (withValue === undefined) return plainLabel([path, ...args]);
  const rest = afterOptions(args.slice(ofPair ? 1 : 0), withValue);
  const inner = rest.slice(WITH_OPERAND.has(program) ? 1 : 0);
  const label =
    inner[0] === "-c" ? labelOfText(inner[1] ?? "", depth + 1) : labelOfWords(inner, depth + 1);
  return label || program;
}

function labelOfText(text: string, depth: number): string {
  for (const command of commandsOf(text)) {
    const label = labelOfWords(command, depth);
    if (label !== "") return label;
  }
  return "";
}

/** `command` is shell text, or a program with its arguments. Returns "" if nothing is safe. */
export const labelOf = (command: string | readonly string[]): string =>
  typeof command === "string" ? labelOfText(command, 0) : labelOfWords(command, 0);
