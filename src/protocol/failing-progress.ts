/** The progress with which a partition's owner reports that its function keeps failing. */

const FAILING = /^failing for (\d{1,9}) s: /;

export const failingProgress = (forMs: number, error: string): string =>
  `failing for ${Math.floor(forMs / 1_000)} s: ${error}`;

/** Returns null for any other progress. */
export function failureIn(progress: string): { forMs: number; error: string } | null {
  const [start, seconds] = FAILING.exec(progress) ?? [];
  if (start === undefined) return null;
  return { forMs: 1_000 * Number(seconds), error: progress.slice(start.length) };
}
