/** Formats thrown values, which need not be errors. */

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** Includes the stack trace, if there is one. */
export const detailOf = (error: unknown): string =>
  (error instanceof Error && error.stack) || String(error);

const MAX_CAUSES = 8;

/** Returns whether `error` or one of its causes matches. */
export function isCausedBy(error: unknown, matches: (error: unknown) => boolean): boolean {
  let one = error;
  for (let depth = 0; depth < MAX_CAUSES && one !== undefined; depth += 1) {
    if (matches(one)) return true;
    one = causeOf(one);
  }
  return false;
}

function causeOf(error: unknown): unknown {
  try {
    return error instanceof Error ? error.cause : undefined;
  } catch {
    return undefined; // A getter that throws must not keep a worker from recording the failure.
  }
}
