/** Collects the information about this process that is needed to diagnose problems. */
import { getHeapStatistics } from "node:v8";
import type { NodeHealth } from "../replica/index.js";

/** `freeDiskBytes` returns null while the amount of free disk space is unknown. */
export const healthOf =
  (freeDiskBytes: () => number | null, certificateEnds: () => Record<string, number>) =>
  (): NodeHealth => {
    const { used_heap_size: heapUsedBytes, heap_size_limit: heapLimitBytes } = getHeapStatistics();
    const free = freeDiskBytes();
    const disk = free === null ? {} : { freeDiskBytes: free };
    return { ...disk, certificateEnds: certificateEnds(), heapUsedBytes, heapLimitBytes };
  };
