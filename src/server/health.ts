/** Collects the information about this process that is needed to diagnose problems. */
import { getHeapSpaceStatistics } from "node:v8";
import type { FreeSpace, ReadHealth } from "../replica/index.js";
import { heapBytes, oldGenerationBytes } from "./heap.js";
import type { ExpiryReports } from "./tls/expiry-reports.js";
import type { DescribeZones } from "./zone-rules.js";

const RECENT_MS = 60_000;

/** Remembers when the memory budget for clients last rejected or evicted something. */
export class MemoryShortage {
  #lastMs = Number.NEGATIVE_INFINITY;

  readonly record = (): void => {
    this.#lastMs = performance.now();
  };

  get isRecent(): boolean {
    return performance.now() - this.#lastMs < RECENT_MS;
  }
}

export const healthOf =
  (
    freeSpace: () => FreeSpace,
    certificates: ExpiryReports["health"],
    describeZones: DescribeZones,
    shortage: MemoryShortage,
    data?: { readonly isMissing: boolean },
  ): ReadHealth =>
  (zones, wallMs) => {
    const zoneRules = describeZones(zones, wallMs);
    return {
      ...freeSpace(),
      isDataMissing: data?.isMissing === true,
      zoneRules,
      isShortOfMemory: shortage.isRecent,
      ...certificates(),
      heapUsedBytes: oldGenerationBytes(getHeapSpaceStatistics()),
      heapLimitBytes: heapBytes(),
    };
  };
