/** The rearranging of arguments before commander. */

import { describe, expect, test } from "vitest";
import { split, withOptionsLast } from "../../src/cli/command-line.js";
import { cut } from "../../src/cli/frame/output/table.js";

const words = (text: string): readonly string[] => text.split(" ").filter(word => word !== "");

describe("options of all commands", () => {
  test.each([
    ["--endpoints a member list", "member list --endpoints a"],
    ["--endpoints=a --json get k", "get --endpoints=a --json k"],
    ["member --timeout 1s list", "member list --timeout 1s"],
    ["--json sequence drop-keys s", "sequence drop-keys --json s"],
    ["get k --json", "get k --json"],
    ["lock --ttl 5s x -- lock --json", "lock --ttl 5s x -- lock --json"],
    ["--json --version", "--version --json"],
    ["--endpoints", "--endpoints"],
  ])("%s is %s", (typed, meant) => expect(withOptionsLast(words(typed))).toEqual(words(meant)));
});

describe("words after --", () => {
  test.each([
    ["lock x -- true --json", ["true", "--json"]],
    ["watch k -- true", ["true"]],
    ["watch --from 7 k -- true", ["true"]],
    ["watch --from 7 -- -k", []],
    ["watch -- -k", []],
    ["put -- -k -v", []],
    ["get k", []],
  ])("%s: the command %j", (typed, command) => {
    const { own, afterDashes } = split(words(typed));
    expect(afterDashes).toEqual(command);
    if (command.length === 0) expect(own).toEqual(words(typed));
  });
});

test("a long value is cut to the terminal's width, and complete without a terminal", () => {
  const value = "x".repeat(1_000);
  expect(cut(value, 80)).toBe(`${"x".repeat(79)}…`);
  expect(cut(value, Number.POSITIVE_INFINITY)).toBe(value);
});
