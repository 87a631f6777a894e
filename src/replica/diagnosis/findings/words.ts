/** Formats the counts, names and shell commands in findings. */
import {
  COMMAND_FAMILIES,
  errorSummary,
  formatDuration,
  plural,
  shellWord,
} from "holdfast-protocol";
import type { Bytes } from "../../../base/ports.js";

/** Returns `1 item has been waiting` or `2 items have been waiting`. */
export const waiting = (count: number, one: string): string =>
  count === 1 ? `1 ${one} has been waiting` : `${count} ${one}s have been waiting`;

/** Describes the queue of a lock. `waitedMs` is how long its first request has waited. */
export const waitersText = (count: number, waitedMs: number): string =>
  `${waiting(count, "request")} for ${count === 1 ? "" : "up to "}${formatDuration(waitedMs)}.`;

/** Returns a sentence to append to a finding about a queue, or "" if the queue has no groups. */
export const groupsText = (count: number): string =>
  count === 0 ? "" : ` The backlog spans ${plural(count, "group")}.`;

const MAX_SHOWN = 200;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the range is ASCII.
const BEYOND_ASCII = /[^\u0000-\u007f]/g;
/** True for a UTF-8 continuation byte. */
const isInner = (text: string, at: number): boolean => (text.charCodeAt(at) & 0xc0) === 0x80;

/**
 * Shortens user text for use in a sentence. The result is UTF-8, with invalid bytes shown as `?`.
 */
export function shownText(bytes: Bytes, text: string, maxBytes = MAX_SHOWN): string {
  let end = maxBytes;
  while (end > 0 && isInner(text, end)) end--;
  const short = text.length <= maxBytes ? text : `${text.slice(0, end)}...`;
  return bytes.utf8Decode(short) === null ? short.replace(BEYOND_ASCII, "?") : short;
}

/** Like `shownText`, for the error of a queue item. */
export const shownError = (bytes: Bytes, error: string): string =>
  shownText(bytes, errorSummary(error));

/** Like `shownText`, but also keeps the end of a long note, where programs print their error. */
export function shownNote(bytes: Bytes, note: string): string {
  if (note.length <= 2 * MAX_SHOWN)
    return bytes.utf8Decode(note) === null ? note.replace(BEYOND_ASCII, "?") : note;
  let from = note.length - MAX_SHOWN;
  while (isInner(note, from)) from++;
  return `${shownText(bytes, note)} ${shownText(bytes, note.slice(from))}`;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const CONTROL = /[\u0000-\u001f\u007f]/;

const OPTION = /^--[a-z-]+$/;

/**
 * Returns a shell command line, or null if it would not do what it says. `words` are the command,
 * the name that it acts on, and further arguments. A name that begins with a dash would be read as
 * an option even in quotes, and could redirect the command to another server.
 */
export function commandText(bytes: Bytes, words: readonly string[]): string | null {
  const nameAt = COMMAND_FAMILIES.has(words[0] ?? "") ? 2 : 1;
  if (words.some((word, at) => word.startsWith("-") && (at <= nameAt || !OPTION.test(word))))
    return null;
  if (words.some(word => CONTROL.test(word) || bytes.utf8Decode(word) === null)) return null;
  return ["holdfast", ...words.map(shellWord)].join(" ");
}

/** Names a holder by its owner or, if it has no owner, by its lease. */
export function ownerText(bytes: Bytes, owner: string, lease: string): string {
  if (owner !== "") return shownText(bytes, owner);
  return lease === "" ? "its holder" : `lease ${lease}`;
}
