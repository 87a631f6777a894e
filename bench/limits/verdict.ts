/** The bound on one event-loop iteration. */

/** The bound is 100 ms on a 2 GHz core, which is 75 ms on the machine of `REFERENCE_MS`. */
const BOUND_MS = 75;
/** The CPU time of `referenceMs` on that machine. */
const REFERENCE_MS = 24;
/**
 * An extrapolation also multiplies the fixed costs and the noise, so it fails only beyond this
 * multiple of the bound. The run at full scale has no such allowance.
 */
const EXTRAPOLATION_ERROR = 2;
/** A garbage collection or cold code can take this long, so a shorter time never fails. */
const NOISE_MS = 15;
/** Even garbage collection may not make an iteration longer than limits.md states. */
const WITH_GC_MS = 300;

/** Returns the CPU time of a fixed amount of allocating, hashing and sorting. */
function referenceMs(): number {
  const before = process.cpuUsage();
  const map = new Map<string, number>();
  for (let n = 0; n < 30_000; n++) map.set(`key/${(n * 7_919) % 30_011}`, n);
  [...map.keys()].sort();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** Returns how much slower this machine is at the moment. A faster machine gets no lower bound. */
export function slowness(): number {
  const [, , median = 0] = Array.from({ length: 5 }, referenceMs).sort((a, b) => a - b);
  return Math.max(1, median / REFERENCE_MS);
}

/** Returns the factor for the time of a single request at this share of the limits. */
export const growthAt = (scale: number): number =>
  Math.min(Math.max(1, 1 / scale / EXTRAPOLATION_ERROR), BOUND_MS / NOISE_MS);

/** From best to worst. `gc` means that only garbage collection made a row exceed the bound. */
export const VERDICTS = ["ok", "gc", "FAILED"] as const;
export type Verdict = (typeof VERDICTS)[number];

/** `withoutGcMs` is the longest iteration if garbage collection is not counted. */
export function verdictOf(ms: number, withoutGcMs = ms): Verdict {
  if (ms <= BOUND_MS) return "ok";
  if (withoutGcMs <= BOUND_MS && ms <= WITH_GC_MS) return "gc";
  return "FAILED";
}
