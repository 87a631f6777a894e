/** The part of a node's report that describes its disk, beyond the free bytes. */
import type { Reader, Writer } from "../../../base/codec.js";
import type { DiskTrouble } from "../../../log/port/index.js";

/** A measurement of the disk that holds the data directory. A field is absent if it is unknown. */
export interface FreeSpace {
  readonly freeDiskBytes?: number;
  readonly freeInodes?: number;
}

/** Calls `done` once, soon enough for a report even if the disk hangs. */
export type MeasureDisk = (done: (free: FreeSpace) => void) => void;

export type DiskReport = Pick<FreeSpace, "freeInodes"> & DiskTrouble;

const COUNTED = ["freeInodes", "snapshotNeedsBytes", "damagedFiles", "repairedAgoMs"] as const;

export function writeDiskReport(to: Writer, report: DiskReport): void {
  // 0 encodes an absent value.
  for (const name of COUNTED) to.count((report[name] ?? -1) + 1);
}

export function readDiskReport(from: Reader): DiskReport {
  const report: Partial<Record<(typeof COUNTED)[number], number>> = {};
  for (const name of COUNTED) {
    const value = from.count(name);
    if (value > 0) report[name] = value - 1;
  }
  return report;
}
