/** Formats text tables with a header, two spaces between columns and no trailing spaces. */

import { columnsOf, startWithin, widthOf } from "./terminal.js";

const GAP = 2;
/** The minimum width of the last column, even in a very narrow terminal. */
const NARROWEST = 8;
/** Other columns shrink until the last column is this wide. */
const SHARE_OF_LAST = 24;

/**
 * Replaces control characters and bidirectional overrides with `?`. If a key or an owner name
 * contained such characters, they could manipulate the terminal or disguise the text.
 */
export function printable(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g, "?");
}

/** Converts a value to text for display. Bytes that are not UTF-8 become U+FFFD. */
export const textOf = (value: unknown): string =>
  value instanceof Uint8Array ? new TextDecoder().decode(value) : String(value ?? "");

/** Returns the terminal's width, or Infinity if standard output is not a terminal. */
export const terminalColumns = (): number => columnsOf(process.stdout);

/** Shortens `text` to at most `width` columns. */
export function cut(text: string, width: number): string {
  return widthOf(text) <= width ? text : `${startWithin(text, Math.max(width - 1, 0))}…`;
}

export interface TableOptions {
  /** The width of the terminal. */
  readonly columns?: number;
  /**
   * If true, cells that do not fit are wrapped. By default the last column is truncated instead,
   * which suits values of arbitrary length.
   */
  readonly isWhole?: boolean;
  /** Colours the text of a cell. `row` counts from 0 and excludes the header. */
  readonly paint?: (cell: string, column: number, row: number) => string;
}

export const table = (...parts: Parameters<typeof tableRows>): string =>
  tableRows(...parts).join("\n");

/**
 * Formats the header and each row as a string. A row's string has several lines if its cells are
 * wrapped.
 */
export function tableRows(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  { columns = terminalColumns(), isWhole = false, paint = cell => cell }: TableOptions = {},
): string[] {
  const all = [head, ...rows].map(row => row.map(printable));
  // A list can have more rows than a call can have arguments.
  const wanted = head.map((_, at) =>
    all.reduce((width, row) => Math.max(width, widthOf(row[at] ?? "")), 0),
  );
  const widths = widthsWithin(wanted, columns, isWhole);
  const last = widths.length - 1;
  return all.map((row, at) => {
    const cells = row.map((cell, column) => {
      const width = widths[column] ?? 0;
      return isWhole ? pieces(cell, width) : [column === last ? cut(cell, width) : cell];
    });
    const height = Math.max(...cells.map(parts => parts.length));
    return Array.from({ length: height }, (_, line) => {
      const shown = cells.map((parts, column) => {
        const text = parts[line] ?? "";
        const gap = column === last ? "" : " ".repeat((widths[column] ?? 0) - widthOf(text));
        return (at === 0 || text === "" ? text : paint(text, column, at - 1)) + gap;
      });
      return shown.join(" ".repeat(GAP)).trimEnd();
    }).join("\n");
  });
}

/**
 * Computes the column widths, giving all remaining space to the last column. If `mayShrink` is
 * true, the widest of the other columns shrink to make room.
 */
function widthsWithin(wanted: readonly number[], columns: number, mayShrink: boolean): number[] {
  const others = wanted.slice(0, -1);
  const ofLast = wanted.at(-1) ?? 0;
  const left = (): number => columns - others.reduce((sum, width) => sum + width + GAP, 0);
  while (mayShrink && left() < Math.min(ofLast, SHARE_OF_LAST)) {
    const widest = Math.max(...others);
    if (widest <= NARROWEST) break;
    others[others.indexOf(widest)] = widest - 1;
  }
  return [...others, Math.min(ofLast, Math.max(left(), NARROWEST))];
}

/**
 * A cell is wrapped after one of these characters, unless wrapping there would leave half of the
 * line empty.
 */
const BREAK = /[ ,/@-](?!.*[ ,/@-])/;

/** Splits `text` into lines of at most `width` columns. */
function pieces(text: string, width: number): string[] {
  const end = startWithin(text, width).length;
  if (end === text.length) return [text];
  // A space at the end of a line is trimmed, so it does not count towards the width.
  const fits = text[end] === " " ? end + 1 : end;
  const behind = text.slice(0, fits).search(BREAK) + 1;
  const at = behind > end / 2 ? behind : end;
  return [text.slice(0, at).trimEnd(), ...pieces(text.slice(at), width)];
}
