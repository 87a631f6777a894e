/** Reads a directory of zone files, such as the one that the package tzdata installs. */
import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import type { ZoneRules } from "../cron/index.js";
import { parseZoneFile } from "./tzif.js";

/** Real zone files have less than 5 KiB. */
const MAX_FILE_BYTES = 65_536;

/** The release of the time zone database that comes with Node.js, such as "2025c". */
export const BUILT_IN_RELEASE = process.versions.tz ?? "";

/** Returns the start of a regular file, or null. A pipe or a device must not block the caller. */
export function readStart(path: string, maxBytes = MAX_FILE_BYTES): Buffer | null {
  let file: number | null = null;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const stats = fstatSync(file);
    if (!stats.isFile()) return null;
    const bytes = Buffer.alloc(Math.min(stats.size, maxBytes));
    return bytes.subarray(0, readSync(file, bytes));
  } catch {
    return null;
  } finally {
    if (file !== null) closeSync(file);
  }
}

/** Each call reads the files again, so that the caller sees an update of tzdata. */
export class ZoneDirectory {
  constructor(readonly path: string) {}

  /** Returns the directory that the C library uses, which need not exist. */
  static ofSystem(variables: NodeJS.ProcessEnv = process.env): ZoneDirectory {
    return new ZoneDirectory(variables.TZDIR || "/usr/share/zoneinfo");
  }

  /** `tz` must come from `checkZone`, so that it cannot name a file outside the directory. */
  file(tz: string): Buffer | null {
    return readStart(join(this.path, tz));
  }

  /**
   * Returns null if the zone has no valid file. UTC never has one: in a container, the file of that
   * name holds the host's zone if /etc/localtime links to it and is mounted from the host.
   */
  rules(tz: string): ZoneRules | null {
    const file = tz === "UTC" ? null : this.file(tz);
    return file === null ? null : parseZoneFile(file);
  }

  /** Returns the release of the files, such as "2026b", or "" if the directory does not name it. */
  release(): string {
    // macOS and the BSDs have the second file.
    const start =
      readStart(join(this.path, "tzdata.zi"), 64) ?? readStart(join(this.path, "+VERSION"), 64);
    return /^(?:# version )?(\d{4}[a-z])/.exec(start?.toString("latin1") ?? "")?.[1] ?? "";
  }
}
