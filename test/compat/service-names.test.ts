/** The checks of public names that need no other tool, and therefore run in CI. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { anyOf, breaks, format, line, parse } from "../../scripts/public-names/names.js";
import { nextRecord, RECORD, recordedNames } from "../../scripts/public-names/record.js";
import {
  commandNames,
  exitCodeNames,
  schemaNames,
  serviceNames,
} from "../../scripts/public-names/service.js";
import { ROOT } from "../../scripts/test/commands.js";

const between = (before: string[], after: string[]) => breaks(parse(before), parse(after));

test("the released commands, operations, codes and metrics are intact", async () => {
  const recorded = recordedNames(ROOT, "service");
  expect(breaks(recorded, parse(await serviceNames(ROOT, recorded)))).toEqual([]);
});

test.each([
  [["A: a! b c", "B: d!"], []],
  [["A: a b"], []],
  [["B: a! b"], ["A was removed"]],
  [["A:"], ["A: a was removed", "A: b was removed"]],
  [["A: a! b! c!"], ["A: b is now required", "A: c is now required"]],
])("a change from A: a! b to %j reports %j", (after, expected) => {
  expect(between(["A: a! b"], after)).toEqual(expected);
});

test("a list is merged and sorted, and a malformed line is rejected", () => {
  expect(format(parse(["b: y", "a:", "b: x y"]))).toBe("a:\nb: x y\n");
  expect(() => parse(["======="])).toThrow("=======");
});

test("a release adds names to the record, and fails instead of dropping a name", async () => {
  const text = format(recordedNames(ROOT, "go"));
  const record = (now: string) => nextRecord(ROOT, { go: async () => now.split("\n") });
  expect([...(await record(`${text}z: New`))]).toEqual([[`${RECORD}/go.txt`, `${text}z: New\n`]]);
  await expect(record(text.replace(" Client ", " "))).rejects.toThrow("Client was removed");
});

test("a command breaks if it loses a spelling or requires more", () => {
  const before = new Command("list").alias("ls").option("-a, --all").argument("[prefix]");
  const after = new Command("list").option("--all").requiredOption("--to <x>").argument("<prefix>");
  expect(between(commandNames("x", before), commandNames("x", after))).toEqual([
    "x: ls was removed",
    "x list: -a was removed",
    "x list: --to is now required",
    "x list: 1 is now required",
  ]);
});

test("exit codes may be added, but not swapped", () => {
  const before = exitCodeNames({ held: { done: 0, lost: 1, usage: 2 } });
  const after = exitCodeNames({ held: { done: 0, lost: 2, usage: 1, added: 3 } });
  expect(between(before, after)).toEqual([
    "exit codes of held commands: lost=1 was removed",
    "exit codes of held commands: usage=2 was removed",
  ]);
});

test("a schema breaks at any depth, but may gain an alternative", () => {
  const names = (items: object) => schemaNames("op", [{ properties: { list: { items } } }]);
  const before = { properties: { id: {}, mode: { enum: ["a", "b"] } } };
  const after = { properties: { key: {}, mode: { const: "a" } }, required: ["key"] };
  expect(between(names(before), names(after))).toEqual([
    "op.list: id was removed",
    "op.list: key is now required",
    'op.list.mode: "b" was removed',
  ]);
  expect(between(names(before), names({ anyOf: [before, after] }))).toEqual([]);
});

test("one alternative of a union may require less, but not more", () => {
  const names = (...first: string[]) => [line("A", anyOf([first, ["items!"]]))];
  expect(between(names("a!", "b!"), names("a!", "b"))).toEqual([]);
  expect(between(names("a!", "b"), names("a!", "b!"))).toEqual(["A: {a} was removed"]);
});
