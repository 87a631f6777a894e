/**
 * Work queues over a cluster of replicas: waiting receivers, who is woken, and what the others get.
 */
import type { ResultOf } from "holdfast-protocol";
import { expect, it } from "vitest";
import { type Asked, type Client, Cluster } from "../../cluster.js";

const Q = "orders";
const TTL = 10_000;
type Claimed = ResultOf<"queue.claim">;

/** A cluster whose members have agreed on the entry format that has queues. */
function upgraded(nodes: number): Cluster {
  const s = new Cluster(nodes);
  s.loop.runUntil(() => s.code(push(s.client(), "first")) === "ok", 5_000);
  s.result(s.client().call("queue.purge", { name: Q }));
  return s;
}

const push = (client: Client, value: string, more: object = {}) =>
  client.call("queue.push", { name: Q, value, ...more });
const claim = (client: Client, more: object = {}, context: object = {}) =>
  client.call("queue.claim", { name: Q, ttlMs: TTL, ...more }, context);
const values = ({ items }: Claimed) => items.map(({ value }) => value);

it("an item goes from a push at one node to a worker at another, and is deleted when acknowledged", () => {
  const s = upgraded(3);
  const { id } = s.result(push(s.client(1), "a")) as { id: number };
  const got = s.result(claim(s.client(2)));
  expect(got).toMatchObject({ items: [{ id, value: "a", attempt: 1 }], ttlMs: TTL });
  expect(got.remainingMs).toBeGreaterThan(TTL - 500);
  const token = got.items[0]?.token ?? 0;
  expect(s.result(claim(s.client(3)))).toEqual({ items: [] });
  s.result(s.client(3).call("queue.ack", { name: Q, token }));
  expect(s.code(s.client(1).call("queue.ack", { name: Q, token }))).toBe("NOT_CLAIMED");
  expect(s.result(s.client(1).call("queue.inspect", { name: Q }))).toMatchObject({ claimed: 0 });
});

it("waiting workers get items as they come, on every node, each item once", () => {
  const s = upgraded(3);
  const waiting = [1, 2, 3, 1, 2, 3].map(node => claim(s.client(node), { waitMs: -1 }));
  s.loop.advance(1_000);
  expect(waiting.filter(({ outcome }) => outcome !== null)).toEqual([]);
  const items = ["1", "2", "3", "4", "5", "6"];
  for (const value of items) s.result(push(s.client(2), value));
  expect(
    s
      .results(...waiting)
      .flatMap(values)
      .sort(),
  ).toEqual(items);
});

it("a worker that asks for many leaves some for the others that wait", () => {
  const s = upgraded(1);
  const waiting = [1, 2, 3].map(() => claim(s.client(), { waitMs: -1, limit: 100 }));
  s.loop.advance(100);
  const items = ["1", "2", "3", "4", "5", "6"].map(value => ({ value }));
  s.result(s.client().call("queue.push", { name: Q, items }));
  expect(s.results(...waiting).map(result => result.items.length)).toEqual([2, 2, 2]);
});

it.each([{}, { idempotencyKey: "k" }])("a wait ends in time, with no item (%o)", context => {
  const s = upgraded(3);
  const asked = claim(s.client(2), { waitMs: 2_000 }, context);
  s.loop.advance(1_900);
  expect(asked.outcome).toBeNull();
  s.loop.advance(300);
  expect(s.result(asked)).toEqual({ items: [] });
  s.result(push(s.client(1), "late"));
  const again = claim(s.client(3), { waitMs: 2_000 }, context);
  const isKept = "idempotencyKey" in context;
  expect(values(s.result(again))).toEqual(isKept ? [] : ["late"]);
});

it("a worker that cannot accept the item does not keep it from the next", () => {
  const s = upgraded(1);
  const lease = s.result(s.client().call("lease.grant", { ttlMs: TTL })).lease;
  const first = s.client().call("queue.claim", { name: Q, lease, waitMs: -1 });
  const second = claim(s.client(), { waitMs: -1 });
  s.loop.advance(100);
  s.result(s.client().call("lease.revoke", { lease }));
  s.result(push(s.client(), "a"));
  expect(s.code(first)).toBe("LEASE_ENDED");
  expect(values(s.result(second))).toEqual(["a"]);
});

it("a cancelled wait is answered, and claims nothing", () => {
  const s = upgraded(1);
  const asked = claim(s.client(), { waitMs: -1 });
  s.loop.advance(100);
  asked.call.cancel();
  expect(s.code(asked)).toBe("CANCELLED");
  s.result(push(s.client(), "a"));
  expect(values(s.result(claim(s.client())))).toEqual(["a"]);
});

it("items claimed for a disconnected caller are returned at once, without a counted attempt", () => {
  const s = upgraded(1);
  const waits = s.caller();
  claim(waits, { waitMs: -1 });
  const answered = s.caller();
  s.result(push(s.client(), "a"));
  s.loop.advance(100);
  const asked: Asked<"queue.claim"> = claim(answered);
  s.loop.advance(100);
  waits.connection.close(true);
  answered.connection.close(true);
  s.loop.advance(100);
  expect(asked.outcome).toMatchObject({ ok: true });
  const { items } = s.result(claim(s.client(), { waitMs: 1_000 }));
  expect(items).toMatchObject([{ value: "a", attempt: 1 }]);
});

it("a lease that ends brings its items back after the pause, to a worker that waits", () => {
  const s = upgraded(3);
  s.result(push(s.client(1), "a"));
  const lost = s.result(claim(s.client(1)));
  const next = claim(s.client(3), { waitMs: -1 });
  s.loop.advance(TTL / 2);
  expect(next.outcome).toBeNull();
  s.loop.advance(TTL / 2 + 3_000);
  expect(s.result(next).items).toMatchObject([{ value: "a", attempt: 2 }]);
  const token = lost.items[0]?.token ?? 0;
  expect(s.code(s.client(1).call("queue.ack", { name: Q, token }))).toBe("NOT_CLAIMED");
});

it("a claim that is extended keeps its item", () => {
  const s = upgraded(3);
  s.result(push(s.client(1), "a"));
  const token = s.result(claim(s.client(1))).items[0]?.token ?? 0;
  for (let i = 0; i < 4; i++) {
    s.loop.advance(TTL / 2);
    const extended = s.result(s.client(2).call("queue.extend", { name: Q, token }));
    expect(extended).toEqual({ ttlMs: TTL, remainingMs: TTL });
  }
  expect(s.code(s.client(1).call("queue.ack", { name: Q, token }))).toBe("ok");
});

it("dead items are listed, with their errors, and can be requeued", () => {
  const s = upgraded(1);
  const client = s.client();
  s.result(push(client, "a", { group: "g" }));
  const token = s.result(claim(client)).items[0]?.token ?? 0;
  const dead = { name: Q, token, outcome: "dead", error: "no such address" } as const;
  expect(s.result(client.call("queue.nack", dead))).toEqual({ state: "dead" });
  expect(s.result(client.call("queue.items", { name: Q, state: "dead" })).items).toMatchObject([
    { value: "a", state: "dead", attempt: 1, error: "no such address", group: "g" },
  ]);
  expect(s.result(client.call("queue.requeue", { name: Q }))).toEqual({ requeued: 1, more: false });
  expect(s.result(claim(client)).items).toMatchObject([{ attempt: 1, error: "no such address" }]);
  expect(s.code(client.call("queue.requeue", { name: Q, ids: [7] }))).toBe("NO_SUCH_ITEM");
});

it("queues are listed by name, with their settings", () => {
  const s = upgraded(1);
  const client = s.client();
  for (const name of ["a", "b1", "b2", "c"])
    s.result(client.call("queue.push", { name, value: "" }));
  s.result(client.call("queue.configure", { name: "b2", paused: true }));
  const list = (more: object) => s.result(client.call("queue.list", more));
  const all = list({ prefix: "b" });
  expect(all.queues.map(({ name, settings }) => [name, settings.paused])).toEqual([
    ["b1", false],
    ["b2", true],
  ]);
  expect(list({ prefix: "b", after: "b1", limit: 1 })).toMatchObject({ queues: [{ name: "b2" }] });
  expect(list({ limit: 3 })).toMatchObject({ more: true });
});

it("a worker hears that its claim has ended while its lease lives on", () => {
  const s = upgraded(3);
  s.result(s.client(1).call("queue.configure", { name: Q, maxRunMs: 1_000, retryMs: 60_000 }));
  const worker = s.client(2);
  const { lease } = s.result(worker.call("lease.grant", { ttlMs: 60_000 }));
  s.result(push(s.client(1), "a"));
  s.result(push(s.client(1), "b"));
  const claimed = s.result(worker.call("queue.claim", { name: Q, lease, limit: 2 }));
  const [a, b] = claimed.items.map(({ id, token }) => ({ id, token }));
  s.result(s.client(3).call("queue.purge", { name: Q, ids: [b?.id ?? 0] }));
  s.loop.advance(1_500);
  expect(worker.of("itemLost")).toEqual([
    { event: "itemLost", lease, name: Q, token: b?.token, reason: "deleted" },
    { event: "itemLost", lease, name: Q, token: a?.token, reason: "overdue" },
  ]);
});

it("a transaction ends an item, pushes the next and draws a number", () => {
  const s = upgraded(3);
  const client = s.client(2);
  s.result(push(client, "a"));
  const token = s.result(claim(client)).items[0]?.token ?? 0;
  const item = { queue: Q, token };
  expect(s.result(client.call("sequence.next", { name: "s", item }))).toEqual({
    first: 1,
    last: 1,
  });
  expect(s.result(client.call("queue.items", { name: Q })).items).toMatchObject([
    { numbers: [{ name: "s", first: 1, last: 1 }] },
  ]);
  const guarded = { key: "k", value: "v", heldBy: item };
  expect(s.code(client.call("kv.put", guarded))).toBe("ok");
  const done = client.call("kv.txn", {
    success: [
      { ack: { name: Q, token } },
      { push: { name: "next", value: "b" } },
      { push: { name: "next", items: [{ value: "c" }] } },
      { draw: { name: "s" } },
      { append: { prefix: "invoices", value: "a", sequence: "s" } },
    ],
  });
  expect(s.result(done).results).toEqual([
    { ack: {} },
    { push: { id: expect.any(Number) } },
    { push: { items: [{ id: expect.any(Number) }] } },
    { draw: { first: 2, last: 2 } },
    { append: { key: "invoices/0000000000000003", revision: expect.any(Number), number: 3 } },
  ]);
  expect(s.code(client.call("kv.put", guarded))).toBe("NOT_CLAIMED");
  expect(s.code(client.call("kv.txn", { heldBy: item }))).toBe("NOT_CLAIMED");
  expect(s.result(client.call("sequence.get", { name: "s" }))).toEqual({ nextNumber: 4 });
  expect(s.code(client.call("sequence.set", { name: "s", nextNumber: 3 }))).toBe(
    "SEQUENCE_MISMATCH",
  );
  expect(s.code(client.call("sequence.drop", { name: "s", nextNumber: 4 }))).toBe("ok");
});

it("an item keeps its labels through a duplicate push, a retry and a requeue", () => {
  const s = upgraded(3);
  s.loop.advance(1_000);
  expect(s.replicas[0]?.coordinator.features).toContain("itemLabels");
  const [c, labels] = [s.client(), { tenant: "acme" }];
  const items = [{ value: "a", labels, dedupeKey: "k" }];
  s.result(c.call("kv.txn", { success: [{ push: { name: Q, items } }] }));
  s.result(push(c, "a", { labels: { tenant: "other" }, dedupeKey: "k" }));
  for (const outcome of ["retry", "dead"] as const) {
    const [item] = s.result(claim(c)).items;
    expect(item?.labels).toEqual(labels);
    s.result(c.call("queue.nack", { name: Q, token: item?.token ?? 0, outcome, delayMs: 0 }));
  }
  s.result(c.call("queue.requeue", { name: Q }));
  s.result(push(c, "b", { labels: {} }));
  const listed = s.result(c.call("queue.items", { name: Q })).items;
  expect(listed.map(item => item.labels)).toEqual([labels, undefined]);
});
