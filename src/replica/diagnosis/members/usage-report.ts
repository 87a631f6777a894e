/** The part of a node's report that describes backups and rejected logins. */
import type { Reader, Writer } from "../../../base/codec.js";

/** Enough for more than two weeks of hourly backups. */
export const MAX_BACKUP_TIMES = 400;

export interface UsageReport {
  /** See `BackupTimes`. */
  readonly backupTimesMs?: readonly number[];
  /** See `RejectedLogins`. */
  readonly rejectedLogins?: number;
}

export function writeUsageReport(to: Writer, report: UsageReport): void {
  const { backupTimesMs = [], rejectedLogins = 0 } = report;
  to.count(backupTimesMs.length);
  for (const atMs of backupTimesMs) to.count(atMs);
  to.count(rejectedLogins);
}

export function readUsageReport(from: Reader): UsageReport {
  const length = from.items("backups", MAX_BACKUP_TIMES);
  const backupTimesMs = Array.from({ length }, () => from.count("backupMs"));
  return { backupTimesMs, rejectedLogins: from.count("rejectedLogins") };
}
