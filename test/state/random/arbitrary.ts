/**
 * The generator of `commands.ts` for fast-check, which creates its inputs before any state exists.
 */
import fc from "fast-check";
import type { Command } from "../../../src/state/index.js";
import { Driver } from "../driver.js";
import { commandsOf } from "./commands.js";
import { Dice } from "./dice.js";
import { Subjects } from "./subjects.js";

/** Creates dice from a seed. Dice have state, so each use of a generated value needs new ones. */
export const fromSeed: fc.Arbitrary<() => Dice> = fc
  .noShrink(fc.noBias(fc.nat()))
  .map(seed => () => new Dice(seed));

/** Commands that follow each other, so that later commands refer to what earlier ones created. */
export function commandList(maxLength: number): fc.Arbitrary<Command[]> {
  return fc.tuple(fromSeed, fc.nat(maxLength)).map(([dice, length]) => {
    const driver = new Driver();
    const next = commandsOf(new Subjects(dice(), () => driver.machine), true);
    return Array.from({ length }, () => {
      const command = next();
      driver.apply({ command });
      return command;
    });
  });
}

const { machine: EMPTY } = new Driver();

/** A single command of any kind. */
export const anyCommand: fc.Arbitrary<Command> = fromSeed.map(dice =>
  commandsOf(new Subjects(dice(), () => EMPTY), true)(),
);
