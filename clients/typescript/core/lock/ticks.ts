/**
 * Computes the tick of a job for a given time. A run is identified by the start of its tick, in
 * milliseconds since 1970, so all hosts must compute the same value. Ticks are counted in UTC or in
 * a time zone. In a time zone, a daily tick lasts 23 or 25 hours when the clocks change, as in
 * cron.
 */

const DAY_MS = 86_400_000;
const SECOND_MS = 1_000;

/** The default time zone, which has no daylight saving changes. */
const UTC = "UTC";

const formats = new Map<string, Intl.DateTimeFormat>();

function formatFor(zone: string): Intl.DateTimeFormat {
  let format = formats.get(zone);
  if (format === undefined) {
    format = new Intl.DateTimeFormat("en-US", {
      timeZone: zone,
      hourCycle: "h23",
      year: "numeric",
      month: "numeric",
      day: "numeric",
      hour: "numeric",
      minute: "numeric",
      second: "numeric",
    });
    formats.set(zone, format);
  }
  return format;
}

/**
 * Returns the zone's `Intl` name, or null if it is unknown. `local` means this machine's zone.
 *
 * @internal
 */
export function zoneNamed(text: string): string | null {
  const zone = text.toLowerCase() === "local" ? undefined : text;
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: zone }).resolvedOptions().timeZone;
  } catch {
    return null;
  }
}

/** How far the clocks of `zone` are ahead of UTC at `ms`. */
function offsetMs(zone: string, ms: number): number {
  if (zone === UTC) return 0;
  const wholeMs = Math.floor(ms / SECOND_MS) * SECOND_MS;
  const parts = formatFor(zone).formatToParts(wholeMs);
  const of = (type: string): number => Number(parts.find(part => part.type === type)?.value);
  const shown = Date.UTC(of("year"), of("month") - 1, of("day"), of("hour"), of("minute"));
  return shown + of("second") * SECOND_MS - wholeMs;
}

const floor = (ms: number, everyMs: number): number => Math.floor(ms / everyMs) * everyMs;

/** The start of the tick that contains `nowMs`. */
export function tickAt(nowMs: number, everyMs: number, zone = UTC): number {
  const localMs = floor(nowMs + offsetMs(zone, nowMs), everyMs);
  // The local time `localMs` occurred once, twice (if the clocks were set back) or never (if they
  // were set forward). This code assumes at most one clock change within a day of `localMs`.
  const offsets = [offsetMs(zone, localMs - DAY_MS), offsetMs(zone, localMs + DAY_MS)];
  const begins = offsets
    .map(offset => localMs - offset)
    .filter(beginMs => beginMs + offsetMs(zone, beginMs) === localMs);
  const [first = localMs - (offsets[0] ?? 0), second = first] = begins;
  // When the clocks are set back, the repeated hour counts as two hourly ticks. A tick that is
  // longer than an hour is extended instead.
  return second - first >= everyMs && second <= nowMs ? second : first;
}

/**
 * Returns the tick for a call that is made at `nowMs` without an explicit time. Timers fire
 * slightly early and clocks differ, so a call within 1 % of `everyMs` (1 s at most) before a tick
 * counts for that tick. The result is then later than `nowMs`, and the caller must wait for it.
 */
export function tickOfCall(nowMs: number, everyMs: number, zone = UTC): number {
  return tickAt(nowMs + Math.min(everyMs / 100, SECOND_MS), everyMs, zone);
}
