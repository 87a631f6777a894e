/**
 * Parses JSON that contains 64-bit integers, such as lease ids. `JSON.parse` rounds integers above
 * 2^53, and gives access to the original digits only in Node 21 and later. Long integers are
 * therefore quoted before parsing, with a marker that distinguishes them from real strings.
 *
 * A parser library is not used because it would take 20 times as long. Parsing a 3 MB body with a
 * library would noticeably delay all other clients.
 */

/**
 * The marker in its escaped and decoded forms. If a client sent a string that begins with the
 * marker, the only effect would be that the string is treated as a number.
 */
const [MARK_IN_JSON, MARK] = ["\\u0000int64:", "\u0000int64:"];
/** Matches integers of 16 or more digits. `JSON.parse` handles shorter integers exactly. */
const LONG_INTEGER = /(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/** Throws a `SyntaxError`, as `JSON.parse` does. */
export function parseExactly(text: string): unknown {
  return JSON.parse(/\d{16}/.test(text) ? marked(text) : text);
}

/**
 * Parses a sequence of JSON objects, separated by optional whitespace. Streaming methods receive
 * their requests in this form over HTTP/1.1.
 */
export function parseAll(text: string, maxValues = Number.POSITIVE_INFINITY): readonly unknown[] {
  const values: unknown[] = [];
  let [begin, depth] = [0, 0];
  for (let at = 0; at < text.length; ) {
    const character = text[at];
    if (character === '"') {
      at = endOfString(text, at);
      continue;
    }
    at += 1;
    if (character === "{") depth += 1;
    else if (character === "}") depth -= 1;
    if (character !== "}" || depth > 0) continue;
    if (values.length === maxValues)
      throw new RangeError(`limit of ${maxValues} requests in one body exceeded`);
    values.push(parseExactly(text.slice(begin, at)));
    begin = at;
  }
  if (text.slice(begin).trim() !== "") values.push(parseExactly(text.slice(begin)));
  return values;
}

/** Returns the digits of an integer that was marked by `parseExactly`, or null for other values. */
export const exactInteger = (value: unknown): string | null =>
  typeof value === "string" && value.startsWith(MARK) ? value.slice(MARK.length) : null;

function marked(text: string): string {
  const parts: string[] = [];
  let at = 0;
  while (at < text.length) {
    const quote = text.indexOf('"', at);
    const end = quote < 0 ? text.length : quote;
    parts.push(text.slice(at, end).replace(LONG_INTEGER, `"${MARK_IN_JSON}$&"`));
    at = quote < 0 ? end : endOfString(text, quote);
    parts.push(text.slice(end, at));
  }
  return parts.join("");
}

/** Returns the index after the closing quote of the string that begins at `from`. */
function endOfString(text: string, from: number): number {
  for (let quote = text.indexOf('"', from + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - 1 - backslashes] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return text.length;
}
