/**
 * Keeps V8's young generation in proportion to a small heap. Node 24 sizes the young generation by
 * the machine's memory, and starts one full collection after another while the young generation
 * would not fit into the free part of the heap. A node with a full state then uses all cores, and
 * can abort with "Ineffective mark-compacts near heap limit".
 *
 * The maximum size is fixed when the process starts, but the factor of growth can still be changed.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

/** A semi-space may have a 16th of the heap, so this heap is enough for the default of 64 MiB. */
const SUFFICIENT_HEAP_BYTES = 1024 * 1024 * 1024;
/** Leaves room for two doublings, because collections are reported an iteration late. */
const GROWS_UP_TO = 1 / 64;

export function limitYoungGeneration(heapBytes: number): void {
  if (heapBytes >= SUFFICIENT_HEAP_BYTES || !process.versions.v8.startsWith("13.")) return;
  let factor = 2;
  const adjust = (): void => {
    const young = getHeapSpaceStatistics().find(space => space.space_name === "new_space");
    if (young === undefined) return;
    const semiSpaceBytes = young.space_used_size + young.space_available_size;
    // V8 shrinks the space of an idle process, which must then be able to grow again.
    const wanted = semiSpaceBytes > GROWS_UP_TO * heapBytes ? 1 : 2;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  adjust();
  new PerformanceObserver(adjust).observe({ entryTypes: ["gc"] });
}
