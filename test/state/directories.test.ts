/**
 * Steps of transactions for etcd's v2 API: keys with a TTL, directories, causes of puts.
 */
import fc from "fast-check";
import { expect, test } from "vitest";
import {
  type Command,
  type CommandResult,
  leaseEndReason,
  listLeases,
  readHistory,
  type TxnStep,
} from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";

const code = (result: CommandResult) => (result.kind === "refused" ? result.code : result.kind);
const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
const put = (key: string, more: Partial<Extract<TxnStep, { op: "put" }>> = {}): TxnStep => ({
  op: "put",
  key,
  value: "v",
  ...more,
});
const lease = (id: string) => ({ id, ttlMs: 5_000 });
const counts = (driver: Driver) => {
  const { keys, leases, stateBytes } = driver.machine.counters();
  return { keys, leases, stateBytes };
};
const expire = (...leases: string[]): Command => ({
  kind: "lease.expire",
  leases,
  asOfIndex: 1_000,
});

test("a transaction makes leases for its keys, and they end together", () => {
  const driver = new Driver();
  const both = txn(put("a", { lease: lease("a1") }), {
    op: "append",
    prefix: "q",
    value: "job",
    lease: lease("a2"),
  });
  expect(driver.do(both)).toMatchObject({ results: [{ lease: "a1" }, { kind: "append" }] });
  expect(driver.machine.state.leases.get("a2")).toMatchObject({
    belongsTo: "q/00000000000000000002",
  });
  // The appended key is no lock request.
  expect(driver.machine.counters().lines).toBe(0);
  expect(restored(driver.machine, 100).hash()).toBe(driver.machine.hash());
  driver.do({ kind: "kv.delete", span: { key: "a" } });
  expect(leaseEndReason(driver.machine.state, "a1")).toBe("deleted");
  driver.do(expire("a2"));
  expect(counts(driver)).toEqual({ keys: 0, leases: 0, stateBytes: 0 });
});

test("a refused transaction makes no lease, and two steps cannot make the same one", () => {
  const driver = new Driver();
  const twice = txn(put("a", { lease: lease("a1") }), put("b", { lease: lease("a1") }));
  expect(code(driver.do(twice))).toBe("LEASE_EXISTS");
  driver.do({ kind: "lock.acquire", name: "m", lease: lease("b1"), wait: true });
  const overLock = txn(put("m/00000000000000000002", { lease: lease("a1") }));
  expect(code(driver.do(overLock))).toBe("ENTRY_PROTECTED");
  expect(driver.machine.state.leases.get("a1")).toBeUndefined();
});

test("when a directory's lease ends, all below it goes in the same write, and no more", () => {
  const driver = new Driver();
  driver.do(txn(put("d/", { isDirectory: true, lease: lease("d1") })));
  driver.do(txn(put("d/a"), put("d/b/c", { lease: lease("c1") }), put("d0"), put("d")));
  driver.do({ kind: "lock.acquire", name: "d/lock", lease: lease("b1"), wait: true });
  const events = driver.apply({ command: expire("d1") });
  const gone = events.flatMap(one => (one.event === "wrote" ? [one.change] : []));
  expect(new Set(gone.map(change => change.revision)).size).toBe(1);
  expect(gone.map(({ key, cause }) => [key, cause])).toEqual([
    ["d/", "expired"],
    ["d/a", "expired"],
    ["d/b/c", "expired"],
    ["d/lock/00000000000000000004", "expired"],
  ]);
  expect(counts(driver)).toMatchObject({ keys: 2, leases: 0 });
});

test("a directory stays one when its time is renewed, and what is below survives that", () => {
  const driver = new Driver();
  driver.do(txn(put("d/", { isDirectory: true, lease: lease("d1") }), put("d/a")));
  const renewal = { keepValue: true, value: "", isDirectory: true, cause: "refresh" } as const;
  driver.do(txn(put("d/", { ...renewal, lease: lease("d2") })));
  expect(leaseEndReason(driver.machine.state, "d1")).toBe("deleted");
  expect(counts(driver)).toMatchObject({ keys: 2, leases: 1 });
  driver.do(expire("d2"));
  expect(counts(driver)).toEqual({ keys: 0, leases: 0, stateBytes: 0 });
});

test("the history says what a client did, after a restart from a snapshot as well", () => {
  const driver = new Driver();
  driver.do(txn(put("a", { cause: "create" })));
  driver.do(txn(put("a", { cause: "compareAndSwap" }), put("b")));
  const causes = (machine: Driver["machine"]) => {
    const cursor = readHistory(machine.state, 2, "a", null);
    const changes = "kind" in cursor ? [] : cursor.next(100);
    return "kind" in changes ? [] : changes.map(({ cause }) => cause);
  };
  expect(causes(driver.machine)).toEqual(["create", "compareAndSwap", "put"]);
  expect(causes(restored(driver.machine, 100))).toEqual(["create", "compareAndSwap", "put"]);
});

const key = fc.constantFrom("a", "d/", "d/a", "d/e/", "d/e/f", "d/e/g");
const step: fc.Arbitrary<TxnStep> = fc.oneof(
  fc
    .record({ key, hasLease: fc.boolean(), keeps: fc.boolean(), isDirectory: fc.boolean() })
    .map(({ key: at, hasLease, keeps, isDirectory }) =>
      put(at, {
        ...(hasLease ? { lease: lease("") } : {}),
        ...(keeps ? { keepValue: true, value: "" } : {}),
        ...(isDirectory && at.endsWith("/") ? { isDirectory } : {}),
      }),
    ),
  fc.constant<TxnStep>({ op: "append", prefix: "d", value: "", lease: lease("") }),
  key.map((at): TxnStep => ({ op: "delete", span: { key: at } })),
);

test("whatever transactions do: no lease is left without its key, and a snapshot has all", () => {
  const steps = fc.array(fc.array(step, { maxLength: 3 }), { maxLength: 30 });
  const isExpired = fc.array(fc.nat({ max: 4 }), { minLength: 30, maxLength: 30 });
  const property = fc.property(steps, isExpired, (transactions, dice) => {
    const driver = new Driver();
    let made = 0;
    for (const [at, some] of transactions.entries()) {
      const named = some.map(one => {
        if (!("lease" in one) || typeof one.lease !== "object") return one;
        made += 1;
        return { ...one, lease: lease(made.toString(16)) };
      });
      driver.do(txn(...named));
      if (dice[at] === 0) driver.do(expire(Math.ceil(made / 2).toString(16), made.toString(16)));
    }
    const { machine } = driver;
    const { leases } = listLeases(machine.state, "", 1_000);
    expect(leases.filter(({ keyCount }) => keyCount !== 1)).toEqual([]);
    expect(restored(machine, 100).hash()).toBe(machine.hash());
    driver.do({ kind: "kv.delete", span: { from: "", to: null } });
    expect(counts(driver)).toEqual({ keys: 0, leases: 0, stateBytes: 0 });
  });
  fc.assert(property, { seed: Number(process.env["SEED"] ?? 1), numRuns: cases(200) });
});
