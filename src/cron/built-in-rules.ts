/** The rules for time zones that come with Node.js, read from `Intl`. */

import { BoundedCache } from "./bounded-cache.js";
import { SECOND_MS } from "./calendar.js";
import type { ZoneRules } from "./offsets.js";
import { checkZone } from "./zone-name.js";

const MAX_CACHED_ZONES = 1_024;
const zones = new BoundedCache<string, ZoneRules>(MAX_CACHED_ZONES);

export const UTC_RULES: ZoneRules = () => 0;

/** Throws `CronError` for an invalid name. */
export const builtInRules = (tz: string): ZoneRules =>
  zones.get(checkZone(tz), timeZone => {
    if (timeZone === "UTC") return UTC_RULES;
    const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    return ms => offsetIn(format.format(ms));
  });

/** Parses the end of a text such as "3/28/2027, GMT+02:00". A zero offset may be just "GMT". */
function offsetIn(text: string): number {
  const match = /GMT([+\-\u2212])(\d+):(\d+)(?::(\d+))?/.exec(text);
  if (match === null) return 0;
  const [, sign, hours, minutes, seconds = 0] = match;
  const size = (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)) * SECOND_MS;
  return sign === "+" ? size : 0 - size;
}
