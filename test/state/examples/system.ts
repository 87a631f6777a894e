/** Examples of the commands that concern the whole state. */
import type { Subjects } from "../random/subjects.js";
import { ADMIN, ANYBODY, type PermissionCases, type Recipes } from "./example.js";

type Kind = keyof typeof import("../../../src/state/machine/system/declarations.js").SYSTEM;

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
        ...dice.maybe(3, () => ({ holdsSequences: true })),
        ...dice.maybe(2, () => ({ keepsLeases: true })),
        ...dice.maybe(2, () => ({ isForced: true })),
      }),
    ],
    "system.identify": [
      1,
      () => ({
        kind: "system.identify",
        clusterId: dice.one("00c0ffee00c0ffee", "0123456789abcdef"),
      }),
    ],
    "system.recover": [
      2,
      () => ({
        kind: "system.recover",
        ...dice.maybe(2, () => ({ quietMs: dice.one(0, 1_000) })),
        ...dice.maybe(2, () => ({ releasesSequences: true })),
        ...dice.maybe(3, () => ({ holdsSequences: true })),
      }),
    ],
  };
}

export const systemPermissions = (): PermissionCases<Kind> => ({
  "system.configure": [[{ kind: "system.configure" }, ANYBODY]],
  "system.restore": [[{ kind: "system.restore", quietMs: 0, keepsSequences: true }, ANYBODY]],
  "system.identify": [[{ kind: "system.identify", clusterId: "00c0ffee00c0ffee" }, ANYBODY]],
  "system.recover": [[{ kind: "system.recover", quietMs: 0 }, ADMIN]],
});
