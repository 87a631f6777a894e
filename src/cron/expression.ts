/** Parses the expressions of Debian's cron, extended by Spring's `?`, `0/5`, `L` and `#`. */

import {
  type DayFields,
  everMatches,
  hasRelativeDays,
  LAST,
  MAX_NTH,
  nthWeekday,
  selectSameDays,
} from "./days.js";
import { DAY_NAMES, quartzWeekdays, springWeekdays, translate } from "./dialects.js";
import { CronError, quoted } from "./error.js";
import { ValueSet } from "./value-set.js";

/** A parsed expression. No field is empty. */
export interface Cron extends DayFields {
  /**
   * The expression in lower case, with single spaces between the fields, and without `?` and `0/5`.
   * This spelling is stored, so that another way to write it does not change the job.
   * Only `L` is in upper case, because `l` looks like 1 in a list of jobs.
   */
  readonly text: string;
  readonly seconds: ValueSet;
  readonly minutes: ValueSet;
  readonly hours: ValueSet;
  /** January is 1. */
  readonly months: ValueSet;
  /** Whether the minute or hour begins with `*`, so that clock changes get no special handling. */
  readonly followsClock: boolean;
}

/** An expression that lists every value of all six fields is about half as long. */
const MAX_EXPRESSION_LENGTH = 1_024;
/** A message contains the whole translation, and must stay short. */
const MAX_TRANSLATED_LENGTH = 100;

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** The names of the values, starting at `min`. */
  readonly names?: readonly string[];
}

const SECOND: Field = { name: "second", min: 0, max: 59 };
const MINUTE: Field = { name: "minute", min: 0, max: 59 };
const HOUR: Field = { name: "hour", min: 0, max: 23 };
const DAY: Field = { name: "day of month", min: 1, max: 31 };
const MONTH: Field = {
  name: "month",
  min: 1,
  max: 12,
  names: [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
  ],
};
const WEEKDAY: Field = {
  name: "day of week",
  min: 0,
  max: 7,
  names: ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"],
};

const FIELDS = [SECOND, MINUTE, HOUR, DAY, MONTH, WEEKDAY];

const SHORTHANDS: ReadonlyMap<string, string> = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
]);

type Reject = (reason: string) => never;
type Range = readonly [first: number, last: number, step: number];

const throwReason: Reject = reason => {
  throw new CronError(reason);
};

/**
 * Parses five fields, a shorthand such as `@daily`, or six fields with the seconds first (unless
 * `seconds` is false). Throws a `CronError` if the expression is invalid or never matches.
 */
export function parseCron(text: string, options: { readonly seconds?: boolean } = {}): Cron {
  const { seconds = true } = options;
  return parse(text, seconds, reason => {
    const advice = dialectAdvice(text, seconds) ?? reason;
    throw new CronError(`invalid cron expression ${quoted(text)}: ${advice}`);
  });
}

/** Says how to rewrite a rejected expression of another scheduler. Returns null for other text. */
export function dialectAdvice(text: string, allowsSeconds: boolean): string | null {
  const found = text.length > MAX_TRANSLATED_LENGTH ? null : translate(wordsOf(text).join(" "));
  if (found?.cron === undefined) return found?.origin ?? null;
  const { origin, cron, years, mayBeSpring = false } = found;
  const written = JSON.stringify(cron.replace(LETTER_L, "L"));
  const inYears =
    years === undefined ? "" : `; that runs every year, so check for ${quoted(years)} in the job`;
  try {
    parse(cron, true, throwReason);
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
    return mayBeSpring ? null : `${origin}; start from ${written}, but ${error.message}${inYears}`;
  }
  const exact = found.isExample === true ? "for example" : "for the same times";
  const lead = mayBeSpring ? "if the expression is from Quartz" : exact;
  const step =
    allowsSeconds || wordsOf(cron).length === 5
      ? `write ${written}`
      : `pass ${written} to holdfast job work --cron, because a crontab has no field for seconds`;
  return `${origin}; ${lead}, ${step}${inYears}`;
}

function parse(text: string, allowsSeconds: boolean, reject: Reject): Cron {
  if (text.length > MAX_EXPRESSION_LENGTH)
    reject(`it is longer than ${MAX_EXPRESSION_LENGTH} characters`);
  const normalised = inDebianSpelling(wordsOf(text));
  if (normalised.length > MAX_EXPRESSION_LENGTH)
    reject(`with its ranges written out, it is longer than ${MAX_EXPRESSION_LENGTH} characters`);
  const [second = "", minute = "", hour = "", day = "", month = "", weekday = ""] = sixFields(
    normalised,
    allowsSeconds,
    reject,
  );
  const cron: Cron = {
    text: normalised.replace(LETTER_L, "L"),
    seconds: parseField(second, SECOND, reject),
    minutes: parseField(minute, MINUTE, reject),
    hours: parseField(hour, HOUR, reject),
    ...parseDays(day, reject),
    months: parseField(month, MONTH, reject),
    ...parseWeekdays(weekday, reject),
    eitherDay: !day.startsWith("*") && !weekday.startsWith("*"),
    followsClock: minute.startsWith("*") || hour.startsWith("*"),
  };
  if (![...cron.months].some(each => everMatches(cron, each)))
    reject(
      cron.nthWeekdays.from(0) === null || weekday.startsWith("*")
        ? `it never matches, because none of its months has a day ${cron.days.from(0)}`
        : `it never matches, because ${quoted(weekday)} never falls on the days ${quoted(day)}`,
    );
  return cron;
}

/** Returns the ways in which a valid expression probably differs from what its author meant. */
export function cronWarnings(text: string): string[] {
  const cron = parseCron(text);
  const words = wordsOf(text);
  const warnings = words.flatMap((word, at) => {
    const field = fieldAt(words, at);
    if (field === undefined) return [];
    return word
      .split(",")
      .filter(item => Number(item.split("/")[1]) > sizeOf(field))
      .map(
        item =>
          `the step in ${quoted(item)} is larger than the ${field.name} field, so it selects ` +
          `only its first value; for a longer interval, use --every or the "every" setting`,
      );
  });
  const weekday = (words.at(-1) ?? "").replace(LETTER_L, "L");
  const quartzDays = quoted(quartzWeekdays(words.at(-1) ?? ""));
  if (words.includes("?") && /(^|,)\d/.test(weekday))
    warnings.push(
      `in the day of week ${quoted(weekday)}, 1 means Monday, as in cron and Spring, but Quartz ` +
        `counts from Sunday; write names, which for Quartz are ${quartzDays}`,
    );
  const mayBeFromSpring =
    words.length === 6 ||
    cron.text.toLowerCase() !== words.join(" ") ||
    (hasRelativeDays(cron) && cron.eitherDay);
  const difference = mayBeFromSpring ? differenceFromSpring(cron) : null;
  return difference === null ? warnings : [...warnings, difference];
}

/**
 * Returns the reason to reject a valid expression as a job's new schedule, or null. Six fields and
 * `?` suggest that the author may have meant Spring's days.
 */
export function whyAmbiguous(text: string): string | null {
  const words = wordsOf(text);
  const difference =
    words.length === 6 || words.includes("?") ? differenceFromSpring(parseCron(text)) : null;
  return difference === null ? null : `ambiguous cron expression ${quoted(text)}: ${difference}`;
}

/** Says how to avoid the days on which cron and Spring disagree. Returns null if there are none. */
function differenceFromSpring(cron: Cron): string | null {
  const weekday = cron.text.split(" ").at(-1) ?? "";
  const { weekdays } = parseWeekdays(springWeekdays(weekday.toLowerCase()), throwReason);
  if (selectSameDays(cron, { ...cron, weekdays, eitherDay: false })) return null;
  const [here, there] = [cron.weekdays, weekdays].map(days =>
    DAY_NAMES.filter((_, day) => days.from(day) === day).join(","),
  );
  if (here !== there)
    return (
      `the day of week ${quoted(weekday)} selects "${here}" in cron, but "${there}" in Spring; ` +
      "write the names of the days that you mean"
    );
  return (
    "in cron, a date needs to match only the day of month or the day of week, but Spring requires " +
    'both; write "*" in one of the two fields, and use a form such as "mon#1" (the first Monday), ' +
    "check the date in the job, or add a second job"
  );
}

const wordsOf = (text: string): string[] => text.trim().toLowerCase().split(/\s+/);

/** Returns undefined unless there are five or six words. */
const fieldAt = ({ length }: readonly string[], at: number): Field | undefined =>
  length === 5 || length === 6 ? FIELDS[at + 6 - length] : undefined;

/** Matches a step that has a first value but no range. */
const OPEN_STEP = /(?<=^|,)(?!l\/)(\w+)(?=\/\d+(?:,|$))/g;

/**
 * Rewrites `?` and `0/5`. A leading `*` has a meaning of its own, so the spelling matters.
 * In the minute and the hour, `*` keeps an interval across clock changes, as `0/5` does in Spring.
 * In the day of month, `*` would change how the two days are combined, so the range is written out.
 * An open step in the day of week stays invalid, because dialects disagree about the week's end.
 */
function inDebianSpelling(words: readonly string[]): string {
  const spelled = words.map((word, at) => {
    const field = fieldAt(words, at);
    if (word === "?") return field === DAY || field === WEEKDAY ? "*" : word;
    if (field === undefined || field === WEEKDAY || !word.includes("/")) return word;
    if (field.min === 0 && /^0+\/\d+$/.test(word)) return word.replace(/^0+/, "*");
    return word.replace(OPEN_STEP, `$1-${field.max}`);
  });
  return spelled.join(" ");
}

function sixFields(text: string, allowsSeconds: boolean, reject: Reject): string[] {
  if (text === "@reboot") reject("@reboot is an event on one host, not a time");
  if (/^@every\b/.test(text))
    reject('an interval is not a cron expression; use the "every" setting instead');
  if (text.startsWith("@") && !SHORTHANDS.has(text))
    reject(`the shorthands are ${[...SHORTHANDS.keys()].join(", ")}`);
  const fields = text === "" ? [] : (SHORTHANDS.get(text) ?? text).split(" ");
  if (fields.length === 5) return ["0", ...fields];
  if (fields.length === 6 && allowsSeconds) return fields;
  return reject(
    `expected 5 fields (minute, hour, day of month, month, day of week)` +
      `${allowsSeconds ? " or 6 with the second first" : ""}, but found ${fields.length}`,
  );
}

/** `take` sees each item of the list first, and returns true if it has handled the item. */
function parseField(
  text: string,
  field: Field,
  reject: Reject,
  take: (item: string, reject: Reject) => boolean = () => false,
): ValueSet {
  const rejectField: Reject = reason => reject(`in the ${field.name} field, ${reason}`);
  const values = new ValueSet();
  for (const item of new Set(text.split(",")))
    if (!take(item, rejectField)) values.addRange(...parseItem(item, field, rejectField));
  return values;
}

function parseDays(text: string, reject: Reject): Pick<Cron, "days" | "lastDay"> {
  const days = parseField(text, DAY, reject, item => item === "l");
  return { days, lastDay: text.split(",").includes("l") };
}

function parseWeekdays(text: string, reject: Reject): Pick<Cron, "weekdays" | "nthWeekdays"> {
  const nthWeekdays = new ValueSet();
  const weekdays = parseField(text, WEEKDAY, reject, (item, rejectField) => {
    const [, weekday, nth] = /^(\d+|[a-z]+)(?:l|#(\d+))$/.exec(item) ?? [];
    if (weekday === undefined) return false;
    if (nth !== undefined && (Number(nth) < 1 || Number(nth) > MAX_NTH))
      rejectField(`the number after "#" in ${quoted(item)} must be from 1 to ${MAX_NTH}`);
    const value = nthWeekday(parseValue(weekday, WEEKDAY, rejectField), Number(nth ?? LAST));
    nthWeekdays.addRange(value, value, 1);
    return true;
  });
  if (weekdays.from(7) !== null) weekdays.addRange(0, 0, 1);
  return { weekdays, nthWeekdays };
}

/** Matches an `L` that is not part of a name such as "jul". */
const LETTER_L = /(?<=^|[^a-z]|sun|mon|tue|wed|thu|fri|sat|day)l(?![a-z])/g;

const CHECK_DATE =
  "run the job on each possible day, and check the scheduled date in the job's time zone " +
  "(HOLDFAST_SCHEDULED_DATE for a command)";

/** Explains a use of `L`, `W` or `#` that is not supported. Returns null for any other item. */
function unsupportedForm(item: string, field: Field): string | null {
  if (/^(\d*|l|l-\d+)w$/.test(item)) return `"W" (nearest weekday) is not supported; ${CHECK_DATE}`;
  const shown = item.replace(LETTER_L, "L");
  if (!/[L#]/.test(shown)) return null;
  if (field !== DAY && field !== WEEKDAY)
    return '"L" and "#" are valid only in the day of month or the day of week';
  const advice =
    field === DAY
      ? `"L" alone is the last day; for other days, ${CHECK_DATE}`
      : 'write one weekday, as in "friL" for the last Friday or "fri#2" for the second Friday';
  return `${quoted(shown)} is not supported; ${advice}`;
}

/** Parses one item of a list: a value, or `*` or a range with an optional step. */
function parseItem(item: string, field: Field, reject: Reject): Range {
  if (item === "?") reject('"?" can only replace a whole day of month or day of week');
  const unsupported = unsupportedForm(item, field);
  if (unsupported !== null) reject(unsupported);
  const match = /^(?:\*|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item);
  if (match === null) reject(`${quoted(item)} is not a value, a range or "*"`);
  const [, from, to, stepText] = match;
  const first = from === undefined ? field.min : parseValue(from, field, reject);
  if (from !== undefined && to === undefined) {
    if (stepText === undefined) return [first, first, 1];
    reject(`a step needs a range; write ${quoted(`${first}-${field.max}/${stepText}`)}`);
  }
  const last = to === undefined ? field.max : parseValue(to, field, reject);
  const step = Number(stepText ?? 1);
  // Some generators for Quartz write "0/0" for the single value 0.
  if (step === 0) reject("the step must be at least 1; for a single value, write only that value");
  if (last < first)
    reject(
      `the range ${quoted(item)} runs backwards; write "${unwrapped([first, last, step], field)}"`,
    );
  return [first, last, step];
}

/** Rewrites a range that continues past the end of its field. The step continues there too. */
function unwrapped([first, last, step]: Range, field: Field): string {
  const { min, max } = field;
  if (step === 1)
    return field === WEEKDAY && last === 0 ? `${first}-7` : `${first}-${max},${min}-${last}`;
  const size = sizeOf(field);
  const values: number[] = [];
  for (let value = first; value <= last + size; value += step)
    values.push(min + ((value - min) % size));
  return values.join(",");
}

const sizeOf = (field: Field): number => (field === WEEKDAY ? 7 : field.max - field.min + 1);

function parseValue(text: string, { min, max, names }: Field, reject: Reject): number {
  const index = names?.findIndex(name => text === name || text === name.slice(0, 3)) ?? -1;
  if (index >= 0) return min + index;
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  const orName = names === undefined ? "" : ` or a name such as "${names[1]?.slice(0, 3)}"`;
  return reject(`${quoted(text)} is not a number from ${min} to ${max}${orName}`);
}
