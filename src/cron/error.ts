/** The error for input that does not describe a schedule. */

const MAX_QUOTED_LENGTH = 80;

/** An invalid expression, interval or time zone. The message names the input and the reason. */
export class CronError extends Error {
  override readonly name = "CronError";
}

/** Quotes input for a message, with control characters escaped and long text shortened. */
export function quoted(text: string): string {
  const isLong = text.length > MAX_QUOTED_LENGTH;
  return JSON.stringify(isLong ? `${text.slice(0, MAX_QUOTED_LENGTH)}...` : text);
}
