/** `list` and `show` work in every family, and never capture a command line that ran before. */
import { expect, test } from "vitest";
import { withOptionsLast } from "../../src/cli/command-line.js";
import { withVerbTranslated } from "../../src/cli/verbs.js";
import { childOf, HOLDFAST } from "../docs/command-tree.js";

const translated = (line: string): string =>
  withVerbTranslated(withOptionsLast(line.split(" "))).join(" ");

test("every family has show, and every family with a collection has list", () => {
  const families = HOLDFAST.commands.filter(({ commands }) => commands.length > 0);
  const without = (verb: string): string[] =>
    families.filter(family => childOf(family, verb) === undefined).map(({ name }) => name);
  expect(without("show")).toEqual([]);
  expect(without("list")).toEqual(["namespace", "upgrade", "backup", "auth"]);
});

test.each([
  ["lock list", "locks"],
  ["lock ls", "locks"],
  ["help serve", "serve --help"],
  ["elect list jobs/ --json", "locks jobs/ --json"],
  ["lock show list", "who list"],
  ["lock show --help", "who --help"],
  ["--user list lock show a", "who --user list a"],
  ["--timeout=1s elect show a", "who --timeout=1s a"],
  ["expect list", "expect --list"],
  ["mute list", "unmute --list"],
  ["--json config show a.yaml", "config check --json a.yaml"],
  ["backup show -", "backup verify -"],
])("%s means %s", (line, meant) => {
  expect(translated(line)).toBe(meant);
});

test.each([
  "lock list -- true",
  "lock show a -- true",
  "elect list -- true",
  "lock list --",
  "lock list --user -- true",
  "lock list --try",
  "lock list echo hello",
  "lock a list",
  "lock --user list",
  "mute lock list --for 1h --reason test",
  "expect queue list",
  "seq list",
  "locks list",
  "who show",
])("%s keeps its meaning", line => {
  expect(translated(line)).toBe(line);
});
