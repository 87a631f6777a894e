/**
 * The format of an item's error if its worker stores details. A summary with the error's type and
 * causes is followed by the marker, and then by stack frames. All clients write this marker.
 */
import { maskSecrets } from "./secrets.js";

export const STACK_MARKER = "\n--- stack ---\n";

/** Returns an error without the marker unchanged, even if it has several lines. */
export const withoutStack = (error: string): string => error.split(STACK_MARKER, 1)[0] ?? "";

/** Returns the error without a marker that no frames follow. */
export const withoutEmptyStack = (error: string): string =>
  error.endsWith(STACK_MARKER) ? withoutStack(error) : error;

/** A client's cut in a long message can separate a secret from the text that identifies it. */
const AROUND_CUT = /(?<![^ ])[^ ]* \.\.\. .*?(?=; caused by |$)/gs;

/** Clients replace the line breaks of a message, by which `maskSecrets` recognizes a key. */
const KEY_IN_ONE_LINE = /(?<=PRIVATE KEY----- )[A-Za-z0-9+/= ]{3,}/g;

/**
 * Returns the error for readers who may not read items. The details of an error lose their frames,
 * and the secrets that its causes may contain.
 */
export function errorSummary(error: string): string {
  const summary = withoutStack(error);
  // A node without room keeps only the start of an error, which cuts the marker off.
  const hasDetails = summary !== error || /; caused by .*\.\.\.$/s.test(error);
  if (!hasDetails) return error;
  return maskSecrets(summary.replace(AROUND_CUT, "...").replace(KEY_IN_ONE_LINE, "***"));
}
