/** The oldest and newest keys of a lock, as etcd's clients ask for them. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { RangeQuery, RangeResult, RecordView } from "../../src/state/index.js";
import { Driver } from "./driver.js";
import { modelledCommand } from "./random/modelled.js";

const prefix = (name: string) => ({ from: `${name}/`, to: `${name}0` });

/** What a scan of the whole range finds. */
function expected(all: RangeResult, { descending, maxCreateRevision: most }: RangeQuery) {
  const matching = all.records.filter(one => one.createRevision <= (most ?? one.createRevision));
  const sign = descending === true ? -1 : 1;
  const sorted = matching.sort((a, b) => sign * (a.createRevision - b.createRevision));
  return { records: sorted.slice(0, 1), more: sorted.length > 1, count: all.count };
}

const queries = fc.record({
  name: fc.constantFrom("a", "b", "n", "n/m"),
  descending: fc.boolean(),
  most: fc.option(fc.integer({ min: 1, max: 60 }), { nil: undefined }),
});

test("the first and last in a queue are those of a whole range, also within transactions", () => {
  fc.assert(
    fc.property(
      fc.array(fc.tuple(modelledCommand, queries), { minLength: 10, maxLength: 60 }),
      fc.constantFrom("1", "2", "a3"),
      (steps, lease) => {
        const driver = new Driver();
        for (const id of ["1", "2", "a3"])
          driver.do({ kind: "lease.grant", lease: id, ttlMs: 90_000 });
        for (const [one, { name, descending, most }] of steps) {
          driver.do(one);
          const span = prefix(name);
          const bound = most === undefined ? {} : { maxCreateRevision: most, countAll: true };
          const query = { span, sortBy: "createRevision", limit: 1, descending, ...bound } as const;
          const all = driver.machine.range({ span }) as RangeResult;
          expect(driver.machine.range(query)).toMatchObject(expected(all, query));
          const done = driver.do({
            kind: "kv.txn",
            compare: [],
            success: [
              { op: "put", key: `${name}/${lease}`, value: "", lease },
              { op: "range", query },
              { op: "range", query: { span } },
            ],
            failure: [],
          });
          if (done.kind !== "txn") continue;
          const [, first, whole] = done.results as [object, RangeResult, RangeResult];
          expect(first).toMatchObject(expected(whole, query));
        }
      },
    ),
  );
});

test("every request that joins a lock queue finds the holder, however long the queue is", () => {
  const driver = new Driver();
  const found: (RecordView | undefined)[] = [];
  for (let at = 1; at <= 50; at++) {
    const lease = at.toString(16);
    driver.do({ kind: "lease.grant", lease, ttlMs: 90_000 });
    const query = { span: prefix("lock"), sortBy: "createRevision", limit: 1 } as const;
    const put = { op: "put", key: `lock/${lease}`, value: "", lease } as const;
    const success = [put, { op: "range", query } as const];
    const done = driver.do({ kind: "kv.txn", compare: [], success, failure: [] });
    if (done.kind === "txn") found.push((done.results[1] as RangeResult).records[0]);
  }
  expect(found.map(record => record?.key)).toEqual(Array.from({ length: 50 }, () => "lock/1"));
});
