/** `lease.lengthen` across snapshots and restores. The replica's tests cover timers and breaks. */
import { expect, test } from "vitest";
import { Driver, restored } from "./driver.js";

const HOUR_MS = 3_600_000;

function lengthened() {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "1", ttlMs: 5_000 });
  driver.do({ kind: "lock.acquire", name: "a", lease: "1", wait: false });
  const lengthen = (ttlMs: number) => driver.do({ kind: "lease.lengthen", lease: "1", ttlMs });
  lengthen(HOUR_MS);
  return { driver, lengthen };
}

test("a snapshot keeps the TTL, its start and the mark that breaks rely on", () => {
  const { machine } = lengthened().driver;
  const lease = restored(machine, 100).state.leases.get("1");
  expect(lease).toMatchObject({ ttlMs: HOUR_MS, isLengthened: true, isRestored: false });
  expect(lease?.sinceIndex).toBe(machine.appliedIndex);
});

test("a TTL cannot exceed the longest grace period of a break", () => {
  const { lengthen } = lengthened();
  expect(lengthen(24 * HOUR_MS + 1)).toMatchObject({ code: "INVALID_PARAMETER" });
  expect(lengthen(24 * HOUR_MS)).toMatchObject({ ttlMs: 24 * HOUR_MS });
});

test("a restore's quiet time covers the new TTL, and the lease cannot be lengthened again", () => {
  const { driver, lengthen } = lengthened();
  driver.do({ kind: "system.restore", quietMs: 1_000, keepsSequences: false, coversLeases: true });
  expect(driver.machine.quietForMs).toBe(HOUR_MS);
  expect(lengthen(2 * HOUR_MS)).toMatchObject({ code: "LEASE_ENDED" });
  expect(restored(driver.machine, 100).state.leases.get("1")).toMatchObject({
    isLengthened: true,
    isRestored: true,
  });
});

test("a lease can be lengthened in a full state", () => {
  const driver = new Driver({ maxStateBytes: 100_000 });
  driver.do({ kind: "lease.grant", lease: "1", ttlMs: 5_000 });
  let key = 0;
  while (driver.do({ kind: "kv.put", key: `${key++}`, value: "" }).kind !== "refused");
  const command = { kind: "lease.lengthen", lease: "1", ttlMs: HOUR_MS } as const;
  const request = { client: "0123456789abcdef", number: 1, low: 1 };
  expect(driver.do(command, request)).toMatchObject({ ttlMs: HOUR_MS });
});
