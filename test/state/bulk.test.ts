/** Commands and reads that concern many keys give the same results without a search for each key. */
import fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { KeyMap } from "../../src/state/core/kv/key-map.js";
import type { Command, RangeQuery, TxnStep } from "../../src/state/index.js";
import { StateDigest } from "../../src/state/kernel/snapshot/digest.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";

afterEach(() => vi.restoreAllMocks());

const ALL = { from: "k/", to: "k0" };
const keyOf = (n: number): string => `k/${100 + n}`;
const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});

function filled(): Driver {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 60_000 });
  for (let n = 0; n < 100; n++) {
    const put = { kind: "kv.put", key: keyOf((n * 37) % 100), value: `${n % 5}` } as const;
    driver.do(n % 3 === 0 ? { ...put, lease: "a" } : put);
  }
  return driver;
}

const query: fc.Arbitrary<RangeQuery> = fc.record(
  {
    span: fc.constantFrom(ALL, { from: keyOf(20), to: keyOf(90) }, { from: "", to: null }),
    limit: fc.constantFrom(1, 7, 500),
    after: fc.nat(120).map(keyOf),
    descending: fc.boolean(),
    sortBy: fc.constantFrom("key", "value", "version", "createRevision", "modRevision"),
    minModRevision: fc.oneof(fc.nat(100), fc.constant(0)),
    countOnly: fc.constantFrom(false, false, true),
    countAll: fc.boolean(),
    keysOnly: fc.boolean(),
  },
  { requiredKeys: ["span"] },
);

test("a read at a past revision returns what the read returned then, and builds no sorted map", () => {
  const driver = filled();
  const then = restored(driver.machine, 65_536);
  for (let n = 0; n < 150; n++) {
    const key = keyOf((n * 14) % 120);
    driver.do(
      n % 7 < 3 ? { kind: "kv.delete", span: { key } } : { kind: "kv.put", key, value: "" },
    );
  }
  const set = vi.spyOn(KeyMap.prototype, "set");
  fc.assert(
    fc.property(query, asked => {
      const past = driver.machine.range({ ...asked, revision: then.revision });
      expect(past).toEqual({ ...then.range(asked), revision: driver.machine.revision });
    }),
    { numRuns: cases(300) },
  );
  expect(set.mock.calls.length).toBe(0);
});

const SOME = { from: keyOf(10), to: keyOf(90) };
const each = Array.from({ length: 80 }, (_, n) => ({ key: keyOf(10 + n) }));

test.each<[string, Command]>([
  ["a command", { kind: "kv.delete", span: SOME }],
  ["a transaction", txn({ op: "delete", span: SOME })],
])("%s deletes a range at once, with the effects of deleting each key", (_name, command) => {
  const [single, bulk] = [filled(), filled()];
  const expected = single.apply({
    command: txn(...each.map(span => ({ op: "delete", span }) as const)),
  });
  const removed = vi.spyOn(KeyMap.prototype, "delete");
  const events = bulk.apply({ command });
  expect(removed.mock.calls.length).toBe(0);
  // The last event is the response.
  expect(events.slice(0, -1)).toEqual(expected.slice(0, -1));
  expect(bulk.machine.hash()).toBe(single.machine.hash());
  expect(bulk.machine.state.leaseKeys.count("a")).toBe(single.machine.state.leaseKeys.count("a"));
});

test("a transaction deletes the keys around a lock and an earlier put in runs", () => {
  const [single, bulk] = [filled(), filled()];
  const name = keyOf(50);
  for (const driver of [single, bulk])
    driver.do({ kind: "lock.acquire", name, lease: "a", wait: false });
  const put = { op: "put", key: keyOf(89), value: "" } as const;
  const later = [
    { op: "append", prefix: "queue", value: "", lease: "a" },
    { op: "range", query: { span: ALL } },
  ] as const;
  const keys = bulk.machine.state.kv.values(SOME.from, SOME.to).map(({ key }) => ({ key }));
  const steps = keys.map(span => ({ op: "delete", span }) as const);
  single.do(txn(put, ...steps, ...later));
  const removed = vi.spyOn(KeyMap.prototype, "delete");
  const result = bulk.do(txn(put, { op: "delete", span: SOME, endsLocks: true }, ...later));
  expect(removed.mock.calls.length).toBeLessThan(50);
  expect(result).toMatchObject({ results: [{}, { deleted: 81 }, {}, { count: 20 }] });
  expect(bulk.machine.hash()).toBe(single.machine.hash());
});

test.each([
  [5, 1_100],
  [6, 1_000],
])("in format %i, the end of a lease with 1,100 locks records %i durations", (format, count) => {
  const driver = new Driver();
  driver.format = format;
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 60_000 });
  for (let n = 0; n < 1_100; n++)
    driver.do({ kind: "lock.acquire", name: `${n}`, lease: "a", wait: false });
  driver.nowMs += 2_000;
  driver.do({ kind: "lease.revoke", lease: "a" });
  expect(driver.machine.state.durations.hold.records.size).toBe(count);
});

test("a release looks up each of many waiting readers once, and they share one token", () => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 60_000 });
  const acquire = { kind: "lock.acquire", name: "gate", lease: "a", wait: true } as const;
  driver.do(acquire);
  const token = driver.machine.revision;
  for (let n = 0; n < 100; n++) driver.do({ ...acquire, mode: "shared" });
  driver.do(acquire);
  const get = vi.spyOn(KeyMap.prototype, "get");
  driver.do({ kind: "lock.release", grant: { name: "gate", token } });
  expect(get.mock.calls.length).toBeLessThan(250);
  const { lockQueues, kv } = driver.machine.state;
  const queue = lockQueues.get("gate");
  expect(queue?.granted).toBe(100);
  const fences = queue?.keys(1, 99).map(key => kv.get(key)?.request?.extra.sharedToken);
  expect(new Set(fences)).toEqual(new Set([token + 1]));
});

test("a snapshot in progress does not show that a later grant has renewed a private lease", () => {
  const driver = new Driver();
  const acquire = { kind: "lock.acquire", name: "gate", wait: true } as const;
  driver.do({ ...acquire, lease: { id: "a", ttlMs: 60_000 } });
  const token = driver.machine.revision;
  driver.do({ ...acquire, lease: { id: "b", ttlMs: 60_000 } });
  const [hash, view] = [driver.machine.hash(), driver.machine.snapshot()];
  driver.do({ kind: "lock.release", grant: { name: "gate", token } });
  const digest = new StateDigest();
  for (let part = view.next(65_536); part !== null; part = view.next(65_536)) digest.add(part);
  expect(digest.toString()).toBe(hash);
  const { sinceIndex } = restored(driver.machine, 65_536).state.leases.get("b") ?? {};
  expect(sinceIndex).toBe(driver.machine.appliedIndex);
});
