/**
 * Waits for conditions, with a time limit and a named error: the only way in which tests here wait.
 */

export const pauseMs = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms));

/**
 * Between two questions. A longer wait is asked about less often, since each question may cost a
 * request, and at its end a few milliseconds matter less.
 */
const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [10, 250];
const PAUSE_SHARE = 1 / 20;

/**
 * Calls `ask` until the result is neither undefined, null nor false, and returns it; fails after
 * `limitMs`. An exception in `ask` counts as "not yet" and is reported at the limit.
 */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | null | false> | T | undefined | null | false,
  limitMs = 60_000,
): Promise<T> {
  const begunMs = performance.now();
  let trouble: unknown;
  for (;;) {
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== null && answer !== false) return answer;
      trouble = undefined;
    } catch (error) {
      trouble = error;
    }
    const waitedMs = performance.now() - begunMs;
    if (waitedMs > limitMs) {
      throw new Error(`waited ${limitMs} ms in vain for ${what}`, { cause: trouble });
    }
    await pauseMs(Math.min(Math.max(waitedMs * PAUSE_SHARE, MIN_PAUSE_MS), MAX_PAUSE_MS));
  }
}
