/** A transaction can delete keys and then put them, and each key still changes only once. */
import { expect, test } from "vitest";
import { type Command, newerOption, readKey, SINCE, type TxnStep } from "../../src/state/index.js";
import { Driver } from "./driver.js";

const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
const CLEAR = { op: "delete", span: { from: "c/", to: "c0" } } as const;
const put = (key: string, more: object = {}): TxnStep => ({
  op: "put",
  key,
  value: "new",
  ...more,
});
const keyOf = (at: number): string => `c/${String(at).padStart(4, "0")}`;

function filled(count: number): Driver {
  const driver = new Driver();
  for (let at = 0; at < count; at++) driver.do({ kind: "kv.put", key: keyOf(at), value: "old" });
  return driver;
}

const changesOf = (driver: Driver, command: Command): string[] =>
  driver
    .apply({ command })
    .flatMap(one => (one.event === "wrote" ? [`${one.change.cause} ${one.change.key}`] : []));

test.each([4, 40, 1_200])("replacing %i keys changes each key once", count => {
  const driver = filled(count);
  const before = driver.machine.state.revision;
  const kept = [0, 1, count - 1].map(keyOf);
  const gone = Array.from({ length: count - 3 }, (_, at) => keyOf(at + 2));
  expect(changesOf(driver, txn(CLEAR, ...kept.map(key => put(key))))).toEqual([
    ...gone.map(key => `deleted ${key}`),
    ...kept.map(key => `put ${key}`),
  ]);
  const { state } = driver.machine;
  expect(state.kv.count("", null)).toBe(3);
  expect(state.kv.get(keyOf(0))).toMatchObject({ version: 1, createRevision: before + 1 });
  expect(readKey(state, keyOf(0), before)).toMatchObject({ record: { value: "old" } });
  const past = driver.machine.range({ span: CLEAR.span, revision: before });
  expect(past).toMatchObject({ count });
  const fresh = new Driver();
  fresh.do(txn(...kept.map(key => put(key))));
  expect(state.bytes).toBe(fresh.machine.state.bytes);
});

test("the put finds no key", () => {
  const driver = filled(1);
  expect(driver.do(txn(CLEAR, put(keyOf(0), { value: "", keepValue: true })))).toMatchObject({
    code: "NO_SUCH_KEY",
  });
  const result = driver.do(txn(CLEAR, put(keyOf(0), { prev: true })));
  expect(result.kind === "txn" && result.results[1]).toEqual({
    kind: "put",
    key: keyOf(0),
    revision: 3,
    created: true,
  });
});

test("only the last of several puts and deletes of a key takes effect", () => {
  const key = keyOf(0);
  expect(changesOf(filled(1), txn(CLEAR, put(key), CLEAR))).toEqual([`deleted ${key}`]);
  expect(changesOf(filled(1), txn(put(key), CLEAR, put(key)))).toEqual([`put ${key}`]);
  expect(changesOf(filled(0), txn(put(key), CLEAR, put(key)))).toEqual([`put ${key}`]);
  expect(filled(1).do(txn(CLEAR, put(key), put(key)))).toMatchObject({ code: "INVALID_PARAMETER" });
});

test("the key leaves its lease, and its private lease ends", () => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a1", ttlMs: 5_000 });
  driver.do(txn(put("c/a", { lease: "a1" }), put("c/b", { lease: { id: "b1", ttlMs: 5_000 } })));
  driver.do(txn(CLEAR, put("c/a"), put("c/b")));
  driver.do({ kind: "lease.revoke", lease: "a1" });
  const { kv, leases } = driver.machine.state;
  expect([kv.count("", null), leases.has("b1")]).toEqual([2, false]);
});

test("a key that ended with a lock's private lease can be put", () => {
  const driver = new Driver();
  driver.do({ kind: "lock.acquire", name: "c/l", lease: { id: "a1", ttlMs: 5_000 }, wait: true });
  driver.do({ kind: "kv.put", key: "other", value: "", lease: "a1" });
  expect(changesOf(driver, txn({ ...CLEAR, endsLocks: true }, put("other")))).toEqual([
    expect.stringMatching(/^deleted c\/l\//),
    "put other",
  ]);
  const { kv, leases, leaseKeys } = driver.machine.state;
  expect([kv.get("other")?.lease, leases.has("a1"), leaseKeys.count("a1")]).toEqual(["", false, 0]);
});

test.each([
  ["a lock request", { lease: "a1" }, {}],
  ["a key that would become a lock request", {}, { lease: "a1" }],
])("%s cannot be replaced", (_what, before, after) => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a1", ttlMs: 5_000 });
  driver.do(txn(put("c/a1", before)));
  expect(driver.do(txn({ op: "delete", span: { key: "c/a1" } }, put("c/a1", after)))).toMatchObject(
    { code: "INVALID_PARAMETER" },
  );
});

test("older entries reject the put", () => {
  const driver = new Driver();
  driver.format = SINCE.putAfterDelete - 1;
  driver.do(txn(put("c/a")));
  expect(driver.do(txn(CLEAR, put("c/a")))).toMatchObject({ code: "INVALID_PARAMETER" });
});

test("older entries cannot contain a step that ends locks", () => {
  const command = txn({ ...CLEAR, endsLocks: true });
  const driver = new Driver();
  driver.format = SINCE.stepsKeepLocks - 1;
  expect(newerOption(command, driver.format)).toBe("locks");
  expect(driver.do(command)).toMatchObject({ details: { parameter: "command" } });
});
