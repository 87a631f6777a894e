/** The file of `export` and `import`, and the plan of an import. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { batchesOf } from "../../src/cli/kv/import-batches.js";
import { changeText, type KeyChange } from "../../src/cli/kv/import-plan.js";
import { bytesOf } from "../../src/cli/kv/tree.js";
import { memberText, parseTree } from "../../src/cli/kv/tree-file.js";

const fileOf = (tree: Iterable<readonly [string, string]>): string =>
  `{\n${Array.from(tree, ([key, value]) => memberText(key, value)).join(",\n")}\n}\n`;

const PIECES = ["\n", "\r", "\\", '"', "\0", "\ufeff", "\u2028", "é", "😀", "base64:", "__proto__"];
const bytes = fc
  .oneof(
    fc.uint8Array(),
    fc.array(fc.constantFrom(...PIECES), { maxLength: 4 }).map(pieces => pieces.join("")),
  )
  .map(bytesOf);

test("any keys and values survive, in a file that is valid JSON", () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(bytes, bytes), { minLength: 1 }), pairs => {
      const tree = new Map(pairs);
      const text = fileOf(tree);
      expect(Object.keys(JSON.parse(text))).toHaveLength(tree.size);
      expect(text).not.toMatch(/[\r\ufeff\u2028]/);
      expect(parseTree(text, 4096)).toEqual(tree);
    }),
    { numRuns: 300 },
  );
});

test("each line of a value has its own line, and no beginning of the file is valid", () => {
  const text = fileOf(Object.entries({ a: "1\n", b: "x\n}\n", c: "\xff" }));
  expect(text).toBe(
    `${JSON.stringify({ a: "1\n", b: { lines: ["x", "}", ""] }, c: { base64: "/w==" } }, null, 2)}\n`,
  );
  for (let end = 0; end < text.length - 1; end++)
    expect(() => parseTree(text.slice(0, end), 4096)).toThrow(/^line \d+: /);
});

test.each([
  ['{"a": "1",\n"a": "1"}', "line 2: the key a appears twice"],
  ['{"a": "1", "\\u0061": "2"}', "appears twice"],
  ['{"a": "1", "base64:YQ==": "2"}', "appears twice"],
  ['{"a": {"lines": ["1"], "lines": ["2"]}}', 'expected "}"'],
  ['{"a": "1"}\n{"a": "2"}', "line 2: expected the end of the file"],
  ['{"a": 5432}', "in double quotes (also for a number)"],
  ['{"a": null}', "expected a value"],
  ['{"a": ["x"]}', "expected a value"],
  ['{"db": {"host": "secret"}}', "for a nested key, write its path"],
  ['[{"key": "a", "value": "1"}]', 'expected "{"'],
  ['{"a": "1",\n}', 'line 2: remove the comma before "}"'],
  ['{"a": "1"\n"b": "2"}', "line 2: expected a comma"],
  ['{"a": "C:\\secret"}', "write a backslash as \\\\"],
  ['{"a": "\\ud800"}', "half of a surrogate pair"],
  ['{"a": {"base64": "secret!"}}', "Base64 text is invalid"],
  ['{"123456789": ""}', "the key with its prefix exceeds the limit"],
])("%s is rejected", (text, message) => {
  expect(() => parseTree(text, 8)).toThrow(message);
  expect(() => parseTree(text, 8)).not.toThrow("secret");
});

test("a value above the limit is rejected before any batch is written", () => {
  const file = (length: number) => `{"a": "${"v".repeat(length)}"}`;
  expect(parseTree(file(1_572_864), 8).size).toBe(1);
  expect(() => parseTree(file(1_572_865), 8)).toThrow("the value exceeds the limit");
});

const update = (before: string, after: string): KeyChange => ({
  kind: "update",
  key: "k",
  modRevision: 1,
  before,
  after,
});

test("a batch holds 128 changes or 4 MiB", () => {
  const sizes = (count: number, length: number) =>
    batchesOf("d/", Array(count).fill(update("", "v".repeat(length)))).map(one => one.length);
  expect(sizes(128, 20_000)).toEqual([128]);
  expect(sizes(129, 1)).toEqual([128, 1]);
  expect(sizes(3, 1_572_864)).toEqual([2, 1]);
});

test("a difference shows only the changed lines, and no control characters", () => {
  const shown = (before: string, after: string) => changeText("d/", update(before, after));
  expect(shown("a\nb\nc", "a\n\x1b\nc")).toBe('update d/k\n  - "b"\n  + "\\u001b"');
  expect(shown("a\na", "a\na\na")).toBe('update d/k\n  + "a"');
  expect(shown("\xfe", "\xff")).toMatch(/- \(1 byte of binary data\)\n {2}\+ \(1 byte/);
});
