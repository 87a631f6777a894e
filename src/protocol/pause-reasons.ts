/**
 * The reason with which `holdfast cron` pauses a job whose line has left the crontab. Hosts and
 * nodes recognize such a pause by this text, so it must never change.
 */
export const REMOVED_LINE = "its line was removed from the crontab";

/** Replaces the advice to repeat a run, because no host runs the job of a removed line. */
export const REMOVED_LINE_ADVICE =
  "The job's crontab line was edited or removed, so the job cannot run. If the work is still needed, find the line's new job with holdfast job list, and start it with holdfast job run, without --at.";
