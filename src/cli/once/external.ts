/** Supports `once --cron`, whose runs are started by the system's cron instead of by a worker. */
import { type Client, HoldfastError } from "holdfast-client";
import { CronError, checkZone, cronTimetable, everyTimetable, isoTime } from "../../cron/index.js";
import { defaultAsker } from "../frame/owner.js";
import { followZoneDir, hostZone, whyRulesDiffer } from "../job/host-zone.js";
import type { JobSettings } from "../job/settings.js";
import { scheduleOf } from "../job/tables.js";

/** A scheduler may start the command slightly before the scheduled time. */
const MAX_EARLY_MS = 5_000;
/** A change of the rules rarely moves a run by more than this. */
const MAX_SHIFT_MS = 2 * 3_600_000;
const UNSEEN: ReadonlySet<string> = new Set(["NO_SUCH_JOB", "PERMISSION_DENIED"]);

/** A job may be new, and a role may permit running a job but not inspecting it. */
export function nullIfUnseen(error: unknown): null {
  if (error instanceof HoldfastError && UNSEEN.has(error.code)) return null;
  throw error;
}

export interface CronStart {
  /** The expression as the user wrote it, because the node's checks need that spelling. */
  readonly cron: string;
  readonly tz: string;
  readonly slot: number;
  /** Not empty if cron, which follows the zone files, has another time for this run. */
  readonly zoneWarning: string;
}

/** Returns the scheduled time for which the command was started. Throws `CronError`. */
export function cronStart(
  cron: string,
  options: { readonly tz?: string; readonly at?: number },
): CronStart {
  followZoneDir();
  const tz = options.tz === undefined ? hostZone() : checkZone(options.tz);
  const atMs = options.at ?? Date.now() + MAX_EARLY_MS;
  const slot = cronTimetable(cron, tz).latest(atMs);
  if (slot === null) throw new CronError(`"${cron}" has no scheduled time before --at`);
  return { cron, tz, slot, zoneWarning: whyRulesDiffer({ cron, tz }, atMs - MAX_SHIFT_MS, atMs) };
}

/**
 * Declares the job as one that another scheduler starts, unless workers have declared it. Such a
 * declaration would switch off their retries and takeovers, even if they are away only briefly.
 * Returns a warning if the workers follow another schedule, and "" otherwise.
 */
export async function declareExternal(
  client: Client,
  job: string,
  { cron, tz, slot }: CronStart,
  { late, overlap = "skip", onAbandon = "reclaim" }: JobSettings,
): Promise<string> {
  const stored = await client.call("job.get", { job, runs: 0 }).catch(nullIfUnseen);
  if (stored?.definition !== undefined && stored.definition.external !== true) {
    const { cron: theirs, everyMs = 0, tz: zone } = stored.definition;
    const timetable =
      theirs === undefined ? everyTimetable(everyMs, zone) : cronTimetable(theirs, zone);
    if (timetable.latest(slot) === slot) return "";
    const schedule = `${scheduleOf(stored.definition)} in ${zone}`;
    return (
      `the job's workers follow another schedule (${schedule}), so the job may run twice; ` +
      "use holdfast job run --at to repeat one of their times, or holdfast job forget if the " +
      "workers have been retired"
    );
  }
  const settings = { overlap, onAbandon, ...(late === undefined ? {} : { lateMs: late }) };
  const who = { external: true, ifAbsent: stored?.definition === undefined, by: defaultAsker() };
  await client.call("job.define", { job, cron, tz, ...settings, ...who });
  return "";
}

/** Explains a rejected claim. A lost race or a pause is not notable, so cron sends no email. */
export async function whyNotStarted(client: Client, job: string, slot: number) {
  const found = await client
    .call("job.runs", { job, before: slot + 1, limit: 1 })
    .catch(() => null);
  const run = found?.runs.find(each => (each.lastSlot ?? each.slot) >= slot);
  const subject = `the run for ${isoTime(slot)}`;
  const attempt = run?.attempts.at(-1);
  if (found === null) return { message: `${subject} could not be claimed`, isNotable: false };
  if (attempt !== undefined) {
    const message = `${attempt.owner ?? "another host"} claimed ${subject} (${attempt.state})`;
    return { message, isNotable: false };
  }
  if (run?.state === "paused") return { message: "the job is paused", isNotable: false };
  if (run?.state === "skipped")
    return { message: "the previous run is still in progress", isNotable: true };
  return { message: `it is too late to start ${subject}`, isNotable: true };
}
