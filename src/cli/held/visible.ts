/** Control and format characters, spaces other than U+0020, and letters that are drawn blank. */
const INVISIBLE = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;
const NAMED: Readonly<Record<string, string>> = { "\r": "\\r", "\n": "\\n", "\t": "\\t" };

/** Writes invisible characters as escapes, such as `\r` or `\u{a0}` for a no-break space. */
export const visible = (text: string): string =>
  text.replace(INVISIBLE, one => NAMED[one] ?? `\\u{${one.codePointAt(0)?.toString(16)}}`);
