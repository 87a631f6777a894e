/** Parses crontab files as Debian's cron reads them. This module does no I/O. */
import { CronError, checkZone, cronWarnings, parseCron } from "../../cron/index.js";
import { type JobSettings, SettingError } from "../job/settings.js";
import { type Directive, directiveIn } from "./directive.js";
import {
  containsJob,
  foreignScheduleIn,
  invisibleIn,
  lineBreakIn,
  withoutZeroWidth,
} from "./mistakes.js";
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
  /** The file's name, if the crontab is a directory. */
  readonly file?: string;
  readonly line: number;
  /** The expression as the cluster stores it. */
  readonly cron: string;
  /** The expression as the line spells it, because the node's checks need that spelling. */
  readonly writtenCron: string;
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

export interface CrontabFile {
  /** The file's name, if the crontab is a directory. */
  readonly file?: string;
  /** The content, with LF line endings. */
  readonly text: string;
}

export interface CrontabOptions {
  /** The prefix of the job names that are derived from commands. */
  readonly name: string;
  /** Whether a user name precedes each command, as in /etc/crontab. */
  readonly system: boolean;
  /** Whether `MAILTO` is obeyed. */
  readonly mail?: boolean;
  /** Returns the zone for lines without `CRON_TZ`. May throw `CronError`. */
  readonly hostZone: () => string;
}

const ASSIGNMENT = /^([^\s=\d*@][^\s=]*)\s*=\s*(.*)$/s;
/**
 * The variables whose values cannot contain a schedule. Any other variable may do so on purpose.
 */
const NEVER_A_SCHEDULE = /^(?:TZ|CRON_TZ|PATH|SHELL|HOME|MAILTO)$/;
const JOB_LINE = /^(@\S*|\S+(?:\s+\S+){0,4})\s*(.*)$/s;
/** A first word that lists a day of week such as `5L` or `fri#2`. `sunl` can be a user's name. */
const RELATIVE_WEEKDAY =
  /^(?:[\w#-]+,)*(?:[0-7]l|(?:[0-7]|sun|mon|tue|wed|thu|fri|sat)#\d)(?:[,\s]|$)/i;
const SIX_FIELDS = "the schedule has six fields, but a crontab has no field for seconds";
const USER_AND_COMMAND = /^([\w.][\w.@\\$-]*)\s+(.+)$/s;
/** A first word that is a field of a cron expression, rather than a program or a user. */
const SIXTH_FIELD = /^(?:[\d*?][\d*,/-]*|(?:(?:sun|mon|tue|wed|thu|fri|sat)[,-]?)+)(?:\s|$)/i;

type Place = Pick<CrontabJob, "file" | "line">;

export const placeOf = ({ file, line }: Place): string =>
  file === undefined ? `line ${line}` : `line ${line} of ${file}`;

/** Parses text with LF line endings. Throws a `CrontabError` that names the first wrong line. */
export const parseCrontab = (text: string, options: CrontabOptions): Crontab =>
  parseCrontabFiles([{ text }], options);

/** Parses several files as one crontab. Variables apply only within their file. */
export function parseCrontabFiles(files: readonly CrontabFile[], options: CrontabOptions): Crontab {
  const result: Result = { names: new JobNames(options.name), jobs: [], warnings: [] };
  for (const file of files) new Parser(options, result).parse(file);
  return { jobs: result.jobs, warnings: [...result.warnings, ...firstRepeat(result.jobs)] };
}

function firstRepeat(jobs: readonly CrontabJob[]): string[] {
  const firstJobs = new Map<string, CrontabJob>();
  for (const job of jobs.filter(({ hasGivenName }) => !hasGivenName)) {
    const first = firstJobs.get(unnumbered(job.job));
    if (first !== undefined)
      return [
        `${placeOf(job)}: the command repeats ${placeOf(first)}; name repeated commands with a ` +
          '"# holdfast: NAME" comment, so that each line keeps its job after any edit',
      ];
    firstJobs.set(unnumbered(job.job), job);
  }
  return [];
}

/** The part of the result that all files of a crontab share. */
interface Result {
  readonly names: JobNames;
  readonly jobs: CrontabJob[];
  readonly warnings: string[];
}

const NO_CONTINUATION = "a crontab has no continuation lines, so write the command on one line";

/** Parses one file. */
class Parser {
  readonly #options: CrontabOptions;
  readonly #result: Result;
  readonly #variables = new Map<string, string>();
  /** A copy of `#variables`, which all jobs share until the next assignment. */
  #environment: CrontabJob["environment"] | null = null;
  #zone: string | null = null;
  #pending: (Directive & { readonly place: Place }) | null = null;
  /** The line of a directive whose job is commented out, until a blank line or another directive. */
  #disabledLine: number | null = null;
  #place: Place = { line: 0 };
  #hasWarnedOfMail = false;
  #hasWarnedOfZone = false;

  constructor(options: CrontabOptions, result: Result) {
    this.#options = options;
    this.#result = result;
  }

  parse({ text, ...file }: CrontabFile): void {
    let isContinued = false;
    for (const [index, line] of text.split("\n").entries()) {
      this.#place = { ...file, line: index + 1 };
      try {
        isContinued = this.#read(line);
      } catch (error) {
        if (![CrontabError, CronError, SettingError].some(kind => error instanceof kind))
          throw error;
        const invisible = invisibleIn(line);
        const causes = [
          (error as Error).message,
          ...(invisible === null ? [] : [`the line contains ${invisible}`]),
          ...(isContinued ? [`line ${index} ends with a backslash, but ${NO_CONTINUATION}`] : []),
        ];
        throw new CrontabError(`${placeOf(this.#place)}: ${causes.join("; ")}`);
      }
    }
    if (this.#pending !== null)
      this.#warn('no job follows this "# holdfast:" comment', this.#pending.place);
  }

  #warn(message: string, place = this.#place): void {
    this.#result.warnings.push(`${placeOf(place)}: ${message}`);
  }

  /** Returns whether the line looks as if the next line continued it. */
  #read(line: string): boolean {
    // `trim` also removes the byte order mark of a file that was appended to another file.
    const text = line.trim();
    if (text.length > MAX_LINE_LENGTH)
      throw new CrontabError(`the line is longer than ${MAX_LINE_LENGTH} characters`);
    if (text === "") {
      this.#disabledLine = null;
      return false;
    }
    const inColumns = text.padStart(line.trimEnd().length);
    if (text.startsWith("#")) {
      const lineBreak = lineBreakIn(inColumns);
      if (lineBreak !== null)
        this.#warn(`the comment continues after ${lineBreak}; replace it with a newline`);
      this.#readComment(text);
      return false;
    }
    const [, name, value = ""] = ASSIGNMENT.exec(text) ?? [];
    if (name === undefined) this.#readJob(text);
    else this.#assign(unquoted(name), value);
    const invisible = invisibleIn(inColumns);
    if (invisible !== null)
      this.#warn(`the line contains ${invisible}; retype it unless it is intended`);
    const isContinued = text.endsWith("\\");
    if (isContinued) this.#warn(`the line ends with a backslash, but ${NO_CONTINUATION}`);
    return isContinued;
  }

  #readComment(text: string): void {
    const directive = directiveIn(text) ?? directiveIn(withoutZeroWidth(text));
    if (directive === null) {
      // The name of a job that was commented out must not pass to the job below it.
      if (this.#pending === null || !isDisabledJob(text)) return;
      this.#disabledLine = this.#pending.place.line;
      this.#pending = null;
    } else if (this.#pending === null) {
      this.#pending = { ...directive, place: this.#place };
      this.#disabledLine = null;
    } else
      throw new CrontabError(
        `line ${this.#pending.place.line} already has a "# holdfast:" comment for the next job; ` +
          "combine the two comments",
      );
  }

  #assign(name: string, text: string): void {
    if (name === "") throw new CrontabError("the name of the variable is missing");
    if (containsJob(text)) {
      const message =
        `the value of ${name} contains a schedule and a command, which would never run; put the ` +
        `${/^(CRON_)?TZ$/.test(name) ? "zone in a CRON_TZ= line" : "variable on a line"} above ` +
        "the job, or quote the value if it is not a job";
      if (NEVER_A_SCHEDULE.test(name)) throw new CrontabError(message);
      this.#warn(message);
    }
    const value = unquoted(text);
    if (name === "LOGNAME") {
      this.#warn("as in cron, a crontab cannot set LOGNAME");
      return;
    }
    if (name === "CRON_TZ") this.#zone = value === "" ? null : checkZone(value);
    if (name === "MAILTO" && this.#options.mail !== true && !this.#hasWarnedOfMail) {
      this.#hasWarnedOfMail = true;
      this.#warn("MAILTO has no effect without --mail; holdfast prints the output instead");
    }
    if (name === "PATH" && value.includes("$"))
      this.#warn("as in cron, variables in PATH are not expanded");
    this.#variables.set(name, value);
    this.#environment = null;
  }

  #zoneOfJob(): string {
    if (this.#zone !== null) return this.#zone;
    const zone = this.#options.hostZone();
    const ofCommand = this.#variables.get("TZ") || zone;
    if (ofCommand !== zone && !this.#hasWarnedOfZone) {
      this.#hasWarnedOfZone = true;
      this.#warn(
        `TZ=${ofCommand} applies only to the command, and the schedule is in ${zone}; ` +
          "set CRON_TZ to choose the zone of the schedule",
      );
    }
    return zone;
  }

  #readJob(text: string): void {
    const { jobs, names } = this.#result;
    if (jobs.length === MAX_CRONTAB_JOBS)
      throw new CrontabError(`a crontab can have at most ${MAX_CRONTAB_JOBS} jobs`);
    const { schedule, cron, rest } = splitJobLine(text);
    // This job may be the new version of the disabled job, or an unrelated job.
    if (this.#disabledLine !== null)
      throw new CrontabError(
        `the "# holdfast:" comment on line ${this.#disabledLine} precedes a job that is commented ` +
          "out; move the comment directly above this line if it applies here, or else add a " +
          "blank line above this line",
      );
    for (const warning of cronWarnings(schedule)) this.#warn(warning);
    const { user, commandText } = this.#userAndCommand(rest);
    const { command, input } = splitAtPercent(commandText);
    if (command.trim() === "" || command.startsWith("#"))
      throw new CrontabError("the command is missing");
    if (containsJob(command))
      this.#warn("the command contains another schedule; start a new line for a second job");
    const job = names.assign(commandText, user, this.#pending?.name);
    const earlier = jobs.find(other => other.job === job);
    if (earlier !== undefined)
      throw new CrontabError(`the job on ${placeOf(earlier)} already has the name ${job}`);
    this.#environment ??= Object.fromEntries(this.#variables);
    jobs.push({
      job,
      hasGivenName: this.#pending?.name !== undefined,
      ...this.#place,
      cron,
      writtenCron: schedule,
      tz: this.#zoneOfJob(),
      settings: this.#pending?.settings ?? {},
      ...(user === undefined ? {} : { user }),
      command,
      input,
      environment: this.#environment,
    });
    this.#pending = null;
  }

  #userAndCommand(text: string): { user?: string; commandText: string } {
    // This is only a warning, because an error would stop the crontab's other jobs.
    if (RELATIVE_WEEKDAY.test(text)) this.#warn(`${SIX_FIELDS}, so the command will fail`);
    if (!this.#options.system) {
      if (/^root\s/.test(text)) this.#warn('if "root" is a user and not a command, add --system');
      return { commandText: text };
    }
    const [, user, commandText = ""] = USER_AND_COMMAND.exec(text) ?? [];
    if (user === undefined)
      throw new CrontabError("with --system, a user name and a command must follow the schedule");
    return { user, commandText };
  }
}

/** `schedule` is spelled as in the line, and `cron` as in the cluster. */
function splitJobLine(text: string): { schedule: string; cron: string; rest: string } {
  try {
    if (!/^[\d*@?]/.test(text))
      throw new CrontabError("expected a schedule and a command, NAME=value, or a # comment");
    const [, schedule = "", rest = ""] = JOB_LINE.exec(text) ?? [];
    const cron = parseCron(schedule, { seconds: false }).text;
    if (SIXTH_FIELD.test(rest)) throw new CrontabError(SIX_FIELDS);
    return { schedule, cron, rest };
  } catch (error) {
    const advice = foreignScheduleIn(text);
    throw advice === null ? error : new CrontabError(advice);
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
 * newline. Debian's cron turns `\\` into `\` in the command. In the input, a backslash is special
 * only directly before `%`, even if another backslash precedes it.
 */
function splitAtPercent(text: string): { readonly command: string; readonly input: string } {
  const [head = ""] = /^(?:\\.?|[^\\%])*/s.exec(text) ?? [];
  const input = text.slice(head.length + 1).replace(/\\?%/g, found => (found === "%" ? "\n" : "%"));
  return {
    command: head.replace(/\\([\\%])/g, "$1"),
    input: input === "" || input.endsWith("\n") ? input : `${input}\n`,
  };
}
