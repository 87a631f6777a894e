import { expect, test } from "vitest";
import { inspectLock } from "../../src/state/index.js";
import { Driver } from "./driver.js";

test("data below a prefix is deleted, and the locks below it stay held", () => {
  const driver = new Driver();
  for (const key of ["jobs/a", "jobs/b", "other"]) driver.do({ kind: "kv.put", key, value: "" });
  for (const id of ["a1", "a2"])
    driver.do({ kind: "lock.acquire", name: "jobs/42", lease: { id, ttlMs: 5_000 }, wait: true });
  const span = { from: "jobs/", to: "jobs0" };
  const events = driver.apply({ command: { kind: "kv.delete", span, skipsLocks: true } });
  expect(events.map(({ event }) => event)).toEqual(["wrote", "wrote", "answer"]);
  expect(events.at(-1)).toMatchObject({ result: { deleted: 2, locksSkipped: 2 } });
  const held = inspectLock(driver.machine.state, "jobs/42", 10);
  expect([held.holderCount, held.waiterCount]).toEqual([1, 1]);

  const key = held.holders[0]?.key ?? "";
  expect(driver.do({ kind: "kv.delete", span: { key }, skipsLocks: true })).toMatchObject({
    deleted: 0,
    locksSkipped: 1,
  });
  expect(driver.do({ kind: "kv.delete", span })).toMatchObject({ deleted: 2 });
});
