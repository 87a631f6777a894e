/** Cron expressions, intervals and time zones, turned into the instants at which a job is due. */

export { CronError } from "./error.js";
export { type Cron, parseCron } from "./expression.js";
export { cronTimetable, everyTimetable, type Timetable } from "./timetable.js";
export { checkZone } from "./zone-name.js";
