/**
 * The lock names of scheduled runs, as `once` and `schedule()` create them. A name consists of the
 * job's name, a slash, and the slot in twenty digits. By convention, the slot is the start of the
 * tick in Unix milliseconds.
 */
import { isSkippedByClocks } from "holdfast-client";

const RUN = /^(.+)\/(\d{20})$/s;
/** Slots below this value are assumed not to be timestamps. */
const EARLIEST_MS = Date.UTC(2000, 0);
const LATEST_MS = Date.UTC(9999, 11, 31);

/** Returns the name of the lock that a host acquires to claim a run. */
export const runName = (job: string, slot: number): string =>
  `${job}/${String(slot).padStart(20, "0")}`;

/**
 * Returns the prefix that all run names of a job share. The prefix ends in four zeros, because a
 * slot has at most sixteen digits and is padded with zeros to twenty.
 */
export const runPrefix = (job: string): string => `${job}/0000`;

/** Parses the lock name of a run. Returns null for any other name. */
export function runOf(name: string): { readonly job: string; readonly slot: number } | null {
  const [, job, digits] = RUN.exec(name) ?? [];
  const slot = Number(digits);
  return job !== undefined && Number.isSafeInteger(slot) ? { job, slot } : null;
}

/** Returns text such as "2026-03-01T12:05:00Z", or null if the slot is not a timestamp. */
export function tickText(slot: number): string | null {
  if (slot < EARLIEST_MS || slot > LATEST_MS) return null;
  return new Date(slot).toISOString().replace(".000Z", "Z");
}

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
/** The warning starts this many days in advance, which leaves time to change the crontab. */
const WARNED_DAYS = 14;
/** The amounts by which daylight saving time can shift the clocks. */
const SHIFTS_MS = [0, -60, -30, 30, 60].map(minutes => minutes * MINUTE_MS);

/**
 * Returns whether a daylight saving change in the next two weeks will cause the run at this local
 * time to be skipped. Ticks are counted in UTC, while cron uses local time. When the clocks are set
 * forward, two consecutive runs can therefore fall into one tick, and the second run is skipped.
 */
export function willBeMissed(nowMs: number, everyMs: number, zone: string): boolean {
  const clock = new Intl.DateTimeFormat("en-US", {
    timeZone: zone,
    timeStyle: "short",
  });
  const shown = clock.format(nowMs);
  for (let day = 1; day <= WARNED_DAYS; day++) {
    const ms = nowMs + day * DAY_MS;
    const shiftMs = SHIFTS_MS.find(one => clock.format(ms + one) === shown) ?? 0;
    if (isSkippedByClocks(ms + shiftMs, everyMs, zone)) return true;
  }
  return false;
}
