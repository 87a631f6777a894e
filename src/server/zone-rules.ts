/** Selects this node's rules for time zones, and describes them for the diagnosis. */
import { builtInRules, CronError, checkZone, comingYear, rulesInUse } from "../cron/index.js";
import type { ZoneOffsets, ZoneReport } from "../replica/index.js";
import { BUILT_IN_RELEASE, useZoneFiles, ZoneDirectory } from "../zoneinfo/index.js";
import { refuse } from "./configuration-error.js";

/** The files are read again after this time, so that an update of tzdata is noticed. */
const FRESH_MS = 30_000;
/** Examining a zone takes about a millisecond. The remaining zones wait for the next report. */
const ZONES_PER_REPORT = 8;

export type DescribeZones = (zones: ReadonlySet<string>, wallMs: number) => ZoneReport;

/** `path` is the value of `--zone-dir`, which applies to the whole process. */
export function setUpZoneRules(path: string | null): DescribeZones {
  if (path === null) return zoneDescriber(ZoneDirectory.ofSystem(), false);
  try {
    useZoneFiles(path);
  } catch (error) {
    if (error instanceof CronError) refuse("zone-dir", error.message);
    throw error;
  }
  return zoneDescriber(new ZoneDirectory(path), true);
}

/** Returns null for a zone that another member has accepted but this version of Node.js lacks. */
function examine(directory: ZoneDirectory, tz: string, wallMs: number): ZoneOffsets | null {
  try {
    const file = directory.rules(checkZone(tz));
    return {
      used: comingYear(rulesInUse(tz), wallMs),
      builtIn: comingYear(builtInRules(tz), wallMs),
      file: file === null ? null : comingYear(file, wallMs),
    };
  } catch (error) {
    if (error instanceof CronError) return null;
    throw error;
  }
}

function zoneDescriber(directory: ZoneDirectory, usesFiles: boolean): DescribeZones {
  const examined = new Map<string, { atMs: number; offsets: ZoneOffsets | null }>();
  let filesRelease = "";
  return (wanted, wallMs) => {
    for (const tz of examined.keys()) if (!wanted.has(tz)) examined.delete(tz);
    const ageMs = (tz: string): number => Math.abs(wallMs - (examined.get(tz)?.atMs ?? 0));
    const stale = [...wanted]
      .filter(tz => ageMs(tz) >= FRESH_MS)
      .sort((a, b) => ageMs(b) - ageMs(a));
    if (stale.length > 0) filesRelease = directory.release();
    for (const tz of stale.slice(0, ZONES_PER_REPORT))
      examined.set(tz, { atMs: wallMs, offsets: examine(directory, tz, wallMs) });
    const zones = new Map<string, ZoneOffsets>();
    for (const [tz, { offsets }] of examined) if (offsets !== null) zones.set(tz, offsets);
    return { usesFiles, builtInRelease: BUILT_IN_RELEASE, filesRelease, zones };
  };
}
