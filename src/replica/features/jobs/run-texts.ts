/** Formats the times and names of runs for findings. */
import { isSlotTime } from "holdfast-protocol";
import { CronError, isoLocalTime, isoTime, offsetAt, wholeSecond } from "../../../cron/index.js";
import { isManual, type Job } from "../../../state/index.js";

/**
 * Formats a time like `2026-03-01T12:05:00+01:00`, which `holdfast job run --at` accepts. The time
 * is in UTC if this node does not know the zone.
 */
export function timeText(ms: number, tz = "UTC"): string {
  try {
    if (tz !== "UTC" && isSlotTime(ms)) return isoLocalTime(wholeSecond(ms), offsetAt(tz, ms));
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
  }
  return isoTime(wholeSecond(ms));
}

/** Names a run, without an article. Only a job with a definition has a zone and manual runs. */
export function runText(slot: number, job?: Job): string {
  if (!isSlotTime(slot)) return `run numbered ${slot}`;
  const time = timeText(slot, job?.definition.tz);
  return job !== undefined && isManual(slot)
    ? `manual run of ${time}`
    : `run scheduled for ${time}`;
}
