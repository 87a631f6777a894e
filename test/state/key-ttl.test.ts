/** A key with a TTL of its own: its private lease is created with it, and ends with it. */
import { expect, test } from "vitest";
import { type Command, type CommandResult, leaseEndReason } from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const code = (result: CommandResult) => (result.kind === "refused" ? result.code : result.kind);
const put = (id: string, value = "v", key = "k"): Command => ({
  kind: "kv.put",
  key,
  value,
  lease: { id, ttlMs: 5_000 },
});
const counts = (driver: Driver) => {
  const { keys, leases, stateBytes } = driver.machine.counters();
  return { keys, leases, stateBytes };
};

test("the key ends with its lease, and the lease with its key", () => {
  const driver = new Driver();
  expect(driver.do(put("a1"))).toMatchObject({ kind: "put", created: true, lease: "a1" });
  expect(driver.machine.state.leases.get("a1")).toMatchObject({ ttlMs: 5_000, belongsTo: "k" });
  driver.do({ kind: "lease.expire", leases: ["a1"], asOfIndex: 1 });
  expect(counts(driver)).toEqual({ keys: 0, leases: 0, stateBytes: 0 });

  driver.do(put("a2"));
  const events = driver.apply({ command: { kind: "kv.delete", span: { key: "k" } } });
  expect(events.map(({ event }) => event)).toEqual(["wrote", "leaseEnded", "answer"]);
  expect(counts(driver)).toEqual({ keys: 0, leases: 0, stateBytes: 0 });
  expect(restored(driver.machine, 100).hash()).toBe(driver.machine.hash());
});

test("a later put gives the key a new TTL, or none", () => {
  const driver = new Driver();
  driver.do(put("a1"));
  expect(driver.do(put("a2", "w"))).toMatchObject({ created: false, lease: "a2" });
  expect(leaseEndReason(driver.machine.state, "a1")).toBe("deleted");
  expect(code(driver.do(put("a2")))).toBe("LEASE_EXISTS");
  driver.do({ kind: "kv.put", key: "k", value: "for ever" });
  expect(counts(driver)).toMatchObject({ keys: 1, leases: 0 });
});

test("its lease stays while others have put keys on it, also within one transaction", () => {
  const driver = new Driver();
  driver.do(put("a1"));
  const moved: Command = {
    kind: "kv.txn",
    compare: [],
    success: [
      { op: "delete", span: { key: "k" } },
      { op: "put", key: "other", value: "", lease: "a1" },
    ],
    failure: [],
  };
  expect(code(driver.do(moved))).toBe("txn");
  expect(counts(driver)).toMatchObject({ keys: 1, leases: 1 });
  driver.do({ kind: "lease.revoke", lease: "a1" });
  expect(counts(driver)).toMatchObject({ keys: 0, leases: 0 });
});

test("a refused put creates no lease, and no put takes over a lock's key", () => {
  const driver = new Driver();
  expect(code(driver.do({ ...put("a1"), prevExist: true } as Command))).toBe("CONDITION_FAILED");
  driver.do({ kind: "lock.acquire", name: "m", lease: { id: "b1", ttlMs: 5_000 }, wait: true });
  expect(code(driver.do(put("a1", "v", "m/00000000000000000002")))).toBe("ENTRY_PROTECTED");
  expect(counts(driver)).toMatchObject({ leases: 1 });
});
