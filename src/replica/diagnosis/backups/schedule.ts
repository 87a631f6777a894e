/** Infers a schedule from the times of past backups, and when the next backup is missing. */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const WEEK_MS = 7 * DAY_MS;

/** The number of evenly spaced backups that prove a schedule. */
const SERIES = 4;
/** A series must end in one of this many latest backups, and not too long before the last one. */
const RECENT = 8;
const RECENT_MS = 2 * WEEK_MS;
const MAX_JITTER_MS = 30 * MINUTE_MS;
/** Allows for a slow backup and a change to or from daylight saving time. */
const SLACK_MS = 90 * MINUTE_MS;
/** A longer pause in a frequent schedule was an outage, and not a long weekend. */
const MAX_PAUSE_MS = 4 * DAY_MS + SLACK_MS;

function endsSeries(timesMs: readonly number[], endMs: number, intervalMs: number): boolean {
  const jitterMs = Math.min(intervalMs / 10, MAX_JITTER_MS);
  for (let back = 2; back < SERIES; back++) {
    const expectedMs = endMs - back * intervalMs;
    if (!timesMs.some(atMs => Math.abs(atMs - expectedMs) <= jitterMs)) return false;
  }
  return true;
}

/** Returns the shortest interval of a recent series, or Infinity. Extra backups are ignored. */
function intervalOf(timesMs: readonly number[], lastMs: number): number {
  let shortestMs = Number.POSITIVE_INFINITY;
  for (const endMs of timesMs.slice(-RECENT).filter(atMs => lastMs - atMs <= RECENT_MS)) {
    const beforeMs = timesMs.findLast(
      atMs =>
        atMs < endMs &&
        endMs - atMs <= WEEK_MS + SLACK_MS &&
        endsSeries(timesMs, endMs, endMs - atMs),
    );
    if (beforeMs !== undefined) shortestMs = Math.min(shortestMs, endMs - beforeMs);
  }
  return shortestMs;
}

/** Returns how long the backups paused after the time `thenMs`, or 0 if that is unknown. */
function pauseAfter(timesMs: readonly number[], thenMs: number): number {
  const next = timesMs.findIndex(atMs => atMs > thenMs + SLACK_MS);
  const [fromMs, toMs] = [timesMs[next - 1], timesMs[next]];
  if (fromMs === undefined || toMs === undefined || toMs - fromMs > MAX_PAUSE_MS) return 0;
  return toMs - Math.max(fromMs, thenMs);
}

/** Whether it is Saturday in some time zone, from Friday 10:00 to Sunday 12:00 UTC. */
function isSaturdaySomewhere(wallMs: number): boolean {
  // The Unix epoch began on a Thursday.
  const hours = (wallMs % WEEK_MS) / HOUR_MS;
  return hours >= 24 + 10 && hours < 3 * 24 + 12;
}

/**
 * Returns the time after which a scheduled backup is missing, or null if the backups follow no
 * schedule. `timesMs` is in ascending order.
 */
export function backupDeadlineMs(timesMs: readonly number[]): number | null {
  const [firstMs = 0, lastMs = 0] = [timesMs[0], timesMs.at(-1)];
  const intervalMs = intervalOf(timesMs, lastMs);
  if (intervalMs === Number.POSITIVE_INFINITY) return null;
  // Nights and weekends recur. The second week covers a manual backup on the last weekend.
  const pausesMs = [1, 7, 14].map(days => pauseAfter(timesMs, lastMs - days * DAY_MS));
  // A new schedule has not shown yet whether it skips nights or weekends.
  const dueMs = Math.max(lastMs + Math.max(intervalMs, ...pausesMs), firstMs + DAY_MS);
  const maySkip = lastMs - firstMs < 5 * DAY_MS && isSaturdaySomewhere(dueMs);
  return dueMs + (maySkip ? 2 * DAY_MS : 0) + Math.max(SLACK_MS, intervalMs / 12);
}
