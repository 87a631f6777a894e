/** Finds the name of the zone that the C library uses, and that `date` therefore shows. */
import { realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { CronError, checkZone, comingYear } from "../cron/index.js";
import { readStart, ZoneDirectory } from "./directory.js";
import {
  candidates,
  hasSameFuture,
  hasSamePast,
  zoneWithFuture,
  zoneWithHistory,
} from "./matching-zone.js";
import { parsePosixRules } from "./posix.js";
import { parseZoneFile } from "./tzif.js";

export interface Host {
  readonly variables: NodeJS.ProcessEnv;
  /** The directory that contains the files `localtime` and `timezone`. */
  readonly etc: string;
  readonly nowMs: number;
}

function known(name: string | undefined): string | null {
  try {
    return checkZone(name?.replace(/^(posix|right)\//, "") ?? "");
  } catch (error) {
    if (error instanceof CronError) return null;
    throw error;
  }
}

/** Returns the zone whose file `path` is or links to, judging by the path alone. */
function nameInPath(path: string): string | null {
  try {
    return known(/^.*\/zoneinfo[^/]*\/(.+)$/.exec(realpathSync(path))?.[1]);
  } catch {
    return null;
  }
}

/** The name in Debian's /etc/timezone is only a hint, because the C library ignores that file. */
const debianName = ({ etc }: Host): string | null =>
  known(readStart(join(etc, "timezone"))?.toString().trim());

/**
 * Returns null if no zone fits. Either Node.js gives the result the system's offsets for the coming
 * year, or the system's file of that name has those offsets and Node.js has another release.
 */
export function localZone(host: Host): string | null {
  const setting = host.variables.TZ?.replace(/^:/, "");
  if (setting === "") return "UTC";
  const directory = ZoneDirectory.ofSystem(host.variables);
  const path =
    setting === undefined ? join(host.etc, "localtime") : resolve(directory.path, setting);
  const file = readStart(path);
  if (file !== null) return zoneOfFile(host, file, known(setting) ?? nameInPath(path));
  if (setting === undefined) return "UTC";
  // In an image without zone files `date` shows UTC for a name, but the name says what is meant.
  return known(setting) ?? zoneOfPosixRules(host, setting);
}

function zoneOfPosixRules(host: Host, text: string): string | null {
  const rules = parsePosixRules(text);
  if (rules === null) return null;
  const offsets = comingYear(rules, host.nowMs);
  return (
    [nameInPath(join(host.etc, "localtime")), debianName(host)].find(
      tz => tz !== null && hasSameFuture(tz, offsets, host.nowMs),
    ) ?? zoneWithFuture(offsets, host.nowMs)
  );
}

/** `name` can be wrong: a mount on /etc/localtime replaces the target of the link, not its name. */
function zoneOfFile(host: Host, file: Buffer, name: string | null): string | null {
  const { nowMs } = host;
  const rules = parseZoneFile(file);
  if (rules === null) return null;
  const offsets = comingYear(rules, nowMs);
  if (name !== null && (hasSameFuture(name, offsets, nowMs) || hasSamePast(name, rules)))
    return name;
  const hint = debianName(host);
  if (hint !== null && hasSameFuture(hint, offsets, nowMs) && hasSamePast(hint, rules)) return hint;
  const directory = ZoneDirectory.ofSystem(host.variables);
  return (
    candidates().find(tz => directory.file(tz)?.equals(file) === true && hasSamePast(tz, rules)) ??
    zoneWithHistory(rules, offsets, nowMs) ??
    zoneWithFuture(offsets, nowMs)
  );
}
