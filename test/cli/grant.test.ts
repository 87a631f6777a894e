/** The word that `holdfast acquire` prints, and the renewal that precedes it. */
import fc from "fast-check";
import type { Client, Held } from "holdfast-client";
import { expect, test, vi } from "vitest";
import { grantWord, parseGrant } from "../../src/cli/held/grant.js";
import { handOver } from "../../src/cli/lock/acquire.js";
import type { Acquisition } from "../../src/cli/lock/hold.js";
import { lengthenGrant } from "../../src/cli/lock/renew.js";

const GRANT = { name: "deploy", token: 1_800_000_000_000_001, lease: "6a1f" };

test("a grant is one plain word for any name, and survives a line ending", () => {
  fc.assert(
    fc.property(fc.string({ unit: "binary", minLength: 1 }), name => {
      const word = grantWord({ ...GRANT, name });
      expect(word).toMatch(/^\d[\w./+-]+$/);
      expect(parseGrant(`${word}\r\n`)).toEqual({ ...GRANT, name });
    }),
    { examples: [["a+20 b"]] },
  );
});

test.each(["", "deploy", "5.6a1f", "5.6a1f.", "5.6a1f.a+2", "0.6a1f.a"])("%j is no grant", text => {
  expect(parseGrant(text)).toBeNull();
});

test("a renewal by a leader that has not applied the new TTL is retried", async () => {
  const deadlines = [{ reason: "broken", inMs: 15_000 }];
  const renewals = [{ ttlMs: 15_000 }, { ttlMs: 60_000, deadlines }];
  const call = async (operation: string) =>
    operation === "lease.keepalive" ? renewals.shift() : { lease: GRANT.lease };
  const { signal } = new AbortController();
  await expect(lengthenGrant({ call } as unknown as Client, GRANT, 60_000, signal)).rejects.toThrow(
    /the grant ends in 15 s, because the lock is being broken/,
  );
});

test.each(["signal", "loss"])("a %s just before the print withdraws the grant", async event => {
  const controller = new AbortController();
  const call = async (operation: string) => {
    if (operation === "lease.keepalive" && event === "signal") controller.abort(new Error(event));
    return { lease: GRANT.lease, ttlMs: 60_000 };
  };
  const assertHeld = (): void => {
    if (event === "loss") throw new Error(event);
  };
  const revoke = vi.fn().mockRejectedValue(new Error("no quorum"));
  const announce = vi.fn();
  const acquisition = { client: { call, leases: { revoke } }, announce, signal: controller.signal };
  const held = { ...GRANT, assertHeld } as unknown as Held;
  const printed = handOver(acquisition as unknown as Acquisition, held, { ttl: 60_000 });
  await expect(printed).rejects.toThrow(new Error(event));
  expect(revoke).toHaveBeenCalledWith(GRANT.lease);
  expect(announce.mock.lastCall?.[1]).toContain(`run holdfast release ${grantWord(GRANT)}`);
});
