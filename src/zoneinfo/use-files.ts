/** Makes this process evaluate schedules with zone files instead of the rules in Node.js. */
import { CronError, useZoneRules, type ZoneRules, zoneNames } from "../cron/index.js";
import { ZoneDirectory } from "./directory.js";

/**
 * Each file is read only once, so an update of the files moves no schedule until the process
 * restarts. A zone without a valid file keeps its built-in rules. Throws `CronError` if the
 * directory contains no zone at all.
 */
export function useZoneFiles(path: string): void {
  const directory = new ZoneDirectory(path);
  if (!zoneNames().some(tz => directory.rules(tz) !== null))
    throw new CronError(
      `${path} contains no readable zone file such as Europe/Berlin; install the package tzdata, ` +
        "and specify its directory, which is usually /usr/share/zoneinfo",
    );
  const zones = new Map<string, ZoneRules | null>();
  useZoneRules(tz => {
    if (!zones.has(tz)) zones.set(tz, directory.rules(tz));
    return zones.get(tz) ?? null;
  });
}
