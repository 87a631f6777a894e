import { expect, test } from "vitest";
import { noteOnValue } from "../../src/cli/kv/input.js";
import { itemsIn } from "../../src/cli/queue/lines.js";

function split(text: string, encoding: BufferEncoding = "utf8") {
  const { items, notes } = itemsIn(Buffer.from(text, encoding));
  return { items: items.map(item => Buffer.from(item).toString()), notes: notes.join() };
}

test("lines of a file from Windows have neither its byte order mark nor its line ends", () => {
  expect(split("\ufeffa\r\n\r\nb\r\n").items).toEqual(["a", "b"]);
  expect(split("a\rb\r").items).toEqual(["a", "b"]);
  expect(split("a\rc\n\ufeffb").items).toEqual(["a\rc", "\ufeffb"]);
});

test("blank lines are skipped, and every other line of plain text is an item", () => {
  expect(split("#general\n \t\n a \n//host/share\n")).toEqual({
    items: ["#general", " a ", "//host/share"],
    notes: "",
  });
});

test("comments between JSON items are skipped and reported", () => {
  expect(split('# orders\n{"id":1}\n// more\n[2]\n')).toEqual({
    items: ['{"id":1}', "[2]"],
    notes: "skipped comments between JSON items: line 1 and 1 more",
  });
});

test("a title among JSON items is pushed with a warning", () => {
  const { items, notes } = split("Orders\n{}\n{}\n");
  expect(items).toHaveLength(3);
  expect(notes).toMatch(/pushed as plain text: line 1$/);
});

test.each([
  ["café\n", "latin1"],
  ["\ufeffa\r\n", "utf16le"],
  ["a\r\n", "utf16le"],
] as const)("%j in %s is rejected", (text, encoding) => {
  expect(() => split(text, encoding)).toThrow("save it as UTF-8");
});

test("a JSON document over several lines is rejected", () => {
  expect(() => split('[\n  {"id":1},\n  {"id":2}\n]\n')).toThrow("one JSON document");
});

test("a single value with a byte order mark is reported", () => {
  expect(noteOnValue(Buffer.from("\ufeff{}", "utf16le"))).toContain("byte order mark");
  expect(noteOnValue(Buffer.from("{}"))).toBeNull();
});

test.each([
  ["jq's output without -c", '{\n  "id": 1\n}\n{\n  "id": 2\n}\n', "line 1 and 1 more"],
  ["arrays over several lines", "[\n  1\n]\n[\n  2\n]\n", "line 1 and 1 more"],
  ["a trailing comma", '{"id":1},\n{"id":2}\n', "line 1"],
  ["a line that was cut off", '[{"id":1},{"i\n', "line 1"],
  ["one invalid line among many", '{}\n{}\n{"id":3,}\n', "line 3"],
])("pieces of JSON are rejected: %s", (_, text, lines) => {
  expect(() => split(text)).toThrow(new RegExp(`invalid JSON in ${lines};.*jq -c`));
});

test("a fence around JSON items is reported, but plain text with brackets is not", () => {
  expect(split("```json\n{}\n{}\n```\n").notes).toMatch(/plain text: line 1 and 1 more$/);
  expect(split("[INFO] started\n[::1]:80\n{3f2504e0-4f89}\n{{name}}\n").notes).toBe("");
});
