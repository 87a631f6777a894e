/** Parses crontab files as Debian's cron reads them. This module does no I/O. */
import { CronError, checkZone, parseCron } from "../../cron/index.js";
import { type JobSettings, SettingError } from "../job/settings.js";
import { type Directive, directiveIn } from "./directive.js";
import { JobNames, unnumbered } from "./names.js";

export const MAX_CRONTAB_BYTES = 262_144;
export const MAX_CRONTAB_JOBS = 1_000;
/** Linux rejects an argument or a variable of 128 KiB, and a character takes up to 3 bytes. */
export const MAX_LINE_LENGTH = 32_768;

/** A reason to reject the whole file. */
export class CrontabError extends Error {
  override readonly name = "CrontabError";
}

export interface CrontabJob {
  readonly job: string;
  /** Whether the name comes from a `# holdfast:` comment. */
  readonly hasGivenName: boolean;
  readonly line: number;
  readonly cron: string;
  readonly tz: string;
  readonly settings: JobSettings;
  /** The user field of a system crontab. */
  readonly user?: string;
  /** The text for the shell, up to the first unescaped `%`. */
  readonly command: string;
  /** The text for standard input, which follows the first unescaped `%`. */
  readonly input: string;
  /** The variables that are assigned above the line. */
  readonly environment: Readonly<Record<string, string>>;
}

export interface Crontab {
  readonly jobs: readonly CrontabJob[];
  readonly warnings: readonly string[];
}

export interface CrontabOptions {
  /** The prefix of the job names that are derived from commands. */
  readonly name: string;
  /** Whether a user name precedes each command, as in /etc/crontab. */
  readonly system: boolean;
  /** Returns the zone for lines without `CRON_TZ`. May throw `CronError`. */
  readonly hostZone: () => string;
}

const ASSIGNMENT = /^([^\s=\d*@][^\s=]*)\s*=\s*(.*)$/s;
const JOB_LINE = /^(@\S*|\S+(?:\s+\S+){0,4})\s*(.*)$/s;
const USER_AND_COMMAND = /^([\w.][\w.@\\$-]*)\s+(.+)$/s;
/** A first word that is a field of a cron expression, rather than a program or a user. */
const SIXTH_FIELD = /^(?:[\d*?][\d*,/-]*|(?:(?:sun|mon|tue|wed|thu|fri|sat)[,-]?)+)(?:\s|$)/i;

/** Parses text with LF line endings. Throws a `CrontabError` that names the first wrong line. */
export function parseCrontab(text: string, options: CrontabOptions): Crontab {
  const parser = new Parser(options);
  for (const [index, line] of text.split("\n").entries()) {
    try {
      // `trim` also removes the byte order mark of a file that was appended to another file.
      parser.read(line.trim(), index + 1);
    } catch (error) {
      const isInput = [CrontabError, CronError, SettingError].some(kind => error instanceof kind);
      throw isInput ? new CrontabError(`line ${index + 1}: ${(error as Error).message}`) : error;
    }
  }
  return parser.finish();
}

class Parser {
  readonly #options: CrontabOptions;
  readonly #names: JobNames;
  readonly #jobs: CrontabJob[] = [];
  readonly #warnings: string[] = [];
  readonly #variables = new Map<string, string>();
  /** A copy of `#variables`, which all jobs share until the next assignment. */
  #environment: CrontabJob["environment"] | null = null;
  #zone: string | null = null;
  #pending: (Directive & { readonly line: number }) | null = null;
  #hasWarnedOfMail = false;

  constructor(options: CrontabOptions) {
    this.#options = options;
    this.#names = new JobNames(options.name);
  }

  read(text: string, line: number): void {
    if (text.length > MAX_LINE_LENGTH)
      throw new CrontabError(`the line is longer than ${MAX_LINE_LENGTH} characters`);
    if (text === "") return;
    if (text.startsWith("#")) {
      this.#readComment(text, line);
      return;
    }
    if (/[\0\ufffd]/.test(text))
      throw new CrontabError("the line contains bytes that are not text; save the file as UTF-8");
    const [, name, value = ""] = ASSIGNMENT.exec(text) ?? [];
    if (name === undefined) this.#readJob(text, line);
    else this.#assign(unquoted(name), unquoted(value), line);
  }

  finish(): Crontab {
    if (this.#pending !== null)
      this.#warnings.push(`line ${this.#pending.line}: no job follows this "# holdfast:" comment`);
    this.#warnOfFirstRepeat();
    return { jobs: this.#jobs, warnings: this.#warnings };
  }

  #warnOfFirstRepeat(): void {
    const firstLines = new Map<string, number>();
    for (const { job, line } of this.#jobs.filter(({ hasGivenName }) => !hasGivenName)) {
      const first = firstLines.get(unnumbered(job));
      if (first !== undefined) {
        this.#warnings.push(
          `line ${line}: the command repeats line ${first}; name repeated commands with a ` +
            '"# holdfast: NAME" comment, so that each line keeps its job after any edit',
        );
        return;
      }
      firstLines.set(unnumbered(job), line);
    }
  }

  #readComment(text: string, line: number): void {
    const directive = directiveIn(text);
    if (directive === null) {
      // The name of a job that was commented out must not pass to the job below it.
      if (isDisabledJob(text)) this.#pending = null;
    } else if (this.#pending === null) this.#pending = { ...directive, line };
    else
      throw new CrontabError(
        `line ${this.#pending.line} already has a "# holdfast:" comment for the next job; ` +
          "combine the two comments",
      );
  }

  #assign(name: string, value: string, line: number): void {
    if (name === "") throw new CrontabError("the name of the variable is missing");
    if (name === "CRON_TZ") this.#zone = value === "" ? null : checkZone(value);
    if (name === "MAILTO" && !this.#hasWarnedOfMail) {
      this.#hasWarnedOfMail = true;
      this.#warnings.push(`line ${line}: MAILTO has no effect; holdfast prints the output instead`);
    }
    if (name === "PATH" && value.includes("$"))
      this.#warnings.push(`line ${line}: as in cron, variables in PATH are not expanded`);
    this.#variables.set(name, value);
    this.#environment = null;
  }

  #readJob(text: string, line: number): void {
    if (this.#jobs.length === MAX_CRONTAB_JOBS)
      throw new CrontabError(`a crontab can have at most ${MAX_CRONTAB_JOBS} jobs`);
    if (!/^[\d*@?]/.test(text))
      throw new CrontabError("expected a schedule and a command, NAME=value, or a # comment");
    const [, schedule = "", rest = ""] = JOB_LINE.exec(text) ?? [];
    const cron = parseCron(schedule, { seconds: false }).text;
    const { user, commandText } = this.#userAndCommand(rest, line);
    const { command, input } = splitAtPercent(commandText);
    if (command.trim() === "" || command.startsWith("#"))
      throw new CrontabError("the command is missing");
    const job = this.#names.assign(commandText, user, this.#pending?.name);
    const earlier = this.#jobs.find(other => other.job === job);
    if (earlier !== undefined)
      throw new CrontabError(`the job on line ${earlier.line} already has the name ${job}`);
    this.#environment ??= Object.fromEntries(this.#variables);
    this.#jobs.push({
      job,
      hasGivenName: this.#pending?.name !== undefined,
      line,
      cron,
      tz: this.#zone ?? this.#options.hostZone(),
      settings: this.#pending?.settings ?? {},
      ...(user === undefined ? {} : { user }),
      command,
      input,
      environment: this.#environment,
    });
    this.#pending = null;
  }

  #userAndCommand(text: string, line: number): { user?: string; commandText: string } {
    if (SIXTH_FIELD.test(text))
      throw new CrontabError("the schedule has six fields, but a crontab has no field for seconds");
    if (!this.#options.system) {
      if (/^root\s/.test(text))
        this.#warnings.push(`line ${line}: if "root" is a user and not a command, add --system`);
      return { commandText: text };
    }
    const [, user, commandText = ""] = USER_AND_COMMAND.exec(text) ?? [];
    if (user === undefined)
      throw new CrontabError("with --system, a user name and a command must follow the schedule");
    return { user, commandText };
  }
}

function isDisabledJob(comment: string): boolean {
  const [, schedule = "", command = ""] = JOB_LINE.exec(comment.replace(/^[#\s]+/, "")) ?? [];
  try {
    parseCron(schedule);
    return command !== "";
  } catch {
    return false;
  }
}

/** Removes matching quotes, which preserve leading and trailing spaces. */
function unquoted(text: string): string {
  const [quote] = text;
  if (quote !== '"' && quote !== "'") return text;
  if (text.length > 1 && text.endsWith(quote)) return text.slice(1, -1);
  throw new CrontabError(
    `text that begins with ${quote} must end with it, and no comment may follow`,
  );
}

/**
 * Splits a command at its first unescaped `%`, even inside quotes. Each later `%` becomes a
 * newline. Debian's cron turns `\\` into `\` in the command, but not in the input.
 */
function splitAtPercent(text: string): { readonly command: string; readonly input: string } {
  const [head = ""] = /^(?:\\.?|[^\\%])*/s.exec(text) ?? [];
  const input = text
    .slice(head.length + 1)
    .replace(/\\.|%/gs, found => (found === "%" ? "\n" : found === "\\%" ? "%" : found));
  return {
    command: head.replace(/\\([\\%])/g, "$1"),
    input: input === "" || input.endsWith("\n") ? input : `${input}\n`,
  };
}
