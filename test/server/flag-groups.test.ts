/** The help of `holdfast serve` lists the flags by subject. */
import { expect, test } from "vitest";
import { FLAG_GROUPS } from "../../src/server/flag-groups.js";
import { FLAG_NAMES, serveCommand } from "../../src/server/flags.js";

test("every flag is in exactly one group", () => {
  expect(FLAG_GROUPS.flatMap(({ flags }) => flags).sort()).toEqual([...FLAG_NAMES].sort());
});

test("the help starts with the member's name, and ends with the dangerous flags", () => {
  const help = serveCommand(() => {}).helpInformation();
  const outline = help.match(/^[A-Z][\w ]+:$|(?<=^ {2})-[\w-]+/gm) ?? [];
  expect(outline.slice(0, 2)).toEqual(["Member:", "--name"]);
  expect(outline.slice(-4)).toEqual([
    "Dangerous:",
    "--insecure",
    "--force-new-cluster",
    "--skip-command",
  ]);
});
