/** Commands of every kind whose fields have the right types but arbitrary values. */
import fc from "fast-check";
import { AssertionError } from "../../../src/base/assert.js";
import { Writer } from "../../../src/base/codec.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { type Command, encodeCommand } from "../../../src/state/index.js";
import { anyCommand, commandList, fromSeed } from "./arbitrary.js";
import type { Dice } from "./dice.js";

/** Fields whose value is one of a few words; the type admits no other value. */
const CHOICES = new Set([
  "kind",
  "op",
  "target",
  "outcome",
  "mode",
  "onAbandon",
  "cause",
  "sortBy",
]);
const TEXTS = ["", "/", "//", "a/", "/a", "__proto__", "constructor", "0", "a".repeat(5_000)];

const text = (dice: Dice): string =>
  dice.in(2) ? dice.one(...TEXTS) : String.fromCharCode(...dice.some(40, () => dice.below(256)));

const number = (dice: Dice): number =>
  dice.one(0, 1, dice.below(30), 2 ** dice.below(53) + dice.below(9), Number.MAX_SAFE_INTEGER);

/** Replaces only some values, so that a command often passes its first checks. */
function distorted(dice: Dice, value: unknown, field: string): unknown {
  if (CHOICES.has(field)) return value;
  if (typeof value === "string") return dice.in(3) ? text(dice) : value;
  if (typeof value === "number") return dice.in(2) ? number(dice) : value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const items = dice.in(4) ? value.flatMap(item => dice.some(3, () => item)) : value;
    return items.map(item => distorted(dice, item, field));
  }
  if (field === "labels") return Object.fromEntries(dice.some(20, () => [text(dice), text(dice)]));
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, distorted(dice, inner, name)]),
  );
}

const scratch = new Writer(nodeBytes);

/** A node rejects a command that it cannot encode, so such a command never reaches the log. */
function isEncodable(command: Command): boolean {
  try {
    encodeCommand(scratch, command, { boot: 1, number: 1 }, null);
    return true;
  } catch (error) {
    if (error instanceof AssertionError) return false;
    throw error;
  }
}

export const absurd: fc.Arbitrary<Command> = fc
  .tuple(anyCommand, fromSeed)
  .map(([command, dice]) => distorted(dice(), command, "") as Command)
  .filter(isEncodable);

/** Ordinary commands that build a state, with absurd ones in between that refer to that state. */
export function absurdList(maxLength: number): fc.Arbitrary<Command[]> {
  return fc.tuple(commandList(maxLength), fromSeed).map(([commands, newDice]) => {
    const dice = newDice();
    return commands
      .map(command => (dice.in(2) ? (distorted(dice, command, "") as Command) : command))
      .filter(isEncodable);
  });
}
