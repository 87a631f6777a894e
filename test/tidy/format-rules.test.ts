/** Nodes diverge if the format of a rule changes, so one table states the format of each rule. */
import { parseSync } from "vite";
import { describe, expect, test } from "vitest";
import { formatsOf, UNRELEASED } from "../../scripts/release/history.js";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT, FORMAT_RELEASES, SINCE } from "../../src/state/index.js";
import { FIRST_ENTRY_FORMAT } from "../../src/state/kernel/command/number.js";
import { filesLike, read } from "./repository.js";
import { type SyntaxNode, visit } from "./syntax.js";

const TABLE = "src/state/kernel/formats.ts";
const RULES = Object.entries(SINCE);
const FORMATS = formatsOf(new Map([[TABLE, read(TABLE)]]));
const SOURCES = filesLike(/^src\/.*\.tsx?$/).filter(
  ({ path, text }) => path !== TABLE && (path.startsWith("src/state/") || /entryFormat/.test(text)),
);

/** The position of the format among the arguments of these functions. */
const FORMAT_ARGUMENT = new Map([
  ["command", 1],
  ["subcommand", 1],
  ["option", 1],
  ["oneOf", 1],
  ["optionSince", 0],
  ["flaggedSince", 0],
  ["trailingSince", 0],
  ["volatileSince", 0],
  ["upgrade", 0],
]);
/** These constants state which formats the program reads and writes. They are not rules. */
const RANGE = /^(ENTRY|BASE_ENTRY|PREVIOUS_BASE|FIRST_ENTRY)_FORMAT$/;

const nodeAt = (node: SyntaxNode, field: string) => node[field] as SyntaxNode | null | undefined;

/** Returns the last name in an expression: `format` for `state.applying.format`. */
function nameOf(node: SyntaxNode | null | undefined): string {
  if (!node) return "";
  if (typeof node.name === "string") return node.name;
  return nameOf(
    nodeAt(node, "property") ?? nodeAt(node, "callee") ?? nodeAt(node, "expression") ?? null,
  );
}

/** An object stands for its values, because `oneOf` takes a format for each word. */
function isNumber(node: SyntaxNode | null | undefined): boolean {
  if (node?.type !== "ObjectExpression") return typeof node?.value === "number";
  return (node.properties as SyntaxNode[]).some(one => isNumber(nodeAt(one, "value")));
}

function isBare(node: SyntaxNode): boolean {
  const isFormat = (field: string) => /format$/i.test(nameOf(nodeAt(node, field)));
  const has = (field: string) => isNumber(nodeAt(node, field));
  switch (node.type) {
    case "BinaryExpression":
      return (isFormat("left") && has("right")) || (isFormat("right") && has("left"));
    case "SwitchStatement":
      return isFormat("discriminant");
    case "VariableDeclarator":
      return isFormat("id") && has("init") && !RANGE.test(nameOf(nodeAt(node, "id")));
    case "CallExpression": {
      const at = FORMAT_ARGUMENT.get(nameOf(node));
      return at !== undefined && isNumber((node.arguments as SyntaxNode[])[at]);
    }
    default:
      return false;
  }
}

function scan(path: string, text: string): { bare: string[]; used: string[] } {
  const found = { bare: [] as string[], used: [] as string[] };
  visit(parseSync(path, text).program, node => {
    if (isBare(node)) found.bare.push(`${path}:${text.slice(0, node.start).split("\n").length}`);
    if (node.type === "MemberExpression" && nameOf(nodeAt(node, "object")) === "SINCE")
      found.used.push(nameOf(node));
  });
  return found;
}

const SCANS = SOURCES.map(({ path, text }) => scan(path, text));

describe("the code", () => {
  test("names a rule instead of the number of a log entry format", () => {
    const bare = SCANS.flatMap(one => one.bare);
    expect(bare, `add a rule to ${TABLE}, and use SINCE`).toEqual([]);
  });

  test.each([
    "state.applying.format >= 4",
    "machine().entryFormat === 8",
    "5 > format",
    "this.#format < 3",
    "switch (format) {}",
    "const LEADER_FORMAT = 5",
    "command(65, 8, fields, rules)",
    "trailingSince(8, count)",
    'oneOf(["done", "unused"], { unused: 3 })',
  ])("may not contain %s", code => {
    expect(scan("a.ts", `class A { #format = 0; m() { ${code} } }`).bare).toEqual(["a.ts:1"]);
  });

  test("uses every rule", () => {
    const used = new Set(SCANS.flatMap(one => one.used));
    expect(RULES.filter(([name]) => !used.has(name))).toEqual([]);
  });
});

describe("the table of rules", () => {
  test("describes each rule under the heading of its format", () => {
    const [, ...sections] = read(TABLE).split("// Format ");
    const listed = sections.flatMap(section =>
      [...section.matchAll(/\.\s+\*\/\n +(\w+):/g)].map(([, name]) => [
        name,
        parseInt(section, 10),
      ]),
    );
    expect(listed).toEqual(RULES);
    expect(parseInt(sections.at(-1) ?? "", 10)).toBe(ENTRY_FORMAT);
  });

  test("decides which formats the program writes, so only a rule opens a format", () => {
    const newest = Math.max(...Object.values(SINCE));
    expect(ENTRY_FORMAT, "see src/state/kernel/command/number.ts").toBe(newest);
  });

  test("makes the newest format, and no other, wait for finalizing", () => {
    expect(BASE_ENTRY_FORMAT, "see src/state/README.md").toBe(ENTRY_FORMAT - 1);
  });

  test("matches the descriptions of the formats for operators", () => {
    const [{ version } = {}] = RELEASES;
    expect(FORMAT_RELEASES.map(({ format, release }) => ({ format, release }))).toEqual(
      FORMATS.filter(({ format }) => format >= BASE_ENTRY_FORMAT).map(({ format, release }) => ({
        format,
        release: release === UNRELEASED ? version : release,
      })),
    );
    expect(FORMAT_RELEASES.slice(1).filter(({ enables }) => enables.length === 0)).toEqual([]);
  });

  // A release that skipped a format could not share a cluster with the release before it.
  test("has consecutive formats, of which at most the newest is unreleased", () => {
    expect(FORMATS.map(({ format }) => format - FIRST_ENTRY_FORMAT)).toEqual([...FORMATS.keys()]);
    expect(FORMATS.slice(0, -1).filter(({ release }) => release === UNRELEASED)).toEqual([]);
  });

  // `npm run release` adds the rules of a new format to the list.
  test("neither changes nor extends a released format", () => {
    const open = FORMATS.find(({ release }) => release === UNRELEASED)?.format;
    const released = RULES.filter(([, format]) => format !== open);
    expect(released.map(([name, format]) => `${format} ${name}`).sort()).toEqual(
      read("test/tidy/released-rules.txt").trimEnd().split("\n").sort(),
    );
  });
});
