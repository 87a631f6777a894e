/**
 * The file of `export` and `import`. It is one JSON object, with a member for each relative key:
 *
 *     {
 *       "db/host": "db1",
 *       "logo": { "base64": "iVBORw==" },
 *       "motd": { "lines": ["first line", "second line"] },
 *       "base64:/w==": "the value of a key that is not UTF-8"
 *     }
 *
 * Only the last brace makes the file valid, so a file that was cut off cannot be imported.
 */
import { isUtf8 } from "node:buffer";
import { LIMITS } from "holdfast-protocol";
import { JsonReader } from "./json-reader.js";
import { type Bytes, bufferOf, bytesOf, shownKey } from "./tree.js";

const ENCODED_KEY = "base64:";

/** JSON permits these characters, but editors remove them or terminals act on them. */
const INVISIBLE = /[\u007f-\u009f\u2028-\u202e\u2066-\u2069\ufeff]/g;

const escaped = (json: string): string =>
  json.replace(INVISIBLE, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`);

export const quoted = (text: string): string => escaped(JSON.stringify(text));

function nameOf(key: Bytes): string {
  const bytes = bufferOf(key);
  const isPlain = isUtf8(bytes) && !key.startsWith(ENCODED_KEY);
  return isPlain ? bytes.toString() : ENCODED_KEY + bytes.toString("base64");
}

/** Indents the object as a member of the file, in the same way as jq. */
const nested = (value: object): string => escaped(JSON.stringify([value], null, 2).slice(4, -2));

function valueText(value: Bytes): string {
  const bytes = bufferOf(value);
  if (!isUtf8(bytes)) return nested({ base64: bytes.toString("base64") });
  const text = bytes.toString();
  return text.slice(0, -1).includes("\n") ? nested({ lines: text.split("\n") }) : quoted(text);
}

/** Returns the key's member of the object, without a comma. */
export const memberText = (key: Bytes, value: Bytes): string =>
  `  ${quoted(nameOf(key))}: ${valueText(value)}`;

/** `Buffer.from` skips invalid characters, so a damaged text would become other bytes. */
function decoded(json: JsonReader, base64: string): Bytes {
  const bytes = Buffer.from(base64, "base64");
  if (bytes.toString("base64") !== base64) throw json.error("the Base64 text is invalid");
  return bytesOf(bytes);
}

const VALUE = 'a value in double quotes (also for a number), {"lines": […]} or {"base64": "…"}';
const FORM = '"lines" or "base64"; for a nested key, write its path, as in "db/host": "…"';

function readValue(json: JsonReader): Bytes {
  if (!json.accept("{")) return bytesOf(json.string(VALUE));
  const form = json.string(FORM);
  if (form !== "lines" && form !== "base64") throw json.error(`expected ${FORM}`);
  json.expect(":");
  let value: Bytes;
  if (form === "base64") value = decoded(json, json.string("Base64 text in double quotes"));
  else {
    const lines: string[] = [];
    json.list("[", "]", () => lines.push(json.string("a line in double quotes")));
    value = bytesOf(lines.join("\n"));
  }
  json.expect("}");
  return value;
}

/**
 * Returns the values by relative key. Throws an error for the user, which names the line but quotes
 * no value, because values may be secrets. `maxKeyBytes` is the room that the prefix leaves.
 */
export function parseTree(text: string, maxKeyBytes: number): Map<Bytes, Bytes> {
  const json = new JsonReader(text);
  const tree = new Map<Bytes, Bytes>();
  json.list("{", "}", () => {
    const name = json.string("a key in double quotes");
    const isEncoded = name.startsWith(ENCODED_KEY);
    const key = isEncoded ? decoded(json, name.slice(ENCODED_KEY.length)) : bytesOf(name);
    if (key.length > maxKeyBytes)
      throw json.error(`the key with its prefix exceeds the limit of ${LIMITS.keyBytes} bytes`);
    if (tree.has(key))
      throw json.error(`the key ${shownKey("", key)} appears twice; remove one of the two`);
    json.expect(":");
    const value = readValue(json);
    if (value.length > LIMITS.valueBytes)
      throw json.error(`the value exceeds the limit of ${LIMITS.valueBytes} bytes`);
    tree.set(key, value);
  });
  json.end();
  return tree;
}
