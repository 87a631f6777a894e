/** Formats counts, positions and shell words for the messages of nodes and the command line. */

/** Returns text such as "1 run" or "3 runs". */
export const plural = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Formats a position as 1st, 2nd, 3rd, 4th and so on. */
export function ordinal(position: number): string {
  const tens = position % 100;
  const suffix = tens > 10 && tens < 14 ? "th" : (["th", "st", "nd", "rd"][position % 10] ?? "th");
  return `${position}${suffix}`;
}

/** A leading `=` is not plain, because zsh expands `=name` to the path of a program. */
const PLAIN_WORD = /^(?!=)[\w./:@%+=,-]+$/;

/** Quotes `word` if necessary, so that a POSIX shell reads it as one unchanged argument. */
export const shellWord = (word: string): string =>
  PLAIN_WORD.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
