/** Examples of the commands that nodes propose. */
import type { Subjects } from "../random/subjects.js";
import { ANYBODY, type PermissionCases, type Recipes } from "./example.js";

type Kind = keyof typeof import("../../../src/state/system/declarations.js").SYSTEM;

export function systemCommands(of: Subjects): Recipes<Kind> {
  const { dice } = of;
  return {
    "system.configure": [
      1,
      () => ({
        kind: "system.configure",
        historyRevisions: dice.one(12, 50, 100_000),
        ...dice.maybe(3, () => ({ historyBytes: 1_000_000, maxStateBytes: 1_000_000 })),
      }),
    ],
    "system.restore": [
      1,
      () => ({
        kind: "system.restore",
        quietMs: dice.one(1_000, 20_000),
        keepsSequences: dice.in(2),
        ...dice.maybe(2, () => ({ coversLeases: true })),
      }),
    ],
  };
}

export const systemPermissions = (): PermissionCases<Kind> => ({
  "system.configure": [[{ kind: "system.configure" }, ANYBODY]],
  "system.restore": [[{ kind: "system.restore", quietMs: 0, keepsSequences: true }, ANYBODY]],
});
