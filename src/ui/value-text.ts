/** Formats the value of an item or a key, which can be JSON, other text or bytes. */
import { withoutMark } from "holdfast-protocol";
import { plainText, toHex } from "./words.js";

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
/** Longer JSON is shown as it is stored, because indenting can multiply its length. */
const MAX_INDENTED = 100_000;
const MAX_DEPTH = 16;
const BYTES_PER_LINE = 16;

function isJson(text: string): boolean {
  try {
    JSON.parse(withoutMark(text));
    return true;
  } catch {
    return false;
  }
}

/** Changes only white space. Parsing and printing would round integers above 2^53. */
function indentJson(json: string): string {
  let depth = 0;
  const newLine = (): string => `\n${"  ".repeat(Math.min(depth, MAX_DEPTH))}`;
  const tokens = (json.match(JSON_TOKEN) ?? []).map(token => {
    if (token === "{" || token === "[") {
      depth++;
      return token + newLine();
    }
    if (token === "}" || token === "]") {
      depth--;
      return newLine() + token;
    }
    if (token === ",") return token + newLine();
    return token === ":" ? ": " : token;
  });
  return tokens.join("");
}

/** Indents JSON, and escapes control characters. */
export const formatText = (text: string): string =>
  plainText(text.length <= MAX_INDENTED && isJson(text) ? indentJson(text) : text);

/** Formats bytes as lines with an offset, hexadecimal digits and the printable characters. */
export function formatBytes(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
    const line = bytes.subarray(at, at + BYTES_PER_LINE);
    const digits = toHex(line).replace(/../g, "$& ");
    const letters = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    const offset = at.toString(16).padStart(4, "0");
    lines.push(`${offset}  ${digits.padEnd(3 * BYTES_PER_LINE)} ${letters}`);
  }
  return lines.join("\n");
}
