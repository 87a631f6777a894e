/** Ranges within transactions: the same results as `kv.range`, and none that was not requested. */
import { expect, test } from "vitest";
import { type Command, type RangeQuery, readKey, type TxnStep } from "../../src/state/index.js";
import { Driver } from "./driver.js";

const price = { span: { key: "price" } };
const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});
const range = (query: RangeQuery): TxnStep => ({ op: "range", query });

function priced(): { readonly driver: Driver; readonly old: number } {
  const driver = new Driver({ historyRevisions: 3 });
  driver.do({ kind: "kv.put", key: "price", value: "old" });
  const old = driver.machine.revision;
  driver.do({ kind: "kv.put", key: "price", value: "new" });
  return { driver, old };
}

test("a range at a revision returns the state of then, whatever earlier steps write", () => {
  const { driver, old } = priced();
  const write = { op: "put", key: "price", value: "newest" } as const;
  const present = driver.machine.revision;
  const steps = [write, range({ ...price, revision: old }), range({ ...price, revision: present })];
  expect(driver.do(txn(...steps, range(price)))).toMatchObject({
    results: [
      { kind: "put" },
      { records: [{ value: "old" }], count: 1 },
      { records: [{ value: "new" }], count: 1 },
      { records: [{ value: "newest" }], count: 1 },
    ],
  });
});

test("a revision that is compacted, or in the future, refuses the whole transaction", () => {
  const { driver, old } = priced();
  const write = { op: "put", key: "other", value: "" } as const;
  expect(driver.do(txn(write, range({ ...price, revision: 99 })))).toMatchObject({
    code: "REVISION_IN_FUTURE",
  });
  for (let i = 0; i < 5; i++) driver.do({ kind: "kv.put", key: "price", value: `${i}` });
  expect(driver.do(txn(write, range({ ...price, revision: old })))).toMatchObject({
    code: "HISTORY_GONE",
  });
  expect(readKey(driver.machine.state, "other")).toMatchObject({ record: null });
});

test("a count ignores a given order", () => {
  const { driver } = priced();
  const query = { span: { from: "", to: null }, countOnly: true, sortBy: "value" } as const;
  const counted = { records: [], count: 1, more: false };
  expect(driver.machine.range(query)).toMatchObject(counted);
  expect(driver.do(txn(range(query)))).toMatchObject({ results: [counted] });
});

test("the first few in an order are those that sorting all would return", () => {
  const driver = new Driver();
  for (let i = 0; i < 300; i++)
    driver.do({ kind: "kv.put", key: `k/${i}`, value: `${(i * 7) % 40}` });
  for (const descending of [false, true]) {
    const query = { span: { from: "k/", to: "k0" }, sortBy: "value", descending } as const;
    const all = driver.machine.range(query);
    for (const limit of [1, 5, 31]) {
      const few = driver.machine.range({ ...query, limit });
      if (all.kind !== "range" || few.kind !== "range") throw new Error("refused");
      expect(few).toEqual({ ...all, records: all.records.slice(0, limit), more: true });
    }
  }
});

test("a range that must be complete refuses the whole transaction if it would be truncated", () => {
  const driver = new Driver({ maxRangeItems: 3 });
  const span = { from: "k", to: "l" };
  for (const key of ["k1", "k2", "k3"]) driver.do({ kind: "kv.put", key, value: "" });
  expect(driver.do(txn(range({ span, whole: true })))).toMatchObject({ results: [{ count: 3 }] });
  driver.do({ kind: "kv.put", key: "k4", value: "" });
  const { revision } = driver.machine;
  const write = { op: "put", key: "other", value: "" } as const;
  expect(driver.do(txn(write, range({ span, whole: true })))).toMatchObject({
    code: "RESULT_TOO_LARGE",
  });
  expect(driver.machine.revision).toBe(revision);
  expect(driver.machine.range({ span, whole: true })).toMatchObject({ code: "RESULT_TOO_LARGE" });
  expect(driver.machine.range({ span, whole: true, limit: 2 })).toMatchObject({ more: true });
});

test("all keys may be counted in spite of bounds on revisions", () => {
  const driver = new Driver();
  for (const key of ["k1", "k2", "k3"]) driver.do({ kind: "kv.put", key, value: "" });
  const query = { span: { from: "k", to: "l" }, minModRevision: 4 } as const;
  const all = { ...query, countAll: true } as const;
  const byCreation = { ...all, sortBy: "createRevision" } as const;
  expect(driver.machine.range(query)).toMatchObject({ count: 1 });
  for (const each of [all, byCreation]) {
    const found = driver.machine.range(each);
    expect(found).toMatchObject({ records: [{ key: "k3" }], count: 3, more: false });
  }
  const gone = { op: "delete", span: { key: "k1" } } as const;
  expect(driver.do(txn(gone, range(all), range(byCreation), range(query)))).toMatchObject({
    results: [{ deleted: 1 }, { count: 2 }, { count: 2 }, { count: 1 }],
  });
});
