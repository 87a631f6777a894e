/** Line wrapping and colours for terminal output. */
import { styleText } from "node:util";
// Version 4, because later versions use Intl.Segmenter. It slows the start of every command, and
// needs quadratic time for a long value on Node 20.
import stringWidth from "string-width";

type Output = Pick<NodeJS.WriteStream, "isTTY" | "columns">;

/** The width to assume for a terminal that reports 0 because it does not know its width. */
const UNKNOWN_COLUMNS = 80;
/**
 * Text is not wrapped in a terminal narrower than this, because wrapping would not make it easier
 * to read.
 */
const MIN_COLUMNS = 40;
const WIDEST = 100;

/** Returns the terminal's width, or Infinity if the stream is not a terminal. */
export const columnsOf = ({ isTTY, columns }: Output): number =>
  isTTY ? columns || UNKNOWN_COLUMNS : Number.POSITIVE_INFINITY;

const ASCII = /^[ -~]*$/;
/** `string-width` knows only the Latin marks. U+FE0F stays, because it makes an emoji wide. */
const NO_WIDTH = /(?!\ufe0f)[\p{Mn}\p{Me}\u200b]/gu;

/** Returns the number of columns that `text` occupies. Most text is ASCII and needs no lookup. */
export const widthOf = (text: string): number =>
  ASCII.test(text) ? text.length : stringWidth(text.replace(NO_WIDTH, ""));

/** Returns the longest start of `text` that fits into `columns`, without splitting a code point. */
export function startWithin(text: string, columns: number): string {
  if (ASCII.test(text.slice(0, columns + 1))) return text.slice(0, columns);
  let [start, width] = ["", 0];
  for (const character of text) {
    width += widthOf(character);
    if (width > columns) break;
    start += character;
  }
  return start;
}

/**
 * Wraps text between words and prefixes each line with `indent`. Lines that begin with a space are
 * commands for the user to copy, and are not wrapped.
 */
export function wrap(text: string, columns: number, indent = ""): string {
  const width = columns < MIN_COLUMNS ? Number.POSITIVE_INFINITY : columns;
  return text
    .split("\n")
    .map(line => (line.startsWith(" ") ? line : wrapLine(line, width, indent)))
    .join("\n");
}

const ARGUMENT = String.raw` (?:'[^']*'|\\'|[^ '\\])+`;
/**
 * Matches a word, or a whole command within a sentence. If a command were copied with a line break,
 * the shell would run its first part, such as `job stop NAME` without `--requested`.
 */
const UNBROKEN = new RegExp(
  `(?<=^| )(?:\\(?holdfast(?:(?:${ARGUMENT}){1,5}?(?: --[^ ]+(?:(?! --)${ARGUMENT})?)+|(?:${ARGUMENT}){1,3}))?[^ ]*`,
  "g",
);

function wrapLine(text: string, columns: number, indent: string): string {
  // Piped output is not wrapped. In a terminal, the width is capped because long lines are hard to
  // read.
  const width = Number.isFinite(columns) ? Math.min(columns, WIDEST) : columns;
  const lines: string[] = [];
  let line = "";
  for (const word of text.match(UNBROKEN) ?? []) {
    const longer = line === "" ? indent + word : `${line} ${word}`;
    if (!Number.isFinite(width) || widthOf(longer) <= width || line === "") line = longer;
    else {
      lines.push(line);
      line = indent + word;
    }
  }
  return [...lines, line].join("\n");
}

export type Colour = "red" | "yellow" | "green";

/**
 * Returns whether `output` supports colours and the user has not disabled them (see
 * https://no-color.org).
 */
export function hasColours(output: Output, variables: NodeJS.ProcessEnv = process.env): boolean {
  return output.isTTY && !variables.NO_COLOR && variables.TERM !== "dumb";
}

/** Colours text if standard output supports it. */
export const painted = (text: string, colour: Colour): string =>
  hasColours(process.stdout) ? styleText(colour, text) : text;
