/** Collects the information about this process that is needed to diagnose problems. */
import { getHeapStatistics } from "node:v8";
import type { ReadHealth } from "../replica/index.js";
import type { DescribeZones } from "./zone-rules.js";

/** `freeDiskBytes` returns null while the amount of free disk space is unknown. */
export const healthOf =
  (
    freeDiskBytes: () => number | null,
    certificateEnds: () => Record<string, number>,
    describeZones: DescribeZones,
  ): ReadHealth =>
  (zones, wallMs) => {
    const { used_heap_size: heapUsedBytes, heap_size_limit: heapLimitBytes } = getHeapStatistics();
    const free = freeDiskBytes();
    const disk = free === null ? {} : { freeDiskBytes: free };
    const zoneRules = describeZones(zones, wallMs);
    return {
      ...disk,
      zoneRules,
      certificateEnds: certificateEnds(),
      heapUsedBytes,
      heapLimitBytes,
    };
  };
