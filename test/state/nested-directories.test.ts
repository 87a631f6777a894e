/**
 * Clients decide how deeply directories are nested. The cost of deleting them must grow with the
 * number of keys plus the number of levels, not with their product.
 */
import { describe, expect, test } from "vitest";
import { type Command, estimateWork, nextDeadlineMs, type TxnStep } from "../../src/state/index.js";
import { Driver } from "./driver.js";
import { visits } from "./visits.js";

const LEVELS = 50;
const KEYS = 500;
const level = (depth: number): string => `d${"/".repeat(depth + 1)}`;
const levels = Array.from({ length: LEVELS }, (_, depth) => depth);
const innermost = Array.from({ length: KEYS }, (_, i) => `${level(LEVELS)}${i}`);

const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
const putDirectory = (key: string, lease: string): Command =>
  txn({ op: "put", key, value: "", lease, isDirectory: true });

/** Returns the key of the grant. */
function lock(driver: Driver, name: string, id: string): string {
  const result = driver.do({ kind: "lock.acquire", name, lease: { id, ttlMs: 9_000 }, wait: true });
  if (result.kind !== "granted") throw new Error(`${name} was not granted`);
  return result.grant.key;
}

function fill(driver: Driver, keys: readonly string[]): void {
  driver.apply(...keys.map(key => ({ command: { kind: "kv.put", key, value: "" } as const })));
}

/** Every level is a directory on the lease of one lock. */
function onOneLease(driver: Driver): string {
  const key = lock(driver, "a", "a1");
  for (const depth of levels) driver.do(putDirectory(level(depth), "a1"));
  return key;
}

/** Every level is a directory on the lease of a lock that is the first key in the level above. */
function chained(driver: Driver): string {
  const keys = levels.map(depth => {
    const id = (0x100 + depth).toString(16);
    const key = lock(driver, depth === 0 ? "a" : `${level(depth - 1)}!`, id);
    driver.do(putDirectory(level(depth), id));
    return key;
  });
  return keys[0] ?? "";
}

describe.each([4, 5])("in log entry format %i", format => {
  describe.each([
    ["directories on one lease", onOneLease],
    ["a chain of locks and directories", chained],
  ])("%s", (_, build) => {
    const FEW = 4 * (KEYS + LEVELS);
    function built() {
      const driver = new Driver();
      driver.format = format;
      const key = build(driver);
      fill(driver, innermost);
      return { driver, key };
    }

    test("a release visits each key only a few times", () => {
      const { driver, key } = built();
      const release: Command = { kind: "lock.release", grant: { key } };
      expect(visits(() => estimateWork(driver.machine.state, release))).toBeLessThan(FEW);
      expect(visits(() => driver.do(release))).toBeLessThan(FEW);
      expect(driver.machine.counters().keys).toBe(0);
    });

    test("a transaction visits each key only a few times", () => {
      const { driver, key } = built();
      expect(visits(() => driver.do(txn({ op: "delete", span: { key } })))).toBeLessThan(FEW);
      expect(driver.machine.counters().keys).toBe(0);
    });
  });
});

test("keys that stay below a directory count against the limit of one entry", () => {
  const driver = new Driver({ maxKeysPerLease: 60 });
  const delayed = innermost.slice(0, 100);
  for (const [at, name] of delayed.entries()) {
    const id = (0x100 + at).toString(16);
    driver.do({ kind: "lock.configure", name, lockDelayMs: 20_000 });
    lock(driver, name, id);
    driver.do({ kind: "lease.expire", leases: [id], asOfIndex: 1_000 });
  }
  const key = onOneLease(driver);
  fill(driver, [`${level(0)}last`]);
  expect(visits(() => driver.do({ kind: "lock.release", grant: { key } }))).toBeLessThan(200);
  while (nextDeadlineMs(driver.machine.state) <= driver.nowMs)
    expect(visits(() => driver.apply())).toBeLessThan(200);
  expect(driver.machine.counters().keys).toBe(delayed.length);
});

test("many releases in one entry leave their directories to later entries", () => {
  const driver = new Driver({ maxKeysPerLease: 10 });
  const releases = Array.from({ length: 20 }, (_, i) => {
    const id = (0x100 + i).toString(16);
    const key = lock(driver, `l${i}`, id);
    driver.do(putDirectory(`d${i}/`, id));
    fill(
      driver,
      Array.from({ length: 18 }, (_, n) => `d${i}/${n}`),
    );
    return { command: { kind: "lock.release", grant: { key } } as const };
  });
  driver.apply(...releases);
  expect(driver.machine.counters()).toMatchObject({ lines: 0, leases: 0, keys: 19 * 18 });
  while (nextDeadlineMs(driver.machine.state) <= driver.nowMs) driver.apply();
  expect(driver.machine.counters().keys).toBe(0);
});
