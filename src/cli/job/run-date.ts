/** Finds the value of HOLDFAST_SCHEDULED_DATE for a worker's run. */
import type { Client, JobRun, ScheduleOptions } from "holdfast-client";
import { builtInRules, CronError, scheduledDate } from "../../cron/index.js";
import type { Announce } from "../held/messages.js";
import { newestRules } from "./host-zone.js";

/**
 * The node sends the date with the claim, because only the node has the rules that the schedule
 * follows. A node that does not know the job's zone omits the date. This host then computes it from
 * the stored definition, or from `declared` if it cannot read the definition, because a script may
 * build a path from the date. Returns "" if the date is unknown.
 */
export async function dateOfRun(
  client: Client,
  run: Pick<JobRun, "job" | "scheduledAt" | "scheduledDate" | "signal">,
  declared: ScheduleOptions,
  announce: Announce,
): Promise<string> {
  if (run.scheduledDate !== undefined) return run.scheduledDate;
  const { job, signal } = run;
  const slot = run.scheduledAt.getTime();
  const stored = await client.call("job.get", { job, runs: 0 }, { signal }).catch(() => null);
  const { formerZone, changedAtMs = 0 } = stored ?? {};
  const { cron, every, tz = "UTC" } = declared;
  const schedule = stored?.definition ?? { cron, everyMs: Number(every), tz };
  const former = formerZone !== undefined && slot <= changedAtMs ? [formerZone.tz] : [];
  try {
    const zones = [...former, schedule.tz].flatMap(name => [builtInRules(name), newestRules(name)]);
    return scheduledDate(slot, schedule, zones);
  } catch (error) {
    if (!(error instanceof CronError)) throw error;
    announce("warning", `HOLDFAST_SCHEDULED_DATE is empty: ${error.message}; upgrade the nodes`);
    return "";
  }
}
