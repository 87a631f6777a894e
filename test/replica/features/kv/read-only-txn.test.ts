/** Transactions that write nothing: one node reads for them, without a log entry. */
import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

const rangeOf = (key: string) => ({ success: [{ range: { key } }] });

test("a transaction that only reads creates no log entry, whichever branch it takes", () => {
  const s = new Cluster(3);
  const client = s.client(2);
  s.result(client.call("kv.put", { key: "a", value: "1" }));
  const before = s.logs.committed.length;
  const compare = [{ key: "a", target: "value", op: "=", value: "2" } as const];
  const nested = { txn: { compare, failure: [{ range: { key: "a" } }] } };
  const read = s.result(client.call("kv.txn", { compare, success: [], failure: [nested] }));
  expect(read).toMatchObject({ succeeded: false, revision: 2 });
  expect(read.results[0]).toMatchObject({
    txn: { succeeded: false, results: [{ range: { records: [{ key: "a", value: "1" }] } }] },
  });
  expect(s.logs.committed.length).toBe(before);
  // A transaction that may write goes through the log, also when it takes the read-only branch.
  const mayWrite = { compare, success: [{ put: { key: "a", value: "3" } }], failure: [nested] };
  expect(s.result(client.call("kv.txn", mayWrite)).succeeded).toBe(false);
  expect(s.logs.committed.length).toBe(before + 1);
});

test("it sees what its connection has written before, without waiting for the responses", () => {
  const s = new Cluster(3);
  const client = s.client(2);
  s.logs.autoCommit = false;
  const put = client.call("kv.put", { key: "a", value: "1" });
  const read = client.call("kv.txn", rangeOf("a"));
  s.loop.advance(50);
  expect([put.outcome, read.outcome]).toEqual([null, null]);
  s.logs.autoCommit = true;
  s.logs.commit();
  expect(s.result(read).results).toMatchObject([{ range: { records: [{ value: "1" }] } }]);
});

test("with consistency serializable a disconnected node answers from its own state", () => {
  const s = new Cluster(3);
  const client = s.client(3);
  s.result(client.call("kv.put", { key: "a", value: "1" }));
  s.logs.isolate(s.log(3));
  const read = client.call("kv.txn", { ...rangeOf("a"), consistency: "serializable" });
  s.loop.settle();
  expect(read.outcome).toMatchObject({
    ok: true,
    result: { results: [{ range: { records: [{ value: "1" }] } }] },
  });
  expect(s.code(client.call("kv.txn", rangeOf("a")))).toBe("UNAVAILABLE");
});

test("under an Idempotency-Key its first response is stored, so it goes through the log", () => {
  const s = new Cluster(1);
  const caller = s.caller();
  const ask = () => caller.call("kv.txn", rangeOf("a"), { idempotencyKey: "k" });
  const first = s.result(ask());
  s.result(caller.call("kv.put", { key: "a", value: "1" }));
  expect(s.result(ask())).toEqual(first);
});
