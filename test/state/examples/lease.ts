/** Examples of lease commands. */
import type { Subjects } from "../random/subjects.js";
import { ADMIN, ANYBODY, type PermissionCases, type Recipes } from "./example.js";

type Kind = keyof typeof import("../../../src/state/core/lease/declarations.js").LEASE;

export function leaseCommands(of: Subjects): Recipes<Kind> {
  const { dice } = of;
  return {
    "lease.grant": [
      4,
      () => ({
        kind: "lease.grant",
        lease: dice.one("1", "2", "3", "4"),
        ttlMs: 5_000,
        ...of.shown(),
      }),
    ],
    "lease.lengthen": [
      1,
      () => ({ kind: "lease.lengthen", lease: of.lease(), ttlMs: dice.one(1_000, 8_000, 60_000) }),
    ],
    "lease.revoke": [2, () => ({ kind: "lease.revoke", lease: of.lease() })],
    "lease.expire": [
      3,
      () => ({
        kind: "lease.expire",
        leases: [...new Set([of.lease(), of.lease(), of.lease()])],
        asOfIndex: Number.MAX_SAFE_INTEGER,
      }),
    ],
  };
}

export const leasePermissions = (): PermissionCases<Kind> => ({
  "lease.grant": [[{ kind: "lease.grant", lease: "c1", ttlMs: 5_000 }, ANYBODY]],
  "lease.lengthen": [
    [{ kind: "lease.lengthen", lease: "a1", ttlMs: 60_000 }, ANYBODY],
    [{ kind: "lease.lengthen", lease: "b1", ttlMs: 60_000 }, ADMIN],
  ],
  "lease.revoke": [
    [{ kind: "lease.revoke", lease: "a1" }, ANYBODY],
    [{ kind: "lease.revoke", lease: "b1" }, ADMIN],
  ],
  "lease.expire": [[{ kind: "lease.expire", leases: ["b1"], asOfIndex: 1 }, ANYBODY]],
});
