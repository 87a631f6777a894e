/**
 * A reference model of Debian's cron. Like the daemon, it wakes up every minute, reads the wall
 * clock, and compares the reading with the last minute that it has handled. It shares no code with
 * the timetables, and reads local times from `Intl` rather than offsets.
 */

export const MINUTE_MS = 60_000;
export const DAY_MS = 86_400_000;
const THREE_HOURS_MS = 180 * MINUTE_MS;

export interface ModelField {
  readonly text: string;
  /** `wall` is the whole reading of the clock, which `L` and `#` need. */
  matches(value: number, wall: Date): boolean;
}

/** Minute, hour, day of month, month, day of week. */
export type ModelCron = readonly [ModelField, ModelField, ModelField, ModelField, ModelField];

/** Each minute of a period, with the reading of the wall clock as a UTC date. */
export type Readings = readonly { readonly ms: number; readonly wall: Date }[];

export function readingsOf(timeZone: string, fromMs: number, untilMs: number): Readings {
  const format = new Intl.DateTimeFormat("sv-SE", {
    timeZone,
    dateStyle: "short",
    timeStyle: "short",
  });
  return Array.from({ length: (untilMs - fromMs) / MINUTE_MS }, (_, minute) => {
    const ms = fromMs + minute * MINUTE_MS;
    return { ms, wall: new Date(`${format.format(ms).replace(" ", "T")}:00Z`) };
  });
}

const isStar = (field: ModelField): boolean => field.text.startsWith("*");

export function matchesDate(day: ModelField, month: ModelField, weekday: ModelField, wall: Date) {
  if (!month.matches(wall.getUTCMonth() + 1, wall)) return false;
  const onDay = day.matches(wall.getUTCDate(), wall);
  const onWeekday =
    weekday.matches(wall.getUTCDay(), wall) || (wall.getUTCDay() === 0 && weekday.matches(7, wall));
  return isStar(day) || isStar(weekday) ? onDay && onWeekday : onDay || onWeekday;
}

const matches = ([minute, hour, day, month, weekday]: ModelCron, wall: Date): boolean =>
  minute.matches(wall.getUTCMinutes(), wall) &&
  hour.matches(wall.getUTCHours(), wall) &&
  matchesDate(day, month, weekday, wall);

/** Returns the instants at which cron starts the job. */
export function startsOf(cron: ModelCron, readings: Readings): number[] {
  const isWildcard = isStar(cron[0]) || isStar(cron[1]);
  const starts: number[] = [];
  let handledMs = Number.NEGATIVE_INFINITY;
  for (const { ms, wall } of readings) {
    const wallMs = wall.getTime();
    if (Math.abs(wallMs - MINUTE_MS - handledMs) >= THREE_HOURS_MS) handledMs = wallMs - MINUTE_MS;
    let isDue = isWildcard && matches(cron, wall);
    while (handledMs < wallMs) {
      handledMs += MINUTE_MS;
      isDue ||= !isWildcard && matches(cron, new Date(handledMs));
    }
    if (isDue) starts.push(ms);
  }
  return starts;
}
