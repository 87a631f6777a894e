/**
 * JSON with integers of 64 bits, such as the ids of leases. `JSON.parse` rounds them above 2^53,
 * and gives access to their digits only from Node 21 on. So long ones are put into quotes before,
 * behind a mark that tells them from texts. Libraries that parse every character themselves take
 * 20 times as long, which a body of 3 MB would make everybody feel.
 */

/** In JSON and as text. No text of a client begins so, and if one did, it could only stand for a number. */
const [MARK_IN_JSON, MARK] = ["\\u0000int64:", "\u0000int64:"];
/** Shorter ones are exact. */
const LONG_INTEGER = /(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/** Throws a `SyntaxError`, as `JSON.parse` does. */
export function parseExactly(text: string): unknown {
  return JSON.parse(/\d{16}/.test(text) ? marked(text) : text);
}

/**
 * All values in a text, with nothing or white space between them: streams over HTTP/1.1 have their
 * requests one behind the other. Each is an object.
 */
export function parseAll(text: string): readonly unknown[] {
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
    values.push(parseExactly(text.slice(begin, at)));
    begin = at;
  }
  if (text.slice(begin).trim() !== "") values.push(parseExactly(text.slice(begin)));
  return values;
}

/** The digits of an integer that `parseExactly` has found; else null. */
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

/** Behind the closing quote of a string that begins at `from`. */
function endOfString(text: string, from: number): number {
  for (let quote = text.indexOf('"', from + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - 1 - backslashes] === "\\") backslashes += 1;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return text.length;
}
