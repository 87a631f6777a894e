import { afterEach, expect, test, vi } from "vitest";
import { Access, type User } from "../../src/state/access/access.js";
import { Role } from "../../src/state/access/role.js";
import { NEED } from "../../src/state/access/verbs.js";

const RANGES = 1_000;
const key = (n: number): string => `${10_000 + n}`;

afterEach(() => void vi.restoreAllMocks());

/** Returns one of two roles whose ranges alternate. */
function alternating(id: number, without = -1): Role {
  const starts = Array.from({ length: RANGES / 2 }, (_, n) => 2 * n + (id % 2));
  const permissions = starts
    .filter(n => n !== without)
    .map(n => ({ from: key(n), to: key(n + 1), verbs: NEED.read.bits }));
  return new Role(id, `role${id}`, permissions);
}

test("a range that needs alternating roles is checked in few steps, and sees changed roles", () => {
  const access = new Access();
  const user = { id: 20, roleIds: [10, 11] } as unknown as User;
  const allows = (to: string | null) => access.allows(user, NEED.read, key(0), to);
  access.putRole(alternating(10));
  access.putRole(alternating(11));
  const steps = vi.spyOn(Role.prototype, "allowedUntil");
  expect([key(RANGES), key(RANGES + 1), null].map(allows)).toEqual([true, false, false]);
  expect(steps.mock.calls.length).toBeLessThan(RANGES / 4);
  access.putRole(alternating(11, 501));
  expect([key(501), key(502)].map(allows)).toEqual([true, false]);
});
