/** The progress notes with which holders report that their functions fail. */

const FAILING = /^failing for (\d{1,9}) s: /;

/** A partition's owner keeps its lock between the calls, so it reports the whole series. */
export const failingProgress = (forMs: number, error: string): string =>
  `failing for ${Math.floor(forMs / 1_000)} s: ${error}`;

/** Returns null for any other progress. */
export function failureIn(progress: string): { forMs: number; error: string } | null {
  const [start, seconds] = FAILING.exec(progress) ?? [];
  if (start === undefined) return null;
  return { forMs: 1_000 * Number(seconds), error: progress.slice(start.length) };
}

const HOLDER_FAILED = "the holder failed: ";

/** The last note of a holder that releases its lock because its work has failed. */
export const failedHoldProgress = (error: string): string => HOLDER_FAILED + error;

/** Returns the holder's error, or null for any other progress. */
export const holdErrorIn = (progress: string): string | null =>
  progress.startsWith(HOLDER_FAILED) ? progress.slice(HOLDER_FAILED.length) : null;
