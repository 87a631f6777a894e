import { expect, it } from "vitest";
import { type Client, Cluster } from "../../cluster.js";

const TTL = 10_000;

const put = (client: Client, more: object = {}, context: object = {}) =>
  client.call("kv.put", { key: "a", value: "v", ttlMs: TTL, ...more }, context);

const exists = (s: Cluster): boolean =>
  s.result(s.client(2).call("kv.range", { key: "a" }, {})).count === 1;

it.each([1, 2])("a key with a TTL is deleted after that time, with a request to node %d", node => {
  const s = new Cluster(3);
  expect(s.result(put(s.client(node)))).toMatchObject({ created: true, lease: expect.any(String) });
  s.loop.advance(TTL - 1_000);
  expect(exists(s)).toBe(true);
  s.loop.advance(3_000);
  expect(exists(s)).toBe(false);
});

it("its lease can be kept alive, and a later put without a TTL makes the key permanent", () => {
  const s = new Cluster(3);
  const { lease = "" } = s.result(put(s.client()));
  s.loop.advance(TTL - 1_000);
  s.result(s.client(3).call("lease.keepalive", { lease }, {}));
  s.loop.advance(TTL - 1_000);
  expect(exists(s)).toBe(true);
  s.result(put(s.client(), { ttlMs: undefined }));
  s.loop.advance(2 * TTL);
  expect(exists(s)).toBe(true);
});

it.each([
  ["an Idempotency-Key", { idempotencyKey: "one" }],
  ["a client's number", { request: { client: "7f3a51c09be2d488", number: 1, low: 1 } }],
])("repeated under %s it is written once, and gets the first response", (_what, context) => {
  const s = new Cluster(3);
  const first = s.result(put(s.client(1), {}, context));
  expect(s.result(put(s.client(2), {}, context))).toEqual(first);
  s.loop.advance(TTL + 2_000);
  expect(s.result(put(s.client(3), {}, context))).toEqual(first);
  expect(exists(s)).toBe(false);
});

it("has a lease of its own, also under an Idempotency-Key that was used before", () => {
  const s = new Cluster(1);
  const under = { idempotencyKey: "order-17" };
  const first = s.result(put(s.client(), { ttlMs: 3_600_000 }, under));
  // Responses are forgotten after 10 minutes, when the next entry comes.
  s.loop.advance(11 * 60_000);
  s.result(s.client().call("kv.put", { key: "b", value: "" }));
  const second = s.result(put(s.client(), { ttlMs: 3_600_000 }, under));
  expect(second.lease).not.toBe(first.lease);
});

it("leaves no lease if its condition is false", () => {
  const s = new Cluster(3);
  s.result(put(s.client(), { ttlMs: undefined }));
  for (let i = 0; i < 3; i++)
    expect(s.code(put(s.client(), { prevExist: false }))).toBe("CONDITION_FAILED");
  s.loop.settle();
  expect(s.result(s.client().call("lease.list", {}, {})).leases).toEqual([]);
});
