import { expect, test } from "vitest";
import { inspectLock } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const SAID = { by: "ops", why: "stuck" };

test.each([
  ["is not recorded", 5, undefined],
  ["is recorded", 6, SAID],
])("a break that is pending at a release %s in format %i", (_what, format, blame) => {
  const driver = new Driver();
  driver.format = format;
  driver.do({ kind: "lease.grant", lease: "1", ttlMs: 5_000 });
  const result = driver.do({ kind: "lock.acquire", name: "a", lease: "1", wait: false });
  if (result.kind !== "granted") throw new Error("the lock is free");
  const grant = { key: result.grant.key };
  driver.do({ kind: "lock.break", grant, afterMs: 5_000, ...SAID });
  driver.do({ kind: "lock.release", grant });
  for (const { state } of [driver.machine, restored(driver.machine, 100)]) {
    const [past] = inspectLock(state, "a", 1).recent;
    expect([past?.reason, past?.blame]).toEqual(["released", blame]);
  }
});
