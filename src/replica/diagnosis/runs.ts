/** Recognizes the locks that represent runs of jobs, and formats slots that are timestamps. */

const RUN = /^(.+)\/\d{20}$/s;
const DAY_MS = 86_400_000;
/** The start of the year 2000. A slot with a smaller number is not treated as a timestamp. */
const EARLIEST_MS = 10_957 * DAY_MS;
/** The end of the year 9999. */
const LATEST_MS = 2_932_896 * DAY_MS;

/** Returns the job that this lock belongs to, or null for an ordinary lock. */
export const runOfLock = (name: string): string | null => RUN.exec(name)?.[1] ?? null;

/** By convention, a slot is the time for which the run was scheduled. */
export const isTime = (slot: number): boolean => slot >= EARLIEST_MS && slot <= LATEST_MS;

const two = (number: number): string => String(number).padStart(2, "0");

/** Formats a time like `2026-03-01T12:05:00Z`. */
export function timeText(ms: number): string {
  const seconds = Math.floor((ms % DAY_MS) / 1_000);
  const time = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60, seconds % 60];
  return `${dateText(Math.floor(ms / DAY_MS))}T${time.map(two).join(":")}Z`;
}

/**
 * Returns the Gregorian date `days` days after 1970-01-01. Years start in March here, so that a
 * leap day is the last day of the year. The month lengths then repeat (31, 30, 31, 30, 31) every
 * 153 days.
 */
function dateText(days: number): string {
  const shifted = days + 719_468; // days since 1 March of the year 0
  const era = Math.floor(shifted / 146_097); // an era is 400 years
  const day = shifted % 146_097;
  const year = Math.floor(
    (day - Math.floor(day / 1_460) + Math.floor(day / 36_524) - Math.floor(day / 146_096)) / 365,
  );
  const dayOfYear = day - (365 * year + Math.floor(year / 4) - Math.floor(year / 100));
  const month = Math.floor((5 * dayOfYear + 2) / 153);
  const dayOfMonth = dayOfYear - Math.floor((153 * month + 2) / 5) + 1;
  const isNextYear = month >= 10;
  return [
    String(era * 400 + year + (isNextYear ? 1 : 0)).padStart(4, "0"),
    two(isNextYear ? month - 9 : month + 3),
    two(dayOfMonth),
  ].join("-");
}
