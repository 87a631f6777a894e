/** Keys, expiry and priorities as a node's callers see them. */
import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";

const name = "q";
const keyed = { name, dedupeKey: "k" };
const push = { ...keyed, value: "", dedupeMode: "replace" } as const;

test("the features are rejected until the log has format 10", () => {
  const upgrade = writeFormat(9);
  const s = new Cluster(3);
  const codes = () =>
    [
      s.client().call("queue.push", push),
      s.client().call("kv.txn", { success: [{ txn: { success: [{ push }] } }] }),
      s.client().call("queue.cancel", keyed),
      s.client().call("queue.configure", { name, keepDeadMs: 600_000 }),
      s.client().call("queue.configure", { name, priorityLabel: "level" }),
    ].map(call => (s.code(call) === "ok" ? "ok" : JSON.stringify(call.outcome)));
  expect(codes()).toEqual(Array(5).fill(expect.stringContaining("an upgraded member leads")));
  upgrade();
  s.loop.advance(35_000);
  expect(codes()).toEqual(Array(5).fill("ok"));
});

test("the mode latest and a purge of waiting items are rejected until the log has format 11", () => {
  const upgrade = writeFormat(10);
  const s = new Cluster(3);
  const codes = () =>
    [
      s.client().call("queue.push", { ...push, dedupeMode: "latest" }),
      s.client().call("queue.purge", { name, state: "waiting" }),
    ].map(call => (s.code(call) === "ok" ? "ok" : JSON.stringify(call.outcome)));
  expect(codes()).toEqual(Array(2).fill(expect.stringContaining("an upgraded member leads")));
  upgrade();
  s.loop.advance(35_000);
  expect(codes()).toEqual(["ok", "ok"]);
});

test("a listing shows a key only for its holder, and levels only with priorities", () => {
  writeFormat(12);
  const s = new Cluster(3);
  s.loop.advance(1_000);
  const client = s.client();
  const listed = () =>
    s.result(client.call("queue.items", { name })).items.map(one => [one.dedupeKey, one.priority]);
  s.result(client.call("queue.push", push));
  s.result(client.call("queue.claim", { name, ttlMs: 60_000 }));
  expect(listed()).toEqual([["k", undefined]]);

  s.result(client.call("queue.configure", { name, priorityLabel: "level" }));
  const pushed = s.result(client.call("queue.push", { ...push, labels: { level: "High" } }));
  expect(listed()).toEqual([
    [undefined, "normal"],
    ["k", "high"],
  ]);
  expect(s.result(client.call("queue.find", keyed))).toMatchObject({ item: pushed });
  expect(s.result(client.call("queue.cancel", keyed))).toEqual({ outcome: "cancelled", ...pushed });
  expect(s.result(client.call("queue.cancel", keyed))).toEqual({ outcome: "notFound" });
  expect(s.result(client.call("queue.find", keyed))).toEqual({});
});

test("only a successor is found with the ID of the run for which it waits", () => {
  const s = new Cluster(3);
  s.loop.advance(1_000);
  const client = s.client();
  const push = () =>
    s.result(client.call("queue.push", { ...keyed, value: "", dedupeMode: "latest" }));
  const awaited = (params: typeof keyed | { name: string; id: number }) =>
    s.result(client.call("queue.find", params)).supersededId;
  push();
  const { id } = s.result(client.call("queue.claim", { name, ttlMs: 60_000 })).items[0]!;
  expect(awaited(keyed)).toBeUndefined();
  push();
  expect([awaited(keyed), awaited({ name, id })]).toEqual([id, undefined]);
  s.result(client.call("queue.cancel", keyed));
  expect(awaited(keyed)).toBeUndefined();
});

test("a listing omits a key without a mode, so a copy of the listed item is no duplicate", () => {
  const s = new Cluster(3);
  s.loop.advance(1_000);
  const client = s.client();
  s.result(client.call("queue.push", { ...keyed, value: "" }));
  const { items } = s.result(client.call("queue.items", { name }));
  expect(items.map(one => one.dedupeKey)).toEqual([undefined]);
  expect(s.result(client.call("queue.find", keyed)).item?.dedupeKey).toBe("k");
});
