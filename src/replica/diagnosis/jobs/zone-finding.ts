/** Reports a job whose times depend on which rules for its time zone are used. */
import {
  CronError,
  cronTimetable,
  everyTimetable,
  firstDisagreement,
  rulesOf,
} from "../../../cron/index.js";
import type { Job, Schedule } from "../../../state/index.js";
import { timeText } from "../../features/jobs/run-texts.js";
import { command, type Finding, type Moment } from "../findings/finding.js";
import type { RuleSource, ZoneConflict } from "../members/zone-conflicts.js";

/** A difference that is further away is only a notice, because a routine update may remove it. */
const WARN_BEFORE_MS = 30 * 86_400_000;

function differingTimes({ cron, everyMs }: Schedule, { sources, differences }: ZoneConflict) {
  const timetableBy = ({ offsets }: RuleSource) =>
    cron === "" ? everyTimetable(everyMs, rulesOf(offsets)) : cronTimetable(cron, rulesOf(offsets));
  try {
    return firstDisagreement(timetableBy(sources[0]), timetableBy(sources[1]), differences);
  } catch (error) {
    // Another finding reports a schedule that this node cannot evaluate.
    if (error instanceof CronError) return null;
    throw error;
  }
}

export function zoneRulesFinding(moment: Moment, { name, definition }: Job): Finding | null {
  let notice: Finding | null = null;
  for (const conflict of moment.zoneConflicts?.(definition.tz) ?? []) {
    const times = differingTimes(definition, conflict);
    if (times === null) continue;
    const { sources, consequence, advice, isHarmless } = conflict;
    const isUrgent = !isHarmless && Math.min(...times) < moment.wallMs + WARN_BEFORE_MS;
    const finding: Finding = {
      kind: "job",
      name,
      code: "zone-rules",
      waitingCount: 0,
      advice,
      severity: isUrgent ? "warning" : "notice",
      cause: `The rules for ${definition.tz} differ. A run is due at ${timeText(times[0])} according to ${sources[0].text}, but at ${timeText(times[1])} according to ${sources[1].text}. ${consequence}`,
      ...command(moment, "job", "show", name),
    };
    if (isUrgent) return finding;
    notice ??= finding;
  }
  return notice;
}
