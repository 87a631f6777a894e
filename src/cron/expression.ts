/** Parses cron expressions with the syntax and meaning of Debian's cron. */

import { CronError, quoted } from "./error.js";
import { ValueSet } from "./value-set.js";

/** A parsed expression. No field is empty. */
export interface Cron {
  /** The expression in lower case, with single spaces between the fields. */
  readonly text: string;
  readonly seconds: ValueSet;
  readonly minutes: ValueSet;
  readonly hours: ValueSet;
  readonly days: ValueSet;
  /** January is 1. */
  readonly months: ValueSet;
  /** Sunday is 0, and may also be present as 7. */
  readonly weekdays: ValueSet;
  /** Whether a date needs to match only one of `days` and `weekdays`, rather than both. */
  readonly eitherDay: boolean;
  /** Whether the minute or hour begins with `*`, so that clock changes get no special handling. */
  readonly followsClock: boolean;
}

/** An expression that lists every value of all six fields is about half as long. */
const MAX_EXPRESSION_LENGTH = 1_024;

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
    ...["january", "february", "march", "april", "may", "june", "july", "august"],
    ...["september", "october", "november", "december"],
  ],
};
const WEEKDAY: Field = {
  name: "day of week",
  min: 0,
  max: 7,
  names: ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"],
};

const LONGEST_MONTHS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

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

/**
 * Parses five fields, a shorthand such as `@daily`, or six fields with the seconds first (unless
 * `seconds` is false). Throws a `CronError` if the expression is invalid or never matches.
 */
export function parseCron(text: string, options: { readonly seconds?: boolean } = {}): Cron {
  const reject: Reject = reason => {
    throw new CronError(`invalid cron expression ${quoted(text)}: ${reason}`);
  };
  if (text.length > MAX_EXPRESSION_LENGTH)
    reject(`it is longer than ${MAX_EXPRESSION_LENGTH} characters`);
  const normalised = text.trim().toLowerCase().replace(/\s+/g, " ");
  const [second = "", minute = "", hour = "", day = "", month = "", weekday = ""] = sixFields(
    normalised,
    options.seconds ?? true,
    reject,
  );
  const cron: Cron = {
    text: normalised,
    seconds: parseField(second, SECOND, reject),
    minutes: parseField(minute, MINUTE, reject),
    hours: parseField(hour, HOUR, reject),
    days: parseField(day, DAY, reject),
    months: parseField(month, MONTH, reject),
    weekdays: parseField(weekday, WEEKDAY, reject),
    eitherDay: !day.startsWith("*") && !weekday.startsWith("*"),
    followsClock: minute.startsWith("*") || hour.startsWith("*"),
  };
  if (cron.weekdays.from(7) !== null) cron.weekdays.addRange(0, 0, 1);
  // Every date falls on each day of the week in some year, so only the date can be impossible.
  const firstDay = cron.days.from(0) ?? 0;
  if (!cron.eitherDay && [...cron.months].every(each => firstDay > (LONGEST_MONTHS[each - 1] ?? 0)))
    reject(`it never matches, because none of its months has a day ${firstDay}`);
  return cron;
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

function parseField(text: string, field: Field, reject: Reject): ValueSet {
  const rejectField: Reject = reason => reject(`in the ${field.name} field, ${reason}`);
  const values = new ValueSet();
  for (const item of new Set(text.split(",")))
    values.addRange(...parseItem(item, field, rejectField));
  return values;
}

/** Parses one item of a list: a value, or `*` or a range with an optional step. */
function parseItem(item: string, field: Field, reject: Reject): Range {
  if (item === "?") reject('"?" is not supported; write "*"');
  if (item.includes("#")) reject('"#" (the nth weekday of a month) is not supported');
  if (/^(\d*l|lw|l-\d+|\d+w)$/.test(item))
    reject('"L" (last) and "W" (nearest weekday) are not supported');
  const match = /^(?:\*|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item);
  if (match === null) reject(`${quoted(item)} is not a value, a range or "*"`);
  const [, from, to, stepText] = match;
  const first = from === undefined ? field.min : parseValue(from, field, reject);
  if (from !== undefined && to === undefined) {
    if (stepText === undefined) return [first, first, 1];
    const range = prefersStar(field, first) ? "*" : `${first}-${field.max}`;
    reject(`a step needs a range; write ${quoted(`${range}/${stepText}`)}`);
  }
  const last = to === undefined ? field.max : parseValue(to, field, reject);
  if (last < first) {
    const endsOnSunday = field === WEEKDAY && last === 0;
    const advice = endsOnSunday ? `write "${first}-7"` : "write two ranges separated by a comma";
    reject(`the range ${quoted(item)} runs backwards; ${advice}`);
  }
  const step = Number(stepText ?? 1);
  if (step === 0) reject("the step must be at least 1");
  return [first, last, step];
}

/**
 * Whether `*` is the better advice for a range from `first`. A minute or hour that begins with `*`
 * keeps its interval across clock changes. In the fields for days, `*` would instead change how the
 * two fields are combined.
 */
const prefersStar = (field: Field, first: number): boolean =>
  first === field.min && field !== DAY && field !== WEEKDAY;

function parseValue(text: string, { min, max, names }: Field, reject: Reject): number {
  const index = names?.findIndex(name => text === name || text === name.slice(0, 3)) ?? -1;
  if (index >= 0) return min + index;
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  const orName = names === undefined ? "" : ` or a name such as "${names[1]?.slice(0, 3)}"`;
  return reject(`${quoted(text)} is not a number from ${min} to ${max}${orName}`);
}
