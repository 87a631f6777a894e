/** The table of command families agrees with the commands that really exist. */
import { COMMAND_FAMILIES } from "holdfast-protocol";
import { expect, test } from "vitest";
import { childOf, HOLDFAST } from "../docs/command-tree.js";

const FAMILIES = [...COMMAND_FAMILIES].map(([name, family]) => ({ name, ...family }));
const namesOf = (all: readonly { readonly name: string }[]) => all.map(({ name }) => name).sort();

test("lists exactly the commands that have subcommands", () => {
  const real = HOLDFAST.commands.filter(({ commands }) => commands.length > 0);
  expect(namesOf(FAMILIES.filter(({ takesKind }) => !takesKind))).toEqual(namesOf(real));
});

test("marks exactly the families that have the subcommand work", () => {
  const real = HOLDFAST.commands.filter(command => childOf(command, "work") !== undefined);
  expect(namesOf(FAMILIES.filter(({ hasWorker }) => hasWorker))).toEqual(namesOf(real));
});

test.each(FAMILIES)("names only commands that exist for $name", ({ name, shownInUi = [] }) => {
  const command = childOf(HOLDFAST, name);
  expect(command?.name).toBe(name);
  expect(namesOf(command?.commands ?? [])).toEqual(expect.arrayContaining([...shownInUi]));
});
