/**
 * Preloaded into the nodes of `job-history`. After each full garbage collection, it writes the size
 * of the heap to a file in `LIVE_HEAP_FOLDER` that is named after the process ID.
 */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";

const FILE = join(process.env.LIVE_HEAP_FOLDER ?? "", `${process.pid}`);

const isFull = ({ detail }: PerformanceEntry & { readonly detail?: unknown }): boolean =>
  (detail as { readonly kind?: number }).kind === constants.NODE_PERFORMANCE_GC_MAJOR;

if (isMainThread)
  new PerformanceObserver(list => {
    if (!list.getEntries().some(isFull)) return;
    writeFileSync(`${FILE}.new`, `${getHeapStatistics().used_heap_size}`);
    renameSync(`${FILE}.new`, FILE);
  }).observe({ entryTypes: ["gc"] });
