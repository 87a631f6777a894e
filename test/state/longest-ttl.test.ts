/** The quiet time of a restore covers the TTLs of holders that had left before the backup. */
import { expect, test } from "vitest";
import { type Command, longestHoldMs } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const grant = (ttlMs: number): Command => ({ kind: "lease.grant", lease: "1", ttlMs });
const LOCK: Command = { kind: "lock.acquire", name: "a", lease: "1", wait: false };
const LENGTHEN: Command = { kind: "lease.lengthen", lease: "1", ttlMs: HOUR_MS };
const KEY: Command = { kind: "kv.put", key: "k", value: "", lease: "1" };
const CLAIM: Command[] = [
  { kind: "queue.push", name: "q", items: [{ value: "" }] },
  { kind: "queue.claim", name: "q", lease: "1", limit: 1, asksAgain: false },
];

/** Runs the commands, and ends their lease. */
function use(driver: Driver, ...commands: Command[]): Driver {
  for (const command of [...commands, { kind: "lease.revoke", lease: "1" } as const])
    expect(driver.do(command).kind).not.toBe("refused");
  return driver;
}

test.each<[string, Command[], number]>([
  ["a lock", [grant(HOUR_MS), LOCK], HOUR_MS],
  ["an etcd client's lock", [grant(HOUR_MS), { ...KEY, key: "a/1" }], HOUR_MS],
  ["an item", [grant(HOUR_MS), ...CLAIM], HOUR_MS],
  ["a lengthened lock", [grant(5_000), LOCK, LENGTHEN], HOUR_MS],
  ["a lengthened claim", [grant(5_000), ...CLAIM, LENGTHEN], HOUR_MS],
  ["a lock with a TTL of a year", [grant(365 * DAY_MS), LOCK], DAY_MS],
  ["a plain key", [grant(5_000), KEY, LENGTHEN], 60_000],
])("the quiet time after %s has ended", (_, commands, expectedMs) => {
  const driver = use(new Driver(), ...commands);
  driver.machine = restored(driver.machine, 100);
  driver.do({ kind: "system.restore", quietMs: 60_000, keepsSequences: false, coversLeases: true });
  expect(driver.machine.quietForMs).toBe(expectedMs);
});

test("an operator can choose a shorter quiet time", () => {
  const driver = use(new Driver(), grant(HOUR_MS), LOCK);
  driver.do({ kind: "system.restore", quietMs: 1_000, keepsSequences: false });
  expect(driver.machine.quietForMs).toBe(1_000);
});

test("a TTL is still remembered after years in which only shorter TTLs were used", () => {
  const driver = use(new Driver(), grant(2 * HOUR_MS), LOCK);
  driver.nowMs += 1_000 * DAY_MS;
  use(driver, grant(HOUR_MS), LOCK);
  expect(longestHoldMs(restored(driver.machine, 100).state)).toBe(2 * HOUR_MS);
});

test("the previous format stores nothing that its release could not load", () => {
  const driver = new Driver();
  driver.format = 12;
  expect(longestHoldMs(use(driver, grant(HOUR_MS), LOCK).machine.state)).toBe(0);
});
