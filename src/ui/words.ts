/** Formats durations, counts and names. */
import { formatDuration, shellWord } from "holdfast-protocol";

/**
 * Formats a duration that is updated continuously. Milliseconds are not shown, because they would
 * only flicker.
 */
export const durationText = (ms: number): string => (ms < 1_000 ? "0 s" : formatDuration(ms));

const NUMBERS = new Intl.NumberFormat("en");
export const numberText = (count: number): string => NUMBERS.format(count);

/** Formats a count with its noun, such as `1 item` or `1,200 items`. */
export const countText = (count: number, one: string, many: string = `${one}s`): string =>
  `${numberText(count)} ${count === 1 ? one : many}`;

/** Names, owners and values are strings, or bytes if they are not valid UTF-8. */
export type Text = string | Uint8Array;

const hex = (byte: number): string => byte.toString(16).padStart(2, "0");

/**
 * Invisible characters that change the text direction. They are displayed as escapes like
 * `\u{202e}`.
 */
const TURNING = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** Converts text to a displayable string, escaping bytes that are not printable. */
export const shown = (text: Text): string =>
  typeof text === "string"
    ? text.replace(TURNING, one => `\\u{${one.charCodeAt(0).toString(16)}}`)
    : Array.from(text, byte =>
        byte > 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${hex(byte)}`,
      ).join("");

/** The escape sequences with which programs set colors, move the cursor or name the window. */
const TERMINAL_CODE =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|\([A-Z0-9])/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const CONTROL = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g;

const escapeControl = (one: string): string => `\\x${hex(one.charCodeAt(0))}`;

/** Escapes all control characters except tabs and line feeds, and removes nothing. */
export const plainText = (text: Text): string => shown(text).replace(CONTROL, escapeControl);

/**
 * Converts a program's output to plain text. Colors are removed, and other control characters are
 * escaped. A carriage return starts a new line, so that it hides nothing.
 */
export const outputText = (output: string): string =>
  shown(output).replace(TERMINAL_CODE, "").replace(/\r\n?/g, "\n").replace(CONTROL, escapeControl);

/** Formats the optional author and reason of a change, for the end of a sentence. */
export const byText = (by: Text | undefined): string =>
  by === undefined ? "" : ` by ${shown(by)}`;
export const whyText = (why: Text | undefined): string =>
  why === undefined ? "" : `: ${shown(why)}`;

/** Converts text to a string, for use in operations that do not accept bytes. */
export const asText = (text: Text): string => (typeof text === "string" ? text : shown(text));

export const toHex = (bytes: Uint8Array): string => Array.from(bytes, hex).join("");
export const fromHex = (text: string): Uint8Array =>
  Uint8Array.from(text.match(/[0-9a-f]{2}/gi) ?? [], pair => Number.parseInt(pair, 16));

/**
 * Formats a shell command. Returns null if an argument contains characters that cannot be typed, or
 * if it begins with a dash. Even in quotes, such a name would be taken for an option.
 */
export function commandText(...words: readonly Text[]): string | null {
  const typed: string[] = [];
  for (const word of words) {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: terminals act on these.
    if (typeof word !== "string" || /^-|[\u0000-\u001f\u007f]/.test(word)) return null;
    typed.push(shellWord(word));
  }
  return `holdfast ${typed.join(" ")}`;
}

/** Formats a local time of day, such as `14:31`. */
export const clockText = (ms: number): string =>
  new Date(ms).toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit" });

/** Formats a local time with its zone, such as `14:31 CET`, and its date unless it is today. */
export function timeText(ms: number): string {
  const at = new Date(ms);
  const time = at.toLocaleTimeString("en-GB", {
    hour: "2-digit",
    minute: "2-digit",
    timeZoneName: "short",
  });
  const isToday = at.toDateString() === new Date().toDateString();
  return isToday
    ? time
    : `${at.toLocaleDateString("en-GB", { day: "numeric", month: "short" })}, ${time}`;
}

/** Formats a local time to the second, such as `1 Mar 2027, 14:31:05 CET`. */
export const dateTimeText = (ms: number): string =>
  new Date(ms).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "long" });

export const capitalized = (text: string): string => text.replace(/./, one => one.toUpperCase());
