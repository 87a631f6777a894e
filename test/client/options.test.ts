/** No call ignores an option or a condition. */
import { barrier, type Client, counter, doubleBarrier, latch } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

// biome-ignore lint/suspicious/noExplicitAny: wrong types are tested here.
type Untyped = any;

const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
const PUT = { put: { key: "k", value: "v" } };

const CALLS: Readonly<Record<string, (hf: Client, options: Untyped) => unknown>> = {
  "kv.get": (hf, o) => hf.kv.get("k", o),
  "kv.list": (hf, o) => hf.kv.list({ prefix: "", ...o }),
  "kv.watch": (hf, o) => hf.kv.watch({ key: "k", ...o }),
  "kv.txn": (hf, o) => hf.kv.txn({ success: [PUT] }, o),
  "map.until": async (hf, o) => (await hf.kv.live({ prefix: "" })).until(() => true, o),
  "registry.members": (hf, o) => hf.registry("r").members(o),
  "registration.update": async (hf, o) => (await hf.registry("r").register(1)).update(2, o),
  semaphore: (hf, o) => hf.semaphore("s", { permits: 2, ...o }),
  "lock.inspect": (hf, o) => hf.lock("l").inspect(o),
  "lock.askToYield": (hf, o) => hf.lock("l").askToYield(o),
  "lock.expect": (hf, o) => hf.lock("l").expect({}, o),
  "held.confirm": async (hf, o) => (await hf.lock("l").acquire()).confirm(o),
  "held.release": async (hf, o) => (await hf.lock("l").acquire()).release(o),
  "election.leader": (hf, o) => hf.election("e").leader(o),
  "election.observe": (hf, o) => hf.election("e").observe(o),
  "election.runWhileLeading": (hf, o) => hf.election("e").runWhileLeading("", async () => {}, o),
  "leadership.proclaim": async (hf, o) => (await hf.election("e").campaign("")).proclaim("", o),
  "leadership.handOver": async (hf, o) => (await hf.election("e").campaign("")).handOver(o),
  "leases.grant": (hf, o) => hf.leases.grant({ ttlMs: 5_000, ...o }),
  "leases.keepalive": (hf, o) => hf.leases.keepalive("1", o),
  "leases.revoke": (hf, o) => hf.leases.revoke("1", o),
  "leases.get": (hf, o) => hf.leases.get("1", o),
  "leases.list": (hf, o) => first(hf.leases.list(o)),
  "cluster.status": (hf, o) => hf.cluster.status(o),
  "cluster.members": (hf, o) => hf.cluster.members(o),
  "cluster.add": (hf, o) => hf.cluster.add({ name: "n", peerUrls: [] }, o),
  "cluster.promote": (hf, o) => hf.cluster.promote("n", o),
  "cluster.remove": (hf, o) => hf.cluster.remove("n", o),
  "cluster.transfer": (hf, o) => hf.cluster.transfer(o),
  locks: (hf, o) => first(hf.locks(o)),
  ready: (hf, o) => hf.ready(o),
  call: (hf, o) => hf.call("kv.put", PUT.put, o),
  "queue.pushAll": (hf, o) => hf.queue("q").pushAll([{ value: 1 }], o),
  "queue.items": (hf, o) => first(hf.queue("q").items(o)),
  "queue.requeue": (hf, o) => hf.queue("q").requeue([1], o),
  "queue.inspect": (hf, o) => hf.queue("q").inspect(o),
  "queue.configure": (hf, o) => hf.queue("q").configure({}, o),
  "item.extend": async (hf, o) => {
    await hf.queue("q").push(1);
    return (await hf.queue("q").claim())[0]?.extend(o);
  },
  "claim.done": async (hf, o) => (await hf.schedule("j").claim(1))?.done("", o),
  "partitions.inspect": (hf, o) => hf.partitions("p", { count: 1 }).inspect(o),
  "sequence.get": (hf, o) => hf.sequence("s").get(o),
  "sequence.set": (hf, o) => hf.sequence("s").set(5, o),
  "sequence.drop": (hf, o) => hf.sequence("s").drop(5, o),
  "barrier.close": (hf, o) => barrier(hf, "b").close(o),
  "barrier.open": (hf, o) => barrier(hf, "b").open(o),
  "latch.countDown": (hf, o) => latch(hf, "l", 1).countDown("a", o),
  "latch.reset": (hf, o) => latch(hf, "l", 1).reset(o),
  "counter.get": (hf, o) => counter(hf, "c").get(o),
  "counter.add": (hf, o) => counter(hf, "c").add(1, o),
};

const attempt = async (act: () => unknown): Promise<unknown> => act();

test.each(Object.entries(CALLS))("%s rejects an unknown option", async (_name, call) => {
  const hf = (await begin()).connect();
  await expect(attempt(() => call(hf, { ifRevision: 7 }))).rejects.toMatchObject({
    code: "UNKNOWN_FIELD",
    details: { field: "ifRevision" },
  });
});

const WAITS: typeof CALLS = {
  "barrier.wait": (hf, o) => barrier(hf, "b").wait(o),
  "latch.wait": (hf, o) => latch(hf, "l", 0).wait(o),
  "doubleBarrier.enter": (hf, o) => doubleBarrier(hf, "d", 2).enter(o),
  "round.leave": async (hf, o) => (await doubleBarrier(hf, "d", 1).enter()).leave(o),
};

test.each(Object.entries(WAITS))("%s rejects a timeout, and writes nothing", async (name, call) => {
  const hf = (await begin()).connect();
  await expect(call(hf, { timeoutMs: 5_000 })).rejects.toThrow("unknown option timeoutMs");
  const { count } = await hf.call("kv.range", { prefix: "d/members/", countOnly: true });
  expect(count).toBe(name === "round.leave" ? 1 : 0);
});

test("tryAcquire rejects a time to wait", async () => {
  const lock = (await begin()).connect().lock("l");
  await expect(lock.tryAcquire({ waitMs: 5 } as never)).rejects.toThrow("unknown option waitMs");
});

test("a guard among the options of a transaction is rejected, with its right place", async () => {
  const hf = (await begin()).connect();
  const heldBy = await hf.lock("l").acquire();
  await heldBy.release();
  await expect(hf.kv.txn({ success: [PUT] }, { heldBy } as never)).rejects.toThrow(
    "heldBy must be part of the transaction",
  );
  expect(await hf.kv.get("k")).toBeNull();
});

test.each<[string, (hf: Untyped) => unknown]>([
  ["ifRevision", hf => hf.kv.put("k", "v", { ifRevision: undefined })],
  ["ifRevision", hf => hf.kv.delete("k", { ifRevision: undefined })],
  ["ifValue", hf => hf.kv.put("k", "v", { ifValue: undefined })],
  ["heldBy", hf => hf.kv.put("k", "v", { heldBy: undefined })],
  ["heldBy", hf => hf.kv.append("k", "v", { heldBy: undefined })],
  ["heldBy", hf => hf.queue("q").push(1, { heldBy: undefined })],
  ["heldBy", hf => hf.queue("q").pushAll([{ value: 1 }], { heldBy: undefined })],
  ["heldBy", hf => hf.queue("q").pushAll([{ value: 1, heldBy: undefined }])],
  ["heldBy", hf => hf.kv.txn({ success: [PUT], heldBy: undefined })],
  ["heldBy", hf => hf.kv.txn({ success: [PUT], heldBy: null })],
  ["compare", hf => hf.kv.txn({ success: [PUT], compare: undefined })],
  ["txn.compare", hf => hf.kv.txn({ success: [{ txn: { success: [PUT], compare: undefined } }] })],
  [
    "put.ifRevision",
    hf => hf.kv.txn({ success: [{ put: { ...PUT.put, ifRevision: undefined } }] }),
  ],
  ["prevRevision", hf => hf.call("kv.put", { ...PUT.put, prevRevision: undefined })],
  ["prevExist", hf => hf.call("kv.put", { ...PUT.put, prevExist: undefined })],
  ["prevValue", hf => hf.call("kv.delete", { key: "k", prevValue: undefined })],
])("a missing value for %s is rejected (%#)", async (name, write) => {
  const hf = (await begin()).connect();
  const { revision } = await hf.kv.put("k", "old");
  await expect(write(hf)).rejects.toThrow(name);
  expect((await hf.call("kv.range", { countOnly: true })).revision).toBe(revision);
});

test("a label that is named like a condition may be undefined", async () => {
  const queue = (await begin()).connect().queue("q");
  await queue.push(1, { labels: { compare: undefined } } as never);
});

test("get reads a key at an earlier revision", async () => {
  const { kv } = (await begin()).connect();
  const before = await kv.put("other", "");
  const { revision } = await kv.put("k", "old");
  await kv.put("k", "new");
  expect((await kv.get("k", { revision }))?.value).toBe("old");
  expect(await kv.get("k", { revision: before.revision })).toBeNull();
  expect((await kv.get("k", { revision: 0 }).catch(() => null))?.value).toBeUndefined();
});

test("a put with keepLease keeps the key's expiry", async () => {
  const t = await begin();
  const hf = t.connect();
  const { revision } = await hf.kv.put("k", "a", { ttlMs: 2_000 });
  await hf.kv.put("k", "b", { ifRevision: revision, keepLease: true });
  for (const other of [{ ttlMs: 2_000 }, { session: hf }])
    await expect(hf.kv.put("k", "c", { keepLease: true, ...other })).rejects.toThrow("keepLease");
  expect((await hf.kv.get("k"))?.value).toBe("b");
  await t.advance(4_000);
  await expect(hf.kv.put("k", "d", { keepLease: true })).rejects.toMatchObject({
    code: "NO_SUCH_KEY",
  });
});
