/** Deleting a prefix or a range ends no lock unless the request says so. */
import { expect, test } from "vitest";
import { SINCE } from "../../../../src/state/index.js";
import { MixedCluster } from "../../mixed-cluster.js";

const SPANS = [{ prefix: "jobs/" }, { key: "jobs/", rangeEnd: "k" }, { key: "j", toEnd: true }];

function start(isFinalized: boolean) {
  const s = MixedCluster.upgraded(3, SINCE.stepsKeepLocks - 1);
  const client = s.client(2);
  const finalize = () => s.result(client.call("cluster.finalize", {}));
  if (isFinalized) finalize();
  s.result(client.call("kv.delete", { key: "k" }));
  s.result(client.call("kv.append", { prefix: "jobs/line", value: "", ttlMs: 60_000 }));
  s.result(client.call("lock.acquire", { name: "jobs/42", ttlMs: 60_000 }));
  const isHeld = (): boolean =>
    s.result(client.call("lock.inspect", { name: "jobs/42" })).holderCount === 1;
  return { s, client, finalize, isHeld };
}

test.each(SPANS)("a delete of %j keeps locks, even before finalizing", span => {
  const { s, client, isHeld } = start(false);
  expect(s.result(client.call("kv.delete", span))).toMatchObject({ deleted: 1, lockKeysKept: 1 });
  expect(isHeld()).toBe(true);
  expect(s.result(client.call("kv.delete", { ...span, locks: true })).deleted).toBe(1);
  expect(isHeld()).toBe(false);
});

test.each(SPANS)("a nested step that deletes %j keeps locks", span => {
  const { s, client, isHeld } = start(true);
  const remove = (more: object) =>
    s.result(client.call("kv.txn", { success: [{ txn: { success: [{ delete: more }] } }] }));
  expect(remove(span).results).toMatchObject([
    { txn: { results: [{ delete: { deleted: 1, lockKeysKept: 1 } }] } },
  ]);
  expect(isHeld()).toBe(true);
  remove({ ...span, locks: true });
  expect(isHeld()).toBe(false);
});

test.each([{}, { locks: true }])("before finalizing, a step with %j ends locks", more => {
  const { s, client, isHeld } = start(false);
  const remove = (locks: object) =>
    client.call("kv.txn", { success: [{ delete: { prefix: "jobs/", ...locks } }] });
  expect(s.code(remove({ locks: false }))).toBe("INVALID_PARAMETER");
  expect(isHeld()).toBe(true);
  s.result(remove(more));
  expect(isHeld()).toBe(false);
});

test("a transaction that is retried after finalizing receives its first response", () => {
  const { s, client, finalize } = start(false);
  const request = { client: "0123456789abcdef", number: 1, low: 1 };
  const success = [{ delete: { prefix: "jobs/" } }];
  const send = () => s.result(client.call("kv.txn", { success }, { request }));
  const first = send();
  finalize();
  expect(send()).toEqual(first);
});

test("only lock requests are marked, and deleting such a key by its name ends the lock", () => {
  const { s, client, isHeld } = start(true);
  const { records } = s.result(client.call("kv.range", { prefix: "jobs/", markLocks: true }));
  expect(records.map(({ lock }) => lock)).toEqual(["jobs/42", undefined]);
  s.result(client.call("kv.txn", { success: [{ delete: { key: records[0]!.key } }] }));
  expect(isHeld()).toBe(false);
});
