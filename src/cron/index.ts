/** Cron expressions, intervals and time zones, turned into the instants at which a job is due. */

export { builtInRules } from "./built-in-rules.js";
export { firstDisagreement } from "./disagreement.js";
export { CronError } from "./error.js";
export { type Cron, cronWarnings, dialectAdvice, parseCron, whyAmbiguous } from "./expression.js";
export { isoLocalTime, isoTime, offsetText, wholeSecond } from "./iso-time.js";
export {
  comingYear,
  type Difference,
  differences,
  isOlderRelease,
  MAX_SPANS,
  type Offsets,
  rulesOf,
  type Span,
  type ZoneRules,
} from "./offsets.js";
export { scheduledDate } from "./scheduled-date.js";
export { cronTimetable, everyTimetable, type Timetable } from "./timetable.js";
export { offsetAt, rulesInUse, useZoneRules } from "./zone.js";
export { checkZone, zoneNames } from "./zone-name.js";
