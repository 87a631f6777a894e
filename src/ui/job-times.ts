/** Formats the schedule of a job, and converts times to and from the job's zone. */
import { isSlotTime, type WireResultOf } from "holdfast-protocol";
import { numberText, shown, type Text } from "./words.js";

export type Job = WireResultOf<"job.list">["jobs"][number];
export type Run = Job["lastRuns"][number];
export type Definition = NonNullable<Job["definition"]>;

/** A job's name and zone. A job without a definition has no zone, and uses the browser's. */
export interface ZonedJob {
  readonly name: Text;
  readonly tz: string | undefined;
}

export const zoned = ({ job, definition }: Job): ZonedJob => ({ name: job, tz: definition?.tz });

/** A scheduled time, or the consecutive times that one record covers. */
export type Times = Pick<Run, "slot" | "lastSlot">;

const DAY_MS = 86_400_000;
const UNITS = [
  [DAY_MS, "d"],
  [3_600_000, "h"],
  [60_000, "min"],
] as const;

/** Uses the largest unit that is exact, because a rounded interval would misstate the schedule. */
function intervalText(ms: number): string {
  const [unitMs, unit] = UNITS.find(([size]) => ms % size === 0) ?? [1_000, "s"];
  return `${ms / unitMs} ${unit}`;
}

export const scheduleText = ({ cron, everyMs = 0 }: Definition): string =>
  cron === undefined ? `every ${intervalText(everyMs)}` : shown(cron);

const formats = new Map<string | undefined, Intl.DateTimeFormat>();

/** Falls back to the browser's zone if it does not know `timeZone`. The text names the zone. */
function createFormat(timeZone: string | undefined): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat("en-GB", {
      weekday: "short",
      year: "numeric",
      month: "2-digit",
      day: "2-digit",
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
      timeZone,
      timeZoneName: "short",
    } as Intl.DateTimeFormatOptions);
  } catch {
    return createFormat(undefined);
  }
}

function formatOf({ tz }: ZonedJob): Intl.DateTimeFormat {
  const format = formats.get(tz) ?? createFormat(tz);
  formats.set(tz, format);
  return format;
}

function partsOf(job: ZonedJob, ms: number): Partial<Record<Intl.DateTimeFormatPartTypes, string>> {
  const parts = formatOf(job).formatToParts(ms);
  return Object.fromEntries(parts.map(({ type, value }) => [type, value]));
}

/** Returns the zone in which the job's times are shown and entered. */
export const zoneName = (job: ZonedJob): string => {
  const { timeZone } = formatOf(job).resolvedOptions();
  // Browsers report some zones by a former name, such as Asia/Calcutta for Asia/Kolkata.
  return timeZone === new Intl.DateTimeFormat().resolvedOptions().timeZone
    ? timeZone
    : (job.tz ?? timeZone);
};

/**
 * Formats a time like `Mon 2027-03-01 03:00 CET`, with seconds unless they are zero. The runs of a
 * job without a definition may be identified by plain numbers.
 */
export function jobTime(job: ZonedJob, ms: number): string {
  if (!isSlotTime(ms)) return numberText(ms);
  const { weekday, year, month, day, hour, minute, second, timeZoneName } = partsOf(job, ms);
  const seconds = second === "00" ? "" : `:${second}`;
  return `${weekday} ${year}-${month}-${day} ${hour}:${minute}${seconds} ${timeZoneName}`;
}

/** Formats the time of a run, or the range of times that a record covers. */
export const runTimes = (job: ZonedJob, { slot, lastSlot = slot }: Times): string =>
  jobTime(job, slot) + (lastSlot === slot ? "" : ` to ${jobTime(job, lastSlot)}`);

const ISO_TIME = /\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{3})?(?:Z|[+-]\d\d:\d\d)/g;

/**
 * Rewrites the ISO times in a node's sentence, so that a view shows all times in one form. Pass
 * `only` if the sentence can quote a run's note, whose own times must stay as they are.
 */
export function withJobTimes(job: ZonedJob, sentence: string, only?: readonly Times[]): string {
  if (job.tz === undefined) return sentence;
  return sentence.replace(ISO_TIME, iso => {
    const ms = Date.parse(iso);
    const isListed = only?.some(({ slot }) => Math.abs(slot - ms) < 1_000) ?? true;
    return isListed && !Number.isNaN(ms) ? jobTime(job, ms) : iso;
  });
}

/** Scheduled times are whole seconds, and the time of a manual run never is. */
export const isManual = ({ tz }: ZonedJob, slot: number): boolean =>
  tz !== undefined && slot % 1_000 !== 0;

/** Names a run in a sentence, such as `the run scheduled for Mon 2027-03-01 03:00 CET`. */
export const runText = (job: ZonedJob, slot: number): string =>
  `the ${isManual(job, slot) ? "manual run of" : "run scheduled for"} ${jobTime(job, slot)}`;

/** Formats a time as the value of a `datetime-local` field, such as `2027-03-01T03:00:00`. */
export function fieldTime(job: ZonedJob, ms: number): string {
  const { year, month, day, hour, minute, second } = partsOf(job, ms);
  return `${year}-${month}-${day}T${hour}:${minute}:${second}`;
}

/**
 * Returns the first and the last millisecond that the value of a `datetime-local` field can mean.
 * If the clocks repeat or skip that time, both readings are covered.
 */
export function spanOfField(job: ZonedJob, value: string): readonly [number, number] {
  const asUtc = (text: string): number => Date.parse(`${text}Z`);
  const wallMs = asUtc(value);
  const readings = [wallMs - DAY_MS, wallMs + DAY_MS].map(
    nearMs => wallMs - (asUtc(fieldTime(job, nearMs)) - nearMs),
  );
  const exact = readings.filter(ms => asUtc(fieldTime(job, ms)) === wallMs);
  const found = exact.length > 0 ? exact : readings;
  return [Math.min(...found), Math.max(...found) + 999];
}
